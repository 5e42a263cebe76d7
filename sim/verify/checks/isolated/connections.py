"""Step 4: the measured connections, against what the policies say and against the topology's rules."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from sim.facts import Facts
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.servers.discovered.store import TopologySection
from sim.stacks.probing.model import Reach
from sim.support.wording import counted, listed
from sim.topology.model import Topology
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects, is_shared
from sim.verify.events import operations as ops
from sim.verify.events.isolation import Canary, ConnectionProbe, NothingToProbe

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
    fix="Use a network plugin that enforces NetworkPolicy, such as Calico or Cilium. For sim's own cluster, run "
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
    fix="In each database's NetworkPolicy, allow ingress only from the service that owns it.",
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
    fix="In each service's NetworkPolicy, allow ingress only from the gateway and the monitoring.",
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
    fix="In the gateway's NetworkPolicy, allow ingress only from the ingress controller's namespace.",
)
OPEN_SERVER = Rule(
    "server-open-to-cluster",
    Step.ISOLATED,
    Severity.WARNING,
    "A server is open to every pod of the cluster",
    promise="Servers are closed to other namespaces",
    finds="A database, broker, cache or object store accepted a connection from a pod in an unrelated namespace.",
    reason="Any compromised pod in the cluster can try passwords and exploits against that server.",
    fix="Allow ingress only from its clients' pods, with a podSelector in its NetworkPolicy.",
)

ARRIVES = frozenset({Reach.CONNECTED, Reach.REFUSED})
"""A refusal comes from the pod, so the packet was let through."""


def canary_doubt(observations: Sequence[Observation]) -> str:
    """Why probes prove nothing; empty if they saw both an open and a closed connection."""
    canary = Canary.first_in(observations)
    if canary is None:
        return "the canary connection was not tested"
    if (canary.before, canary.after) != (Reach.CONNECTED, Reach.DROPPED):
        return f"the canary was {canary.before} while open, and {canary.after} while closed"
    return ""


def connection_key(probe: ConnectionProbe) -> str:
    """The name of its connection in a failure's ``extent``."""
    return f"{probe.source} → {probe.target}:{probe.port}"


def judge_isolated(
    observations: Sequence[Observation], inventory: Inventory, topology: Topology | None, parts: Mapping[str, str]
) -> Iterator[Result]:
    """The results of the probes. ``parts``: a workload → the name of the topology's workload whose part it plays."""
    probes = ConnectionProbe.all_in(observations)
    if unmeasured := _judge_not_measured(observations, probes):
        yield unmeasured
        return
    subjects = Subjects(inventory)
    shared = is_shared(observations)
    yield _judge_against_policies(probes, subjects, shared=shared)
    by_target: dict[str, list[ConnectionProbe]] = defaultdict(list)
    for probe in probes:
        by_target[probe.target].append(probe)
    for ban in _bans(subjects, topology, parts):
        yield from ban.judge(by_target, subjects, shared=shared)


def _judge_not_measured(observations: Sequence[Observation], probes: Sequence[ConnectionProbe]) -> Result | None:
    if doubt := canary_doubt(observations):
        return AS_WRITTEN.unknown("", f"No connection was measured: {doubt}.", origin=Origin.SIM)
    if NothingToProbe.first_in(observations):
        message = "No connection was measured: no pod has a TCP port that another pod could connect to."
        return AS_WRITTEN.unknown("", message, **not_checked(NotChecked.NOTHING_TO_TEST))
    if not probes:
        return AS_WRITTEN.unknown("", "No connection was measured: no pod with a port was running.", origin=Origin.SIM)
    return None


def _judge_against_policies(probes: Sequence[ConnectionProbe], subjects: Subjects, *, shared: bool) -> Result:
    """Whether the probes match the policies. The cluster enforces those, so the manifests are never at fault."""
    if mismatches := [probe for probe in probes if not _matches_policies(probe)]:
        evidence = [_describe_probe(probe, subjects) for probe in mismatches[:5]]
        message = f"{len(mismatches)} of {len(probes)} probes did not match the NetworkPolicies."
        if shared and (foreign := subjects.foreign_policy(_ends(mismatches), or_generator=False)):
            message = f"{message} {foreign} also applies, and sim does not read that kind."
            return AS_WRITTEN.unknown("", message, *evidence, **not_checked(NotChecked.NO_OPERATOR))
        return AS_WRITTEN.unknown("", message, *evidence, origin=Origin.SIM, fix="sim doctor")
    opened = sum(probe.allowed for probe in probes)
    closed = len(probes) - opened
    message = f"{opened} connections are open and {closed} closed, all as the NetworkPolicies say."
    numbers = {"open": float(opened), "closed": float(closed)}
    return AS_WRITTEN.passed("", message, "a canary was seen open, and then closed by a policy", numbers=numbers)


def _matches_policies(probe: ConnectionProbe) -> bool:
    return probe.reach in ARRIVES if probe.allowed else probe.reach is Reach.DROPPED


def _ends(probes: Sequence[ConnectionProbe]) -> set[str]:
    return {end for probe in probes for end in (probe.source, probe.target)}


def _describe_probe(probe: ConnectionProbe, subjects: Subjects) -> str:
    return f"{subjects.name(probe.source)} → {subjects.name(probe.target)}:{probe.port}: {probe.reach}"


@dataclass(frozen=True, slots=True)
class _Ban:
    """The rule that no connection to ``targets`` gets through which it ``forbids``."""

    rule: Rule
    targets: Sequence[str]
    forbids: Callable[[ConnectionProbe], bool]

    def judge(
        self, by_target: Mapping[str, Sequence[ConnectionProbe]], subjects: Subjects, *, shared: bool
    ) -> Iterator[Result]:
        """A result for each target that nothing forbidden has reached, and one for each cause of a breach."""
        breaches: list[ConnectionProbe] = []
        for target in self.targets:
            forbidden = [probe for probe in by_target.get(target, ()) if self.forbids(probe)]
            was_missed = target not in by_target and not shared
            if arrived := [probe for probe in forbidden if probe.reach in ARRIVES]:
                breaches += arrived
            elif forbidden or was_missed:
                yield self._judge_not_reached(target, forbidden, subjects)
        for cause, probes in _by_cause(breaches, subjects).items():
            yield self._breach(cause, probes, subjects, shared=shared)

    def _judge_not_reached(self, target: str, forbidden: Sequence[ConnectionProbe], subjects: Subjects) -> Result:
        if forbidden and all(probe.reach is Reach.DROPPED for probe in forbidden):
            message = f"{counted(len(forbidden), 'forbidden connection')} tested, and none got through."
            return self.rule.passed(target, message, place=subjects.place(target))
        return self.rule.unknown(target, "It could not be probed.", place=subjects.place(target))

    def _breach(self, cause: str, probes: Sequence[ConnectionProbe], subjects: Subjects, *, shared: bool) -> Result:
        details: Details = {"place": subjects.place(cause)}
        # A generated NetworkPolicy may isolate an open workload, but cannot take back what another one admits.
        if not shared and (foreign := subjects.foreign_policy(_ends(probes), or_generator=cause in subjects.workloads)):
            message = f"Its connections are open here, but {foreign} may close them, and this cluster ignores it."
            details["fix"] = "--context, on a cluster that enforces it."
            return self.rule.unknown(cause, message, **details | not_checked(NotChecked.NO_OPERATOR))
        sources = subjects.names(probe.source for probe in probes)
        evidence = [_describe_probe(probe, subjects) for probe in probes[:3]]
        details["numbers"] = {"connections": float(len(probes))}
        details["extent"] = dict.fromkeys(map(connection_key, probes), 1.0)
        if cause in subjects.workloads:
            message = f"No NetworkPolicy isolates it: it is reachable from {sources}."
            details["fix"] = f"Add a NetworkPolicy that selects its pods. {self.rule.fix}"
            return self.rule.failed(cause, message, *evidence, **details)
        message = f"It lets {sources} reach {subjects.names(probe.target for probe in probes)}."
        ports = listed(str(probe.port) for probe in probes)
        evidence.append(f"{counted(len(probes), 'connection')} in all, to ports {ports}")
        fix = f"NetworkPolicies are additive, so no other policy can block what this one allows. {self.rule.fix}"
        details |= {"place": subjects.place(cause, "spec", "ingress"), "fix": fix}
        if policy := subjects.ids.get(cause):
            details["facts"] = Facts(policy=f"{policy.created_in}/{policy.name}")
        return self.rule.failed(cause, message, *evidence, **details)


def _by_cause(breaches: Sequence[ConnectionProbe], subjects: Subjects) -> dict[str, list[ConnectionProbe]]:
    """Groups them by each policy that admits too much, or else by the workload that no policy isolates."""
    policy_ids = (policy for policy, _ in subjects.inventory.of("NetworkPolicy"))
    policies = {f"{policy.created_in}/{policy.name}": str(policy) for policy in policy_ids}
    by_cause: dict[str, list[ConnectionProbe]] = defaultdict(list)
    for probe in breaches:
        admitting = [policies.get(name, name) for name in probe.admitted_by]
        for cause in admitting or [probe.target]:
            by_cause[cause].append(probe)
    return by_cause


def _bans(subjects: Subjects, topology: Topology | None, parts: Mapping[str, str]) -> Iterator[_Ban]:
    running = sorted(name for name, server in subjects.servers.items() if server.workload.replicas)

    def is_from_a_stranger(probe: ConnectionProbe) -> bool:
        return probe.source == ops.STRANGER and probe.port == subjects.servers[probe.target].port

    if topology is None:
        yield _Ban(OPEN_SERVER, running, is_from_a_stranger)
        return
    databases = [name for name in running if subjects.servers[name].store.section is TopologySection.DATABASE]
    roles = _Roles(subjects, topology, parts)
    yield _Ban(OPEN_SERVER, [name for name in running if name not in databases], is_from_a_stranger)
    yield _Ban(OWN_DATABASE, databases, roles.is_to_a_foreign_database)
    yield _Ban(SERVICE_TO_SERVICE, sorted(roles.services), roles.is_an_undeclared_call)
    yield _Ban(GATEWAY, roles.gateways, roles.is_from_inside)


class _Roles:
    """The running workloads that play the topology's gateway and its services."""

    def __init__(self, subjects: Subjects, topology: Topology, parts: Mapping[str, str]) -> None:
        self._servers = subjects.servers
        self._topology = topology
        self._parts = parts
        self._named_in_variables = {
            (str(host.workload.id), str(target.id)) for host in subjects.inventory.hosts for target in host.targets
        }
        running = {name: part for name, part in parts.items() if subjects.workloads[name].replicas}
        documented = {service.name: service for service in topology.services.values()}
        self.gateways = [name for name, part in running.items() if part == topology.gateway.name]
        self.services = {name: documented[part] for name, part in running.items() if part in documented}

    def is_to_a_foreign_database(self, probe: ConnectionProbe) -> bool:
        is_from_a_client = probe.source in {*self.gateways, *self.services, ops.STRANGER}
        is_to_its_port = probe.port == self._servers[probe.target].port
        return is_from_a_client and is_to_its_port and not self._owns(probe.source, probe.target)

    def is_an_undeclared_call(self, probe: ConnectionProbe) -> bool:
        if probe.source not in self.services:
            return False
        declared = {self._topology.services[key].name for key in self.services[probe.source].depends_on}
        return self.services[probe.target].name not in declared

    def is_from_inside(self, probe: ConnectionProbe) -> bool:
        return probe.source in {*self.services, *self._servers, ops.STRANGER}

    def _owns(self, source: str, database: str) -> bool:
        """Whether the source owns it: by the topology where that has the database, else by the source's variables."""
        for key, documented in self._topology.databases.items():
            if documented.deployment == self._parts.get(database):
                return source in self.services and self.services[source].database == key
        return (source, database) in self._named_in_variables
