"""Finds probes that kill a container while it starts, and variables that Kubernetes leaves unexpanded."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, Data, members
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.discover.containers import at
from sim.manifests.read.values import mapping, texts

PROBES = ("startupProbe", "livenessProbe", "readinessProbe")
_REFERENCE = re.compile(r"(?<!\$)\$\(([A-Za-z_]\w*)\)")
_SLOW_START_S = 30


def _number(probe: Data, key: str, default: int) -> int:
    value = probe.get(key)
    return value if isinstance(value, int) and value > 0 else default


def _killed_early(audited: Audited) -> Iterator[Remark]:
    servers = {(server.workload.id, server.container.name): server.store for server in audited.inventory.servers}
    for workload, container in audited.containers():
        key = next((key for key in PROBES[:2] if container.spec.get(key)), None)
        if key is None:
            continue
        probe = mapping(container.spec[key])
        failing_s = _number(probe, "periodSeconds", 10) * _number(probe, "failureThreshold", 3)
        killed_s = _number(probe, "initialDelaySeconds", 0) + failing_s
        expected_s = _number(mapping(container.spec.get("readinessProbe")), "initialDelaySeconds", 0)
        server = servers.get((workload.id, container.name))
        kills = f"{key} kills container {container.name} after about {killed_s} s"
        if killed_s < expected_s:
            message = f"{kills}, but readinessProbe expects it to need {expected_s} s"
            facts = Facts(container=container.name, probe=key, values=(str(killed_s), str(expected_s)))
            yield Remark(workload.id, message, (*container.path, key), facts=facts)
        elif server and server.starts_slowly and killed_s <= _SLOW_START_S:
            message = f"{kills}; {server.title} can need longer for its first start or a recovery"
            facts = Facts(container=container.name, probe=key, server=server.title, values=(str(killed_s),))
            yield Remark(workload.id, message, (*container.path, key), facts=facts)


def _unexpanded_variables(audited: Audited) -> Iterator[Remark]:
    for workload, container in audited.containers():
        listed = list(members(container.spec, container.path, "env"))
        first = {str(variable.get("name")): index for index, (_, variable) in reversed(list(enumerate(listed)))}
        literal = {str(variable.get("name")) for _, variable in listed if not variable.get("valueFrom")}
        for index, (path, declared) in enumerate(listed):
            for name in _REFERENCE.findall(str(declared.get("value"))):
                if first.get(name, -1) > index and not container.spec.get("envFrom"):
                    message = f"{declared.get('name')}: $({name}) is not expanded because {name} is defined after it"
                    yield Remark(workload.id, message, (*path, "value"), facts=Facts.about(declared.get("name"), name))
        for key in PROBES:
            for name in _REFERENCE.findall(" ".join(texts(at(container.spec, key, "exec", "command")))):
                if name in container.variables and name not in literal:
                    message = f"{key}: $({name}) does not get its value because a probe sees only literal variables"
                    facts = Facts(probe=key, variable=name)
                    yield Remark(workload.id, message, (*container.path, key, "exec", "command"), facts=facts)


RULES = (
    AuditRule(
        "liveness-before-start",
        Severity.WARNING,
        "A probe kills a container that is still starting",
        finds="A liveness or startup probe gives up before the container is expected to have started. The expected "
        f"time is the readiness probe's delay; MySQL and RabbitMQ are assumed to need more than {_SLOW_START_S} s at "
        "times.",
        reason="The kubelet restarts the container before it can answer, again and again. For a database this "
        "happens when it hurts most: during crash recovery.",
        fix="Add a startupProbe whose periodSeconds times failureThreshold covers the slowest start.",
        check=_killed_early,
    ),
    AuditRule(
        "variable-not-expanded",
        Severity.WARNING,
        "A $(VARIABLE) does not get its value",
        finds="A value in `env` refers to a variable that is defined after it, or a probe's command refers to one "
        "that has no literal `value`.",
        reason="Kubernetes does not substitute the value there and reports nothing. The application or probe gets "
        "the wrong text, often as its password.",
        fix="Define the variable earlier; in a probe, let a shell expand it: sh -c '… \"$NAME\"'.",
        check=_unexpanded_variables,
    ),
)
