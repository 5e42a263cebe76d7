"""Resolves the names that users give to servers, for every command and for tests.

A name is that of a pod (``prometheus-0``), an application (``orders-service``), a service (``orders``), a kind of
server (``rabbitmq``) or a database's schema, in any case. The functions differ in what they return, and in the meaning
that they choose where a name has several.
"""

from __future__ import annotations

import difflib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.errors import BadInput
from sim.topology.plan.model import Plan, ServerSpec

if TYPE_CHECKING:
    from sim.topology.model import Topology

Servers = tuple[ServerSpec, ...]

_SUGGESTIONS = 3


@dataclass(frozen=True, slots=True)
class _Meanings:
    """The servers that one name stands for. ``own``: as the name of their pod or application."""

    own: Servers
    service: Servers
    kind: Servers
    schema: Servers

    @property
    def closest(self) -> Servers:
        return self.own or self.service or self.kind or self.schema


def pods_called(names: Iterable[str], plan: Plan) -> Servers:
    """The pods that the names match, each once. Any name but a pod's matches whole applications.

    Raises BadInput with the nearest names, as all functions here do.
    """
    found: list[ServerSpec] = []
    for name in names:
        matched = _first_meaning(name, plan)
        if matched[0].name == _normal(name):
            found.append(matched[0])
        else:
            apps = {server.app for server in matched}
            found += [server for server in plan.servers if server.app in apps]
    return _distinct(found)


def server_called(name: str, plan: Plan) -> ServerSpec:
    """One server: the first of replicas. Raises BadInput for a kind that several applications have."""
    matched = _first_meaning(name, plan)
    apps = sorted({server.app for server in matched})
    if len(apps) > 1:
        raise BadInput(f"{name!r} matches {len(apps)} applications.", next_step=f"one of {', '.join(apps)}")
    return matched[0]


def fault_targets(names: Iterable[str], plan: Plan, *, kind_first: bool = False) -> tuple[str, ...]:
    """The names of the servers that a fault hits, each once.

    ``kind_first`` is for tests, in which ``mysql-cluster`` is the kind: the cluster's nodes, without its router.
    """
    found: list[ServerSpec] = []
    for name in names:
        meanings = _resolve(name, plan.servers)
        found += meanings.kind if kind_first and meanings.kind else meanings.closest
    return tuple(server.name for server in _distinct(found))


def servers_to_start(name: str, servers: Sequence[ServerSpec]) -> Servers:
    """What ``--only`` selects from the ``servers`` of a topology, without dependencies."""
    meanings = _resolve(name, servers, "the topology")
    return meanings.service or _distinct((*meanings.own, *meanings.kind)) or meanings.schema


def databases_called(name: str, databases: Sequence[ServerSpec], plan: Plan, topology: Topology) -> Servers:
    """Those ``databases`` that the name matches, or none. A service stands for its database, and need not run."""
    direct = _meanings(name, databases)
    apps = {server.app for server in _meanings(name, plan.servers).own} | {deployment_or_none(name, topology)}
    keys = {key for key, service in topology.services.items() if service.name in apps}
    of_service = tuple(server for server in databases if server.facts.get("service") in keys)
    by_key = tuple(server for server in databases if _normal(server.facts.get("service", server.name)) == _normal(name))
    return direct.own or by_key or direct.schema or of_service or direct.kind


def deployment_or_none(name: str, topology: Topology) -> str | None:
    """The Deployment of the gateway or the service with this name, for callers that have no plan yet."""
    return _deployments(topology).get(_normal(name))


def by_deployment(images: Mapping[str, str], topology: Topology) -> dict[str, str]:
    """``images`` with each service's name replaced by its Deployment's. Raises BadInput for a service given twice."""
    known = _deployments(topology)
    found: dict[str, str] = {}
    for name, image in images.items():
        deployment = name if name in known.values() else known.get(_normal(name))
        if deployment is None:
            raise BadInput(f"No service is called {name!r}.", next_step=nearest(name, known.values(), known))
        if deployment in found:
            raise BadInput(f"{deployment} is given two images.", next_step="omit one of them")
        found[deployment] = image
    return found


def nearest(name: str, listed: Iterable[str], others: Iterable[str] = ()) -> str:
    """The next step after an unknown name: the most similar of all names, or else the ``listed`` ones."""
    wanted = _normal(name)
    usual = sorted(set(listed))
    containing = [known for known in usual if wanted and wanted in known]
    similar = difflib.get_close_matches(wanted, {*usual, *others}, n=_SUGGESTIONS)
    near = containing[:_SUGGESTIONS] or similar
    return f"did you mean {', '.join(near)}?" if near else f"one of {', '.join(usual)}"


def _resolve(name: str, servers: Sequence[ServerSpec], where: str = "this stack") -> _Meanings:
    meanings = _meanings(name, servers)
    if not meanings.closest:
        others: set[str] = set()
        for server in servers:
            others |= {server.name, server.kind, _service_key(server) or server.app}
        raise BadInput(
            f"No server is called {name!r} in {where}.",
            next_step=nearest(name, (server.app for server in servers), others),
        )
    return meanings


def _meanings(name: str, servers: Sequence[ServerSpec]) -> _Meanings:
    wanted = _normal(name)
    return _Meanings(
        own=tuple(server for server in servers if wanted in {server.name, server.app}),
        service=tuple(server for server in servers if wanted == _service_key(server)),
        kind=tuple(server for server in servers if wanted == server.kind),
        schema=tuple(server for server in servers if wanted == _schema(server)),
    )


def _first_meaning(name: str, plan: Plan) -> Servers:
    """The closest meaning. Where a service's key is another server's name, the one that starts first has it."""
    meanings = _resolve(name, plan.servers)
    if meanings.own and meanings.service:
        return min(meanings.own, meanings.service, key=lambda servers: plan.servers.index(servers[0]))
    return meanings.closest


def _deployments(topology: Topology) -> dict[str, str]:
    by_key = {"gateway": topology.gateway.name}
    by_key |= {_normal(key): service.name for key, service in topology.services.items()}
    return {name: name for name in (topology.gateway.name, *by_key.values())} | by_key


def _service_key(server: ServerSpec) -> str | None:
    return _normal(server.facts["service"]) if server.kind == "service" else None


def _schema(server: ServerSpec) -> str | None:
    return _normal(server.facts["schema"]) if server.kind == "mysql" else None


def _normal(name: str) -> str:
    return name.strip().lower()


def _distinct(servers: Iterable[ServerSpec]) -> Servers:
    return tuple({server.name: server for server in servers}.values())
