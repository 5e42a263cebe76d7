"""Restores a credential, an entry of the secrets store or one of its policies to what the stack started with.

The arguments come from a stored undo step (:mod:`sim.backends.undo`), so they name secrets and never contain one.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Final

from sim.errors import RigError
from sim.servers.credentials import Credential, Rotator
from sim.servers.kinds import KINDS
from sim.servers.protocol import Servers
from sim.servers.secrets_protocol import SecretsSession, SecretsStore
from sim.topology.plan.model import ServerSpec

ROTATORS: Final[Mapping[str, Callable[[Servers, str, str], Rotator]]] = {
    kind: row.rotator.load() for kind, row in KINDS.items() if row.rotator
}


def restore_access(servers: Servers, server: ServerSpec, arguments: Sequence[str]) -> None:
    """``credential USER SECRET SCOPE``, ``entry PATH USER SECRET`` or ``policy SERVICE PATH…``."""
    match arguments:
        case ("credential", user, secret, scope):
            ROTATORS[server.kind](servers, server.name, scope).restore(Credential(user, servers.secret(secret)))
        case ("entry", path, user, secret):
            operator_session(servers, server).write(path, {"username": user, "password": servers.secret(secret)})
        case ("policy", service, *paths):
            operator_session(servers, server).set_policy(service, tuple(paths))
        case _:
            raise RigError(f"{server.name}: unknown undo step {' '.join(arguments)!r}.", next_step="sim down, sim up")


def operator_session(servers: Servers, vault: ServerSpec) -> SecretsSession:
    """A session of the secrets store that may do everything."""
    store: SecretsStore = servers.client(vault.name)
    return store.session(servers.secret(vault.facts["token_secret"]))
