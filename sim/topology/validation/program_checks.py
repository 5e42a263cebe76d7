"""Checks the fields with which a topology describes a program of the user's."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.services.contract import environment as contract
from sim.support.problems import Path, shown, suggest
from sim.support.quantities import format_memory
from sim.topology import programs
from sim.topology.model import Gateway, Service, Topology
from sim.topology.plan.model import ENDPOINT_HOST
from sim.topology.program import ENTRY_ID, ServiceDrill
from sim.topology.validation.consistency import MIN_LIMIT_BYTES
from sim.topology.validation.findings import TopologyFinding, duplicates, unknown

_AUTH = "auth"
_SECRET_NAME = re.compile(r"[A-Za-z0-9][-_A-Za-z0-9]*")
_NEEDS_FIELD = {
    "database": contract.WITH_DATABASE,
    "cacheUse": contract.WITH_CACHE,
    "bucket": {**contract.WITH_BUCKET, **contract.BUCKET_URLS, ENDPOINT_HOST: ""},
}


def program_findings(topology: Topology) -> Iterator[TopologyFinding]:
    for key, program in programs.programs(topology).items():
        root: Path = ("gateway",) if isinstance(program, Gateway) else ("services", key)
        yield from _image(program, root)
        yield from _ports(topology, program, root)
        yield from _readiness(topology, program, root)
        yield from _variables(topology, key, program, root)
        yield from _broker(topology, program, root)
        if isinstance(program, Service) and program.drill:
            yield from _drill(program.drill, (*root, "drill"))


def referable_names(topology: Topology, key: str, program: Gateway | Service) -> set[str]:
    """The variables that a value of the program's ``env`` may refer to."""
    names = {*contract.EVERY_SERVICE, *contract.NEIGHBOURS, *contract.WITH_TOKENS, "RABBITMQ_HOST", "PORT"}
    names |= {
        programs.url_variable(one)
        for one in programs.called(topology, program).values()
        if programs.http_port(topology, one)
    }
    if programs.http_port(topology, program) is None:
        names -= {"HTTP_PORT", "PORT"}
    if isinstance(program, Gateway):
        return names | contract.GATEWAY_ONLY.keys()
    for has, table in zip((program.database, program.cache_use, program.bucket), _NEEDS_FIELD.values(), strict=True):
        names |= table.keys() if has else set()
    return names | (contract.AUTH_ONLY.keys() if key == _AUTH else set())


def _image(program: Gateway | Service, root: Path) -> Iterator[TopologyFinding]:
    if program.memory_bytes is not None and program.memory_bytes < MIN_LIMIT_BYTES:
        message = f"expected at least {format_memory(MIN_LIMIT_BYTES)}; write the unit, such as 512Mi"
        yield TopologyFinding((*root, "memory"), message)
    if not program.build:
        of_build = {
            "dockerfile": program.dockerfile != "Dockerfile",
            "buildArgs": program.build_args,
            "buildTarget": program.build_target,
        }
        for field in (field for field, given in of_build.items() if given):
            yield TopologyFinding((*root, field), "expected 'build' beside it, the folder to build from", at_key=True)
    if program.image or program.build:
        return
    of_image = {
        "framework": program.framework,
        "transport": not program.keeps_contract and not program.framework,
        "command": program.command,
        "args": program.args,
        "migration": program.migration,
    }
    for field in (field for field, given in of_image.items() if given):
        yield TopologyFinding(
            (*root, field), "expected 'image' or 'build' beside it: a stand-in cannot do that", at_key=True
        )


def _ports(topology: Topology, program: Gateway | Service, root: Path) -> Iterator[TopologyFinding]:
    http = programs.http_port(topology, program)
    if isinstance(program, Gateway) and program.transport == "none":
        yield TopologyFinding((*root, "transport"), "expected 'amqp' or 'http': how the gateway calls the services")
    if program.reached_by == "http" and http is None:
        yield TopologyFinding(
            (*root, "transport"), "expected 'httpPort' beside it, on which the service listens", at_key=True
        )
    for name, field in (("http", "httpPort"), ("metrics", "metricsPort")):
        if name in program.ports:
            yield TopologyFinding((*root, "ports", name), f"expected another name: this port is '{field}'", at_key=True)
    claims: list[tuple[int, Path]] = [(port, (*root, "ports", name)) for name, port in program.ports.items()]
    yield from duplicates("port", [*([(http, (*root, "httpPort"))] if http else []), *claims])


def _readiness(topology: Topology, program: Gateway | Service, root: Path) -> Iterator[TopologyFinding]:
    given, ports = program.readiness, programs.ports(topology, program)
    path = (*root, "readiness")
    if sum(map(bool, (given.http_path, given.tcp_port, given.command))) > 1:
        yield TopologyFinding(path, "expected only one of 'httpPath', 'tcpPort' and 'command'", at_key=True)
    if given.http_path and "http" not in ports:
        yield TopologyFinding((*path, "httpPath"), "expected an 'httpPort' on which to request it", at_key=True)
    if given.tcp_port and given.tcp_port not in ports.values():
        yield TopologyFinding(
            (*path, "tcpPort"), f"expected its 'httpPort' or one of its 'ports', found {given.tcp_port}"
        )


def _variables(topology: Topology, key: str, program: Gateway | Service, root: Path) -> Iterator[TopologyFinding]:
    known = referable_names(topology, key, program)
    for variable, value in program.env.items():
        for name in programs.REFERENCE.findall(value):
            secret = name.removeprefix(programs.SECRET)
            if name not in known and (secret == name or not _SECRET_NAME.fullmatch(secret)):
                found = shown(f"${{{name}}}")
                message = f"expected a variable that sim gives it, or ${{secret.NAME}}, found {found}"
                yield TopologyFinding(
                    (*root, "env", variable), message + (_why_not(topology, name) or suggest(name, known))
                )


def _why_not(topology: Topology, variable: str) -> str:
    for field, table in _NEEDS_FIELD.items():
        if variable in table:
            return f": only a service with '{field}' has it"
    keys = [key for key, service in topology.services.items() if programs.url_variable(service) == variable]
    return f": it needs an HTTP port of '{keys[0]}', and that name in 'dependsOn'" if keys else ""


def _broker(topology: Topology, program: Gateway | Service, root: Path) -> Iterator[TopologyFinding]:
    if program.declares_queues:
        if not program.queues and not program.exchanges:
            yield TopologyFinding(
                (*root, "declaresQueues"), "expected 'queues' beside it, which names them", at_key=True
            )
        return
    documented = [exchange.name for exchange in topology.broker.exchanges]
    others = [one for one in programs.programs(topology).values() if one.declares_queues]
    declared = [*documented, *(name for one in others for name in one.exchanges)]
    for index, name in enumerate(program.exchanges):
        if "*" not in name and name not in declared:
            found = unknown((*root, "exchanges", index), "exchange", name, declared)
            yield TopologyFinding(found.path, f"{found.message} (nobody declares it: see 'declaresQueues')")


def _drill(drill: ServiceDrill, root: Path) -> Iterator[TopologyFinding]:
    if ENTRY_ID not in drill.write.path + drill.write.body:
        yield TopologyFinding((*root, "write"), f"expected {ENTRY_ID} in its path or body", at_key=True)
    if ENTRY_ID not in drill.read:
        yield TopologyFinding((*root, "read"), f"expected a path with {ENTRY_ID}, found {shown(drill.read)}")
