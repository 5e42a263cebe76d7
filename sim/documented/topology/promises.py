"""The promises of the documented platform, and which of them a topology gives up.

A promise is a part of the platform, or a setting that has a weaker direction. Names, images, ports and sizes are none,
nor is what the document only plans. What a server's arguments do is measured by scenarios.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sim.support.quantities import format_duration
from sim.topology.load import load_topology
from sim.topology.model import Topology
from sim.topology.security import NetworkRule

_RULES = "security.networkPolicies.rules"
_ENTRY_NAMES = ("name", "service", "environment", "severity")
"""The first of these that an entry of a list has identifies it."""
_METRIC = re.compile(r"\b[a-z]+_\w+\b(?!\()")
_THRESHOLD = re.compile(r">=? *(\d+(?:\.\d+)?)")

Holds = Callable[[Any, Any], bool]
"""(documented, found) → whether the promise is kept."""


@dataclass(frozen=True, slots=True)
class GivenUp:
    """``key`` is the promise's place in a topology, with names for the entries of lists.

    ``correction`` is the contradiction whose correction is not in force without it.
    """

    key: str
    message: str
    section: str = ""
    correction: str = ""


@dataclass(frozen=True, slots=True)
class _Promise:
    """``*`` in ``key`` stands for each documented entry. Every promise requires its key to have a value."""

    key: str
    holds: Holds = lambda *_: True
    shown: Callable[[Any], str] | None = None
    correction: str = ""


def _same(documented: Any, found: Any) -> bool:
    return bool(found == documented)


def _at_least(documented: Any, found: Any) -> bool:
    """Also keeps ``true``."""
    return bool(found >= documented)


def _at_most(documented: Any, found: Any) -> bool:
    """Also keeps ``false``."""
    return bool(found <= documented)


def _includes(documented: Any, found: Any) -> bool:
    return set(documented) <= set(found)


def _within(documented: Any, found: Any) -> bool:
    return set(found) <= set(documented)


def _ranked(*weakest_first: str) -> Holds:
    return lambda documented, found: weakest_first.index(found) >= weakest_first.index(documented)


def _each_has(field: str) -> tuple[Holds, Callable[[Any], str]]:
    """For a list whose entries the document describes but does not name."""

    def values(entries: Sequence[Mapping[str, Any]]) -> list[str]:
        return list(dict.fromkeys(str(entry[field]) for entry in entries))

    return lambda documented, found: _includes(values(documented), values(found)), lambda found: _shown(values(found))


def _watches_the_same(documented: str, found: str) -> bool:
    return not set(_METRIC.findall(documented)).isdisjoint(_METRIC.findall(found))


def _fires_as_early(documented: str, found: str) -> bool:
    def highest(expression: str) -> float:
        return max(map(float, _THRESHOLD.findall(expression)), default=0.0)

    return highest(found) <= highest(documented)


def _keeps_append_only_file(_documented: Any, found: Sequence[str]) -> bool:
    """Redis takes the last value. Without any, sim turns the file on."""
    values = re.findall(r"--appendonly\s+(\w+)", " ".join(found).lower())
    return values[-1:] != ["no"]


_PROMISES = (
    _Promise("environments.*.replicas", _at_least),
    _Promise("environments.*.storage", _ranked("emptyDir", "persistentVolume")),
    _Promise("environments.*.autoscaling", _at_least),
    _Promise("environments.*.podSecurity", _ranked("baseline", "restricted")),
    _Promise("ingress.tlsTermination", _at_least),
    _Promise("ingress.httpsRedirect", _at_least),
    _Promise("ingress.healthChecks", _at_least),
    _Promise("ingress.circuitBreaker", _at_least),
    _Promise("ingress.certificateIssuer"),
    _Promise("ingress.rateLimit", correction="C34"),
    _Promise("ingress.bans", *_each_has("status")),
    _Promise("gateway.serviceType", _same),
    _Promise("gateway.rateLimit"),
    _Promise("gateway.tracing", _at_least),
    _Promise("gateway.objectives.p99", _at_most, format_duration),
    _Promise("gateway.objectives.errorShare", _at_most),
    _Promise("services.*.database"),
    _Promise("services.*.bucket"),
    _Promise("services.*.cacheUse"),
    _Promise("services.*.tracing", _at_least),
    _Promise("services.*.dependsOn", _within),  # no service may call another directly
    _Promise("databases.*"),
    _Promise("databaseServer.probes.*"),
    _Promise("broker.replicas", _at_least),
    _Promise("broker.defaultQueueType", _same),
    _Promise("broker.partitionHandling", lambda _, found: found != "ignore"),
    _Promise("broker.plugins", _includes),
    _Promise("broker.exchanges", *_each_has("type")),
    _Promise("broker.deadLetterExchange"),
    _Promise("broker.messageTtl"),
    _Promise("objectStore.buckets.sav.policy", _same, correction="C3"),
    _Promise("objectStore.buckets.*.policy", _same),
    _Promise("objectStore.buckets.*.versioning", _at_least),
    _Promise("objectStore.buckets.*.noncurrentExpiryDays"),
    _Promise("cache.args", _keeps_append_only_file, " ".join, correction="C36"),
    _Promise("cache.probes.*"),
    _Promise("monitoring.prometheus.replicas", _at_least),
    _Promise("monitoring.prometheus.retention", _at_least, format_duration),
    _Promise("monitoring.prometheus.scrapeJobs", *_each_has("target")),
    _Promise("monitoring.prometheus.rules.*.expr", _watches_the_same),
    _Promise("monitoring.prometheus.rules.*.severity", _ranked("info", "warning", "critical")),
    # The document gives a threshold for these two only.
    _Promise("monitoring.prometheus.rules.HighMemoryUsage.expr", _fires_as_early),
    _Promise("monitoring.prometheus.rules.SlowApiResponse.expr", _fires_as_early),
    _Promise("monitoring.alertmanager.replicas", _at_least),
    _Promise("monitoring.alertmanager.retention", _at_least, format_duration),
    _Promise("monitoring.alertmanager.routes.*.channels", _includes),
    _Promise("monitoring.*"),
    _Promise("servers.log-agent", correction="C33"),
    _Promise("servers.*"),
    _Promise("observability.*"),
    _Promise("security.networkPolicies.defaultDeny"),
    _Promise("security.accessControl.serviceAccountPerService", _at_least),
    _Promise("security.accessControl.automountToken", _at_most),
    _Promise("security.accessControl.roles.*.access", _ranked("full", "read")),
    _Promise("security.accessControl.roles.*.environments", _within),
    _Promise("security.podSecurity.privileged", _at_most),
    _Promise("security.podSecurity.hostNamespaces", _at_most),
    _Promise("security.podSecurity.readOnlyRoot", _at_least),
    _Promise("security.podSecurity.runAsNonRoot", _at_least),
    _Promise("security.externalSecrets.vault"),
    _Promise("security.externalSecrets.refreshInterval", _at_most, format_duration),
    _Promise("backups.environments", _includes),
    _Promise("backups.interval", _at_most, format_duration),
    _Promise("backups.retention", _at_least, format_duration),
    _Promise("backups.restoreTestInterval", _at_most, format_duration),
    _Promise("backups.pointInTimeRecovery", _at_least),
    _Promise("backups.binaryLog", _at_least),
    _Promise("spread.overZones", _at_least),
    _Promise("spread.preferDifferentNodes", _at_least),
    _Promise("spread.databasesPinnedToZone", _at_least),
    _Promise("spread.brokerAntiAffinity", _at_least),
    _Promise("autoscaling.*.minReplicas", _at_least),
    _Promise("autoscaling.*.maxReplicas", _at_least),
    _Promise("disruptionBudgets.*.minAvailable", _at_least),
    _Promise("gitops.*.automated", _at_least),
    _Promise("gitops.*.prune", _at_least),
    _Promise("gitops.*.approval", _at_least),
    _Promise("gitops.staging.selfHeal", _at_least),  # in production it contradicts the approval (C24)
)


def given_up(topology: Topology) -> tuple[GivenUp, ...]:
    """The promises that the topology makes by extending the documented platform, and does not keep."""
    return weaker_than_documented(topology) if topology.promises else ()


def weaker_than_documented(topology: Topology) -> tuple[GivenUp, ...]:
    """Each key is named once, and nothing below a key that is missing."""
    documented = load_topology()
    if topology is documented:
        return ()
    promised, found = documented.model_dump(by_alias=True), topology.model_dump(by_alias=True)
    weaker: dict[str, GivenUp] = {}
    for promise in _PROMISES:
        for one in _compare(promise, promise.key.split("."), (), promised, found, section=""):
            weaker.setdefault(one.key, one)
    rules = _compare_rules(documented.security.network_policies.rules, topology.security.network_policies.rules)
    return (*weaker.values(), *rules)


def is_planned(key: str) -> bool:
    """Whether the key names a service that the document only plans."""
    return any(key == f"services.{name}" and service.planned for name, service in load_topology().services.items())


def _compare(
    promise: _Promise, steps: Sequence[str], path: tuple[str, ...], documented: Any, found: Any, *, section: str
) -> Iterator[GivenUp]:
    """Follows the remaining steps of the promise's key through both topologies."""
    if documented is None:
        return
    if isinstance(documented, dict):
        if documented.get("planned"):
            return
        section = documented.get("section") or section
    key = ".".join(path)
    if found is None:
        yield GivenUp(key, "the document has it, and the topology does not", section, promise.correction)
    elif steps:
        promised, there = _by_name(documented), _by_name(found)
        for name in promised if steps[0] == "*" else steps[:1]:
            yield from _compare(promise, steps[1:], (*path, name), promised.get(name), there.get(name), section=section)
    elif not promise.holds(documented, found):
        shown = promise.shown or _shown
        yield GivenUp(key, f"it is {shown(found)}, documented {shown(documented)}", section, promise.correction)


def _by_name(value: Any) -> Mapping[str, Any]:
    if isinstance(value, dict):
        return value
    return {next(entry[name] for name in _ENTRY_NAMES if name in entry): entry for entry in value}


def _shown(value: Any) -> str:
    if isinstance(value, tuple | list):
        return f"[{', '.join(map(str, value))}]"
    return str(value).lower() if isinstance(value, bool) else str(value)


def _compare_rules(documented: Sequence[NetworkRule], found: Sequence[NetworkRule]) -> Iterator[GivenUp]:
    """Compares who may connect to whom. A rule may have another name, and a server another port."""
    promised, allowed = _ports_by_peers(documented), _ports_by_peers(found)
    for rule in documented:
        if closed := [peers for peers in _peers(rule) if peers not in allowed]:
            message = f"no rule allows {' or '.join(closed)}, which the platform needs"
            yield GivenUp(f"{_RULES}.{rule.name}", message, rule.section, rule.resolves or "")
    for rule in found:
        for peers in _peers(rule):
            added = set(rule.ports) - promised.get(peers, set())
            if added and len(allowed[peers]) > len(promised.get(peers, ())):
                ports = ", ".join(map(str, sorted(added)))
                yield GivenUp(f"{_RULES}.{rule.name}", f"it allows {peers} on {ports}, which the document denies", "10")
                break


def _ports_by_peers(rules: Sequence[NetworkRule]) -> dict[str, set[int]]:
    ports: dict[str, set[int]] = {}
    for rule in rules:
        for peers in _peers(rule):
            ports.setdefault(peers, set()).update(rule.ports)
    return ports


def _peers(rule: NetworkRule) -> list[str]:
    return [f"{source} to {destination}" for source in rule.sources for destination in rule.destinations]
