"""Compares network policies by what they allow between the paired workloads, not by their names or their text."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from sim.facts import Facts
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.read.values import labels
from sim.policies.objects import Direction, Namespace, NetworkPolicy, Pod, PodPort, PolicyCluster, Protocol
from sim.policies.verdict import ConnectionResult, Oracle, oracle_of
from sim.result import Place, Result, Severity
from sim.support.object_id import ObjectId
from sim.support.wording import counted, some
from sim.verdict import Status
from sim.verify.checks.documented import rules
from sim.verify.checks.documented.pairs import Pair, RunningWorkload
from sim.verify.checks.documented.rules import Sides, compared

_ANY_POD = "[any pod]"


@dataclass(frozen=True, slots=True)
class _Oracles:
    """Decide connections by the documented policies, and by those in the manifests."""

    documented: Oracle
    found: Oracle


def connection_differences(
    pairs: Sequence[Pair], sides: Sides, documented: Sequence[NetworkPolicy], found: Sequence[NetworkPolicy]
) -> Iterator[Result]:
    """Compares who may connect to each workload, what each namespace denies by default, and the policies' names."""
    oracles = _Oracles(
        documented=_oracle(sides.documented, [pair.documented for pair in pairs], documented),
        found=_oracle(sides.found, [pair.found for pair in pairs], found),
    )
    results: list[Result] = []
    for target in pairs:
        if target.documented.port is not None and target.found.port is not None:
            sources = [pair for pair in pairs if pair is not target]
            results += _connections_to(target, sources, oracles, sides.found)
    results += (*_default_denials(pairs, sides, oracles), *_absent_policies(pairs, documented, found))
    generator = max((pair.found.workload.traits.policy_generator for pair in pairs), default="")
    for result in results:
        is_admitted_in_writing = result.rule is rules.OPEN and result.facts.policy
        if generator and result.status is Status.FAIL and not is_admitted_in_writing:
            evidence = (*result.evidence, f"{generator} generates more NetworkPolicies, which were not compared")
            yield replace(result, severity=Severity.WARNING, evidence=evidence)
        else:
            yield result


def _connections_to(target: Pair, sources: Sequence[Pair], oracles: _Oracles, inventory: Inventory) -> Iterator[Result]:
    """One result for the connections that the topology forbids, and one for those that it needs, if there are any."""
    forbidden: list[tuple[str, ConnectionResult]] = []
    needed: list[tuple[str, ConnectionResult]] = []
    for source in sources:
        promised = _decide(oracles.documented, source.documented, target.documented)
        actual = _decide(oracles.found, source.found, target.found)
        if not promised.allowed:
            forbidden.append((source.found.workload.name, actual))
        elif promised.ingress.rule is not None:  # a pod that no policy isolates is open to all, but needed by none
            needed.append((source.found.workload.name, actual))
    if forbidden:
        yield _open(target.found, {name: actual for name, actual in forbidden if actual.allowed}, inventory)
    if needed:
        yield _blocked(target.found, {name: actual for name, actual in needed if not actual.allowed}, inventory)


def _oracle(inventory: Inventory, parts: Sequence[RunningWorkload], policies: Sequence[NetworkPolicy]) -> Oracle:
    """An oracle with a pod for each part, and one without labels in each namespace to show its default denial."""
    names = sorted({part.workload.namespace for part in parts} | {policy.namespace for policy in policies})
    labels_of = {
        namespace.name: labels(at(data, "metadata", "labels")) for namespace, data in inventory.of("Namespace")
    }
    namespaces = tuple(Namespace.named(name, labels_of.get(name)) for name in names)
    pods = [Pod(_ANY_POD, name) for name in names]
    pods += [_pod(part, number) for number, part in enumerate(parts)]
    return oracle_of(PolicyCluster(namespaces, tuple(pods), tuple(policies)))


def _pod(part: RunningWorkload, number: int) -> Pod:
    workload = part.workload
    address = f"10.244.{number // 250}.{number % 250 + 2}"
    ports = tuple(
        PodPort(port, name=name or None) for container in workload.containers for port, name in container.ports.items()
    )
    on_host_network = workload.spec.get("hostNetwork") is True
    return Pod(_name(part), workload.namespace, workload.labels, (address,), ports, on_host_network)


def _name(part: RunningWorkload) -> str:
    return f"{part.workload.id.kind}.{part.workload.name}"


def _decide(oracle: Oracle, source: RunningWorkload, target: RunningWorkload) -> ConnectionResult:
    source_pod, target_pod = (f"{part.workload.namespace}/{_name(part)}" for part in (source, target))
    return oracle.decide(source_pod, target_pod, Protocol.TCP, target.port or 0)


def _policy_place(inventory: Inventory, full_name: str, *path: str | int) -> Place:
    object_id = next(
        policy for policy, _ in inventory.of("NetworkPolicy") if f"{policy.created_in}/{policy.name}" == full_name
    )
    return inventory.locate(object_id, *path)


def _open(target: RunningWorkload, sources: dict[str, ConnectionResult], inventory: Inventory) -> Result:
    subject = target.workload.id
    if not sources:
        return rules.OPEN.passed(subject, f"port {target.port} is closed to every workload that the topology forbids")
    rule, _ = Counter(connection.ingress.rule for connection in sources.values()).most_common(1)[0]
    place = _policy_place(inventory, rule.policy, "spec", "ingress", rule.index) if rule else inventory.locate(subject)
    return rules.OPEN.failed(
        subject,
        f"port {target.port} is open to {counted(len(sources), 'workload')} that the topology forbids",
        f"allowed by {rule}" if rule else "no NetworkPolicy isolates its pods",
        f"for example from {next(iter(sources))}" if len(sources) > 1 else f"from {next(iter(sources))}",
        place=place,
        documented="closed",
        found=f"open to {counted(len(sources), 'workload')}",
        aspect="connections",
        extent=dict.fromkeys(sources, 1),
        facts=Facts(policy=rule.policy if rule else "", ports=_ports(target)),
    )


def _ports(part: RunningWorkload) -> tuple[int, ...]:
    return () if part.port is None else (part.port,)


def _blocked(target: RunningWorkload, sources: dict[str, ConnectionResult], inventory: Inventory) -> Result:
    subject = target.workload.id
    if not sources:
        return rules.BLOCKED.passed(subject, f"port {target.port} is open to its documented clients")
    first = next(iter(sources.values()))
    denials = {
        direction: first.egress if direction is Direction.EGRESS else first.ingress for direction in first.denied
    }
    policy = [*denials.values()][-1].isolated_by[0]
    return rules.BLOCKED.failed(
        subject,
        f"port {target.port} cannot be reached from {some(list(sources), 4)}",
        *(f"no {direction} rule allows it in {some(denial.isolated_by, 2)}" for direction, denial in denials.items()),
        place=_policy_place(inventory, policy),
        documented="open",
        found=f"closed to {counted(len(sources), 'workload')}",
        aspect="connections",
        extent=dict.fromkeys(sources, 1),
        facts=Facts(
            policy=policy,
            denied=tuple(direction.value for direction in denials),
            ports=_ports(target),
            values=tuple(sources),
        ),
    )


def _default_denials(pairs: Sequence[Pair], sides: Sides, oracles: _Oracles) -> Iterator[Result]:
    first_pairs = {pair.found.workload.namespace: pair for pair in reversed(pairs)}
    for namespace, pair in first_pairs.items():
        promised = _denied_by_default(oracles.documented, pair.documented.workload.namespace)
        actual = _denied_by_default(oracles.found, namespace)
        if promised:
            subject = ObjectId("", "Namespace", namespace)
            yield compared(
                rules.POLICY,
                subject,
                "denied by default",
                (" and ".join(promised), " and ".join(actual) or "nothing"),
                same=set(promised) <= set(actual),
                place=sides.found.locate(subject if subject in sides.found.objects else pair.found.workload.id),
                severity=Severity.ERROR,
                extent={str(direction): 1 for direction in promised if direction not in actual},
            )


def _denied_by_default(oracle: Oracle, namespace: str) -> list[Direction]:
    return [direction for direction in Direction if oracle.isolated_by(f"{namespace}/{_ANY_POD}", direction)]


def _absent_policies(
    pairs: Sequence[Pair], documented: Sequence[NetworkPolicy], found: Sequence[NetworkPolicy]
) -> Iterator[Result]:
    """Looks for each documented policy by name, if most are there. That covers peers which are not deployed here."""
    renamed = {pair.documented.workload.namespace: pair.found.workload.namespace for pair in pairs}
    present = {policy.full_name for policy in found}
    names = [f"{renamed[policy.namespace]}/{policy.name}" for policy in documented if policy.namespace in renamed]
    if 2 * sum(name in present for name in names) > len(names):
        for name in names:
            both = "present", "present" if name in present else "none"
            yield compared(rules.POLICY, f"NetworkPolicy {name}", "policy", both)
