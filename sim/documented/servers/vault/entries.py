"""What the secrets store holds: one entry for each credential (section 10), and the services that may read it.

The document shows ``database/mysql`` with ``root_password``, ``username`` and ``password``. Here each database has an
entry of its own (C10). Its root password has a separate one, because a policy grants access to whole entries.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import NamedTuple

from sim.documented.servers.service.environment import ADMIN_EMAIL, AUTH, TOKEN_SECRET, admin_secret
from sim.documented.topology.plan.access import broker_users, bucket_users, cache_users
from sim.documented.topology.plan.draft import secret_name
from sim.topology.model import Topology
from sim.topology.names import deployment_names
from sim.topology.plan.model import PLACEHOLDER

ADMINISTRATION = "servers/administration"


class Property(NamedTuple):
    """Where the store has one secret."""

    path: str
    name: str


class VaultEntry(NamedTuple):
    """``properties`` may hold ``${SECRET}``; ``readers`` are deployments."""

    path: str
    properties: Mapping[str, str]
    readers: tuple[str, ...] = ()

    def filled(self, secret: Callable[[str], str]) -> Mapping[str, str]:
        """With the values that ``secret`` returns by name."""
        return {name: PLACEHOLDER.sub(lambda found: secret(found[1]), text) for name, text in self.properties.items()}

    @property
    def secrets(self) -> tuple[str, ...]:
        return tuple(name for text in self.properties.values() for name in PLACEHOLDER.findall(text))


def entries(topology: Topology) -> tuple[VaultEntry, ...]:
    users = {
        "broker": [(user.name, user.password_secret) for user in broker_users(topology)],
        "cache": [(user.name, user.password_secret) for user in cache_users(topology)],
        "object-store": [(user.name, user.secret_key_secret) for user in bucket_users(topology)],
    }
    logins = [(kind, name, secret) for kind, found in users.items() for name, secret in found]
    return (
        *_databases(topology),
        *(VaultEntry(f"{kind}/{name}", _login(name, secret), (name,)) for kind, name, secret in logins),
        *_tokens(topology),
    )


def all_entries(topology: Topology, secret_names: Iterable[str]) -> tuple[VaultEntry, ...]:
    """:func:`entries`, and one that no service may read with the stack's other secrets: the servers' own accounts."""
    elsewhere = {*secrets_in(topology), *store_keys(topology)}
    others = {name.lower(): f"${{{name}}}" for name in secret_names if name not in elsewhere}
    return (*entries(topology), *([VaultEntry(ADMINISTRATION, others)] if others else []))


def vault_places(topology: Topology, secret_names: Iterable[str]) -> Mapping[str, Property]:
    """Secret's name → its place in :func:`all_entries`."""
    known = {
        found[1]: Property(entry.path, name)
        for entry in entries(topology)
        for name, text in entry.properties.items()
        if (found := PLACEHOLDER.fullmatch(text))
    }
    return {name: known.get(name, Property(ADMINISTRATION, name.lower())) for name in secret_names}


def store_keys(topology: Topology) -> frozenset[str]:
    """The names of the secrets that open the store, and so cannot be kept in it."""
    vault = topology.security.vault
    return frozenset(
        (*map(login_secret, deployment_names(topology)), *([operator_secret(vault.name)] if vault else []))
    )


def database_entry(deployment: str) -> str:
    """The path of a database's login."""
    return f"database/{deployment}"


def login_secret(deployment: str) -> str:
    """The name of the secret with which a service logs in to the secrets store."""
    return secret_name(deployment, "vault-secret-id")


def operator_secret(server: str) -> str:
    """The name of the token that may do everything."""
    return secret_name(server, "operator-token")


def secrets_in(topology: Topology) -> tuple[str, ...]:
    """The names of all secrets that the store holds, and of those that open it for a service."""
    stored = (name for entry in entries(topology) for name in entry.secrets)
    return tuple(dict.fromkeys((*stored, *map(login_secret, deployment_names(topology)))))


def _login(user: str, secret: str) -> Mapping[str, str]:
    return {"username": user, "password": f"${{{secret}}}"}


def _databases(topology: Topology) -> Iterator[VaultEntry]:
    for key, database in topology.databases.items():
        name = database.deployment
        owners = tuple(service.name for service in topology.services.values() if service.database == key)
        yield VaultEntry(database_entry(name), _login(database.user, secret_name(name, "password")), owners)
        yield VaultEntry(
            f"{database_entry(name)}/root", {"root_password": f"${{{secret_name(name, 'root-password')}}}"}
        )


def _tokens(topology: Topology) -> Iterator[VaultEntry]:
    """The token key has two readers: auth signs with it, and the gateway verifies."""
    signer = topology.services.get(AUTH)
    signers = (signer.name,) if signer else ()
    yield VaultEntry("tokens/jwt", {"secret": f"${{{TOKEN_SECRET}}}"}, (topology.gateway.name, *signers))
    if signer:
        yield VaultEntry("accounts/administrator", _login(ADMIN_EMAIL, admin_secret(topology)), signers)
