"""Step 4: the measured connections, against what the policies say and against the topology's rules."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from sim.backends.probing.model import Reach
from sim.facts import Facts
from sim.history import Observation, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.servers.store import Section
from sim.support.wording import counted, listed
from sim.topology.model import Topology
from sim.verify.checks.subjects import Subjects, is_shared
from sim.verify.events import operations as ops

AS_WRITTEN = Rule(
    "policies-in-force",
    Step.ISOLATED,
    Severity.ERROR,
    "Connections differ from what the NetworkPolicies say",
    promise="Connections match the NetworkPolicies",
    finds="sim compares each measured connection with what the NetworkPolicies allow. A difference is caused by the "
    "cluster, not by the manifests, so it is UNKNOWN and never fails.",
    reason="The API server accepts NetworkPolicies even if nothing enforces them. On such a cluster the other "
    "results of step 4 prove nothing.",
    mend="Use a network plugin that enforces NetworkPolicy, such as Calico or Cilium. For sim's own cluster, run "
    "sim doctor.",
    can_fail=False,
)
OWN_DATABASE = Rule(
    "foreign-database-reached",
    Step.ISOLATED,
    Severity.CRITICAL,
    "A database is open to pods that do not own it",
    promise="Each database is open to its own service alone",
    finds="A MySQL server accepted a connection from the gateway, from a service that does not own it, or from "
    "another namespace. This rule needs a topology.",
    reason="Only a password then separates a compromised service from the data of all the others.",
    mend="In each database's NetworkPolicy, allow ingress only from the service that owns it.",
)
SERVICE_TO_SERVICE = Rule(
    "service-reaches-service",
    Step.ISOLATED,
    Severity.ERROR,
    "Services reach each other without the broker",
    promise="No service reaches another",
    finds="A service accepted a connection from another service that does not have it in `dependsOn`. This rule "
    "needs a topology.",
    reason="Such calls bypass the gateway's authentication and rate limits, and let an attacker move from one "
    "service to the next.",
    mend="In each service's NetworkPolicy, allow ingress only from the gateway and the monitoring.",
)
GATEWAY = Rule(
    "gateway-reached-from-inside",
    Step.ISOLATED,
    Severity.ERROR,
    "The gateway is open to more than the ingress",
    promise="The gateway is closed to the platform's pods and to other namespaces",
    finds="The gateway accepted a connection from a service, a server or a pod of another namespace. This rule "
    "needs a topology.",
    reason="Those callers bypass what the ingress controller enforces, such as TLS and rate limits, and reach every "
    "service through the gateway.",
    mend="In the gateway's NetworkPolicy, allow ingress only from the ingress controller's namespace.",
)
OPEN_SERVER = Rule(
    "server-open-to-cluster",
    Step.ISOLATED,
    Severity.WARNING,
    "A server is open to every pod of the cluster",
    promise="Servers are closed to other namespaces",
    finds="A database, broker, cache or object store accepted a connection from a pod in an unrelated namespace.",
    reason="Any compromised pod in the cluster can try passwords and exploits against that server.",
    mend="Allow ingress only from its clients' pods, with a podSelector in its NetworkPolicy.",
)

ARRIVES = frozenset({Reach.CONNECTED.value, Reach.REFUSED.value})
"""A refusal comes from the pod, so the packet was let through."""


def canary_doubt(observations: Sequence[Observation]) -> str:
    """Why probes prove nothing; empty if they saw both an open and a closed connection."""
    canary = next(iter(only(observations, ops.CANARY)), None)
    if canary is None:
        return "the canary connection was not tested"
    if (canary.detail["before"], canary.detail["after"]) != (Reach.CONNECTED.value, Reach.DROPPED.value):
        return f"the canary was {canary.detail['before']} while open, and {canary.detail['after']} while closed"
    return ""


def judge_isolated(
    observations: Sequence[Observation], inventory: Inventory, topology: Topology | None, parts: Mapping[str, str]
) -> Iterator[Result]:
    """``parts``: a workload → the name of the topology's workload whose part it plays."""
    probes, subjects = only(observations, ops.PROBE), Subjects(inventory)
    if not canary_doubt(observations) and only(observations, ops.NOTHING_TO_PROBE):
        message = "No connection was measured: no pod has a TCP port that another pod could connect to."
        yield AS_WRITTEN.unknown("", message, origin=Origin.SIM, beyond_fidelity=True)
        return
    if doubt := canary_doubt(observations) or ("" if probes else "no pod with a port was running"):
        yield AS_WRITTEN.unknown("", f"No connection was measured: {doubt}.", origin=Origin.SIM)
        return
    shared = is_shared(observations)
    yield _as_written(probes, subjects, shared=shared)
    by_target: dict[str, list[Observation]] = defaultdict(list)
    for probe in probes:
        by_target[probe.target].append(probe)
    for ban in _bans(subjects, topology, parts):
        yield from ban.judge(by_target, subjects, shared=shared)


def _as_written(probes: Sequence[Observation], subjects: Subjects, *, shared: bool) -> Result:
    """The cluster enforces the policies, so a difference is never the fault of the manifests."""

    def agrees(probe: Observation) -> bool:
        return probe.detail["reach"] in (ARRIVES if probe.detail["allowed"] else {Reach.DROPPED.value})

    if others := [each for each in probes if not agrees(each)]:
        evidence = [f"{_edge(each, subjects)}: {each.detail['reach']}" for each in others[:5]]
        message = f"{len(others)} of {len(probes)} probes did not match the NetworkPolicies."
        if shared and (foreign := subjects.foreign_policy(_ends(others))):
            message = f"{message} {foreign} also applies, and sim does not read that kind."
            return AS_WRITTEN.unknown("", message, *evidence, origin=Origin.SIM, beyond_fidelity=True)
        return AS_WRITTEN.unknown("", message, *evidence, origin=Origin.SIM, mend="sim doctor")
    opened = sum(bool(each.detail["allowed"]) for each in probes)
    message = f"{opened} connections are open and {len(probes) - opened} closed, all as the NetworkPolicies say."
    numbers = {"open": float(opened), "closed": float(len(probes) - opened)}
    return AS_WRITTEN.passed("", message, "a canary was seen open, and then closed by a policy", numbers=numbers)


def connection_key(probe: Observation) -> str:
    """As a failure's ``extent`` has it."""
    return f"{probe.detail['source']} → {probe.target}:{probe.detail['port']}"


def _ends(probes: Sequence[Observation]) -> set[str]:
    return {end for each in probes for end in (each.detail["source"], each.target)}


def _edge(probe: Observation, subjects: Subjects) -> str:
    return f"{subjects.name(probe.detail['source'])} → {subjects.name(probe.target)}:{probe.detail['port']}"


@dataclass(frozen=True, slots=True)
class _Ban:
    """No connection to ``targets`` for which ``forbids(source, target, port)``."""

    rule: Rule
    targets: Sequence[str]
    forbids: Callable[[str, str, int], bool]

    def judge(
        self, by_target: Mapping[str, Sequence[Observation]], subjects: Subjects, *, shared: bool
    ) -> Iterator[Result]:
        """One failure for each cause: a policy that admits too much, or a workload that no policy isolates."""
        policies = {
            f"{known.created_in}/{known.name}": str(known) for known, _ in subjects.inventory.of("NetworkPolicy")
        }
        by_cause: dict[str, list[Observation]] = defaultdict(list)
        for target in self.targets:
            tried = [p for p in by_target.get(target, ()) if self.forbids(p.detail["source"], target, p.detail["port"])]
            reached = [each for each in tried if each.detail["reach"] in ARRIVES]
            for probe in reached:
                for cause in [policies.get(name, name) for name in probe.detail.get("admitted_by", ())] or [target]:
                    by_cause[cause].append(probe)
            if tried and all(each.detail["reach"] == Reach.DROPPED.value for each in tried):
                message = f"{counted(len(tried), 'forbidden connection')} tested, and none got through."
                yield self.rule.passed(target, message, place=subjects.place(target))
            elif not reached and (tried or (target not in by_target and not shared)):
                yield self.rule.unknown(target, "It could not be probed.", place=subjects.place(target))
        for cause, probes in by_cause.items():
            if not shared and (foreign := subjects.foreign_policy(_ends(probes))):
                message = f"Its connections are open here, but {foreign} may close them, and this cluster ignores it."
                details: Details = {"place": subjects.place(cause), "origin": Origin.SIM, "beyond_fidelity": True}
                details["mend"] = "--context, on a cluster that enforces it."
                yield self.rule.unknown(cause, message, **details)
            else:
                yield self._failure(cause, probes, subjects)

    def _failure(self, cause: str, probes: Sequence[Observation], subjects: Subjects) -> Result:
        sources = subjects.names(each.detail["source"] for each in probes)
        details: Details = {
            "numbers": {"connections": float(len(probes))},
            "extent": dict.fromkeys(map(connection_key, probes), 1.0),
        }
        evidence = [f"{_edge(each, subjects)}: {each.detail['reach']}" for each in probes[:3]]
        if cause in subjects.workloads:
            mend = f"Add a NetworkPolicy that selects its pods. {self.rule.mend}"
            message = f"No NetworkPolicy isolates it: it is reachable from {sources}."
            details |= {"place": subjects.place(cause), "mend": mend}
            return self.rule.failed(cause, message, *evidence, **details)
        message = f"It lets {sources} reach {subjects.names(each.target for each in probes)}."
        evidence.append(
            f"{counted(len(probes), 'connection')} in all, to ports {listed(str(p.detail['port']) for p in probes)}"
        )
        mend = f"NetworkPolicies are additive, so no other policy can block what this one allows. {self.rule.mend}"
        details |= {"place": subjects.place(cause, "spec", "ingress"), "mend": mend}
        if policy := subjects.ids.get(cause):
            details["facts"] = Facts(policy=f"{policy.created_in}/{policy.name}")
        return self.rule.failed(cause, message, *evidence, **details)


def _bans(subjects: Subjects, topology: Topology | None, parts: Mapping[str, str]) -> Iterator[_Ban]:
    servers = subjects.servers
    databases = [name for name, each in servers.items() if each.store.section is Section.DATABASE] if topology else []
    yield _Ban(
        OPEN_SERVER,
        sorted(name for name, each in servers.items() if name not in databases and each.workload.replicas),
        lambda source, target, port: source == ops.STRANGER and port == servers[target].port,
    )
    if topology is None:
        return
    wanted = {name: part for name, part in parts.items() if subjects.workloads[name].replicas}
    gateways = [name for name, part in wanted.items() if part == topology.gateway.name]
    services = {name: each for name, part in wanted.items() for each in topology.services.values() if each.name == part}
    clients = {*gateways, *services, ops.STRANGER}
    named = {(str(host.workload.id), str(each.id)) for host in subjects.inventory.hosts for each in host.targets}

    def owns(source: str, database: str) -> bool:
        """By the topology where it has that database, else by the source's environment."""
        if key := next(
            (key for key, each in topology.databases.items() if each.deployment == parts.get(database)), None
        ):
            return source in services and services[source].database == key
        return (source, database) in named

    def calls(source: str, target: str) -> bool:
        return any(topology.services[key].name == services[target].name for key in services[source].depends_on)

    yield _Ban(
        OWN_DATABASE,
        sorted(name for name in databases if servers[name].workload.replicas),
        lambda source, target, port: source in clients and port == servers[target].port and not owns(source, target),
    )
    yield _Ban(
        SERVICE_TO_SERVICE, sorted(services), lambda source, target, _: source in services and not calls(source, target)
    )
    yield _Ban(GATEWAY, gateways, lambda source, _target, _port: source in {*services, *servers, ops.STRANGER})
