"""Sorts a platform's parts into servers, programs and what is left out, and finds who uses whom."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.documented.first_topology.variables import kind_in, named_parts
from sim.documented.first_topology.workloads import MIGRATES
from sim.manifests.compose.part import PlatformPart
from sim.servers.discovered.container import parse_image
from sim.servers.discovered.store import TopologySection
from sim.servers.stores import STORES

_REPLACED = {
    "sim has its own ingress": "nginx traefik haproxy caddy envoy",
    "sim has its own monitoring": "prometheus alertmanager grafana loki promtail jaeger all-in-one fluent-bit cadvisor"
    " kube-state-metrics",
    "sim sets the buckets up": "mc",
    "sim shell opens a server": "phpmyadmin adminer redis-commander redisinsight",
}
_OTHER_SERVERS = {image: store.port for store in STORES.values() if not store.section for image in store.images}
_OTHER_SERVERS["memcached"] = 11211
"""Image → port, of servers that a topology has no section for. They run like a worker."""
_NOT_HTTP = frozenset({22, 25, 465, 587, 1025, 2525, 5432, 9229, 11211, 27017})
"""SSH, SMTP, databases and Node's debugger."""
_FEW = 5
"""Among more programs, the guess that all use a server which nothing names is wrong for most."""


@dataclass(slots=True)
class Program:
    """A part that becomes a service.

    ``uses``: the servers by kind. ``calls``: the names of other programs. ``guesses``: what was not written.
    """

    part: PlatformPart
    speaks_http: bool
    uses: dict[TopologySection, PlatformPart] = field(default_factory=dict)
    calls: list[str] = field(default_factory=list)
    guesses: list[str] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class SortedParts:
    """The parts, sorted into programs and servers. ``left_out``: a part's name → why."""

    programs: Mapping[str, Program]
    servers: tuple[PlatformPart, ...]
    by_host: Mapping[str, PlatformPart]
    left_out: Mapping[str, str]


def url_name(part: PlatformPart) -> str:
    return f"{part.label.replace('-', '_').upper()}_URL"


def link_parts(parts: Sequence[PlatformPart]) -> SortedParts:
    left_out = {part.name: why for part in parts if (why := _why_left_out(part))}
    kept = [part for part in parts if part.name not in left_out]
    by_host = {host: part for part in kept for host in part.hosts} | {part.name: part for part in kept}
    servers = tuple(part for part in kept if part.kind)
    asked_at: dict[str, int] = {}
    for part in kept:
        for name, variable in part.variables.items():
            asked_at |= {target.name: port for target, port in named_parts(name, variable, by_host) if port}
    programs = {part.name: _program(part, asked_at.get(part.name)) for part in kept if not part.kind}
    for program in programs.values():
        _link(program, programs, servers, by_host)
    _link_unused(programs, servers)
    for job in (part for part in parts if part.name in left_out and _migrates(part)):
        if owner := next((program for program in programs.values() if _same_image(program.part, job)), None):
            owner.part = replace(owner.part, migration=(*job.command, *job.args))
            left_out[job.name] = f"it is the migration of {owner.part.name}"
    return SortedParts(programs, servers, by_host, left_out)


def _why_left_out(part: PlatformPart) -> str:
    if part.profiles:
        return f"Compose starts it only with the profile {' or '.join(part.profiles)}"
    if part.runs_once or (_migrates(part) and MIGRATES in part.name):
        return "it runs once"
    if part.kind or part.build:
        return ""
    image = parse_image(part.image).name
    replaced = (why for why, names in _REPLACED.items() if image in names.split())
    return next(replaced, "sim has its own monitoring" if image.endswith("exporter") else "")


def _migrates(part: PlatformPart) -> bool:
    return MIGRATES in " ".join((*part.command, *part.args))


def _same_image(one: PlatformPart, other: PlatformPart) -> bool:
    return (one.image, one.build) == (other.image, other.build)


def _program(part: PlatformPart, asked_at: int | None) -> Program:
    other = None if part.build else _OTHER_SERVERS.get(parse_image(part.image).name)
    ports = part.ports or tuple(filter(None, [other or asked_at]))
    ports = tuple(sorted(ports, key=lambda port: port in _NOT_HTTP and "httpPath" not in part.readiness))
    speaks_http = bool(ports) and not other and (ports[0] not in _NOT_HTTP or "httpPath" in part.readiness)
    program = Program(replace(part, ports=ports), speaks_http, guesses=list(part.guesses))
    if other:
        program.guesses.append("sim has no such server, so it runs as a worker: no drill, reset or backup covers it")
    return program


def _link_unused(programs: Mapping[str, Program], servers: Sequence[PlatformPart]) -> None:
    """Host names are often in a program's source, where the files do not show them."""
    others = [program.part for program in programs.values() if program.part.ports and not program.speaks_http]
    users = [program for program in programs.values() if program.part not in others]
    used = {server.name for program in programs.values() for server in program.uses.values()}
    used |= {name for program in programs.values() for name in program.calls}
    for server in (server for server in (*servers, *others) if server.name not in used):
        # A database and a bucket have one owner, and orders-db is that of orders.
        owners = [user for user in users if server.label.startswith(f"{user.part.label}-")][-1:]
        is_shared = server.kind not in {TopologySection.DATABASE, TopologySection.OBJECT_STORE} and len(users) <= _FEW
        for user in owners or (users if len(users) == 1 or is_shared else ()):
            if server.kind is None:
                user.calls.append(server.name)
            elif user.uses.setdefault(server.kind, server) is not server:
                continue
            user.guesses.append(f"it uses {server.name}, which nothing names")


def _link(
    program: Program,
    programs: Mapping[str, Program],
    servers: Sequence[PlatformPart],
    by_host: Mapping[str, PlatformPart],
) -> None:
    part = program.part
    named = [target for name, value in part.variables.items() for target, _ in named_parts(name, value, by_host)]
    named += [by_host[name] for name in part.depends_on if name in by_host]
    named += [program.part for program in programs.values() if url_name(program.part) in part.variables]
    for target in named:
        if target.kind:
            program.uses.setdefault(target.kind, target)
        elif target.name not in {part.name, *program.calls}:
            program.calls.append(target.name)
    for name, variable in part.variables.items():
        kind = kind_in(name)
        if kind and kind not in program.uses and variable.text is None and re.search("HOST|ENDPOINT|URL", name):
            of_kind = [server for server in servers if server.kind is kind]
            alike = [server for server in of_kind if server.label.split("-")[0] == part.label.split("-")[0]]
            if len(found := alike or of_kind) == 1:
                program.uses[kind] = found[0]
                program.guesses.append(f"it uses {found[0].name}, because it has {name}")
