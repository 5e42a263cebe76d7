"""Restores a credential, an entry of the secrets store or one of its policies, or clients' access to databases.

The arguments come from a stored undo step (:mod:`sim.stacks.undo`), so they name secrets and never contain one.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from sim.documented.servers.ending_restores import end_restores
from sim.documented.servers.kinds import KINDS
from sim.documented.servers.live import live_of
from sim.documented.servers.vault.protocol import SecretsSession, SecretsStore
from sim.errors import RigError, SimError
from sim.servers.credentials import Credential, Rotator
from sim.servers.protocol import Servers
from sim.topology.plan.model import ServerKind, ServerSpec


def rotator_of(kind: ServerKind) -> Callable[[Servers, str, str], Rotator]:
    """Raises RigError for a kind whose credentials sim cannot change."""
    found = live_of(KINDS[kind]).rotator
    if found is None:
        raise RigError(f"The credentials of a {kind} cannot be rotated.")
    return found


def restore_access(servers: Servers, server: ServerSpec, arguments: Sequence[str]) -> None:
    """``credential USER SECRET SCOPE``, ``entry PATH USER SECRET``, ``policy SERVICE PATH…`` or ``databases NAME…``.

    The last ends a restore, which has closed these databases to their clients.
    """
    match arguments:
        case ("credential", user, secret, scope):
            rotator_of(server.kind)(servers, server.name, scope).restore(Credential(user, servers.secret(secret)))
        case ("entry", path, user, secret):
            operator_session(servers, server).write(path, {"username": user, "password": servers.secret(secret)})
        case ("policy", service, *paths):
            operator_session(servers, server).set_policy(service, tuple(paths))
        case ("databases", *names):
            for end in end_restores([servers.dump_client(name) for name in names]).values():
                if isinstance(end, SimError):
                    raise end
        case _:
            raise RigError(f"{server.name}: unknown undo step {' '.join(arguments)!r}.", next_step="sim down, sim up")


def operator_session(servers: Servers, server: ServerSpec) -> SecretsSession:
    """A session of the secrets store that may do everything."""
    store: SecretsStore = servers.client(server.name)
    return store.session(servers.secret(server.facts["token_secret"]))
