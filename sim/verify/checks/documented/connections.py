"""Compares network policies by what they allow between the paired workloads, not by their names or their text."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.read.values import labels
from sim.result import Place, Result, Severity
from sim.support.wording import counted, some
from sim.topology.object_id import ObjectId
from sim.topology.policy.objects import Cluster, Direction, Namespace, NetworkPolicy, Pod, PodPort, Protocol
from sim.topology.policy.verdict import ConnectionResult, Oracle, oracle_of
from sim.verify.checks.documented import rules
from sim.verify.checks.documented.pairs import Pair, Part
from sim.verify.checks.documented.rules import Sides, compared

_ANY_POD = "[any pod]"


def connection_differences(
    pairs: Sequence[Pair], sides: Sides, documented: Sequence[NetworkPolicy], found: Sequence[NetworkPolicy]
) -> Iterator[Result]:
    wanted = _oracle(sides.documented, [pair.documented for pair in pairs], documented)
    given = _oracle(sides.found, [pair.found for pair in pairs], found)
    for target in pairs:
        if target.documented.port is None or target.found.port is None:
            continue
        opened: dict[str, ConnectionResult] = {}
        blocked: dict[str, ConnectionResult] = {}
        forbidden = needed = 0
        for source in pairs:
            if source is not target:
                promised = _decide(wanted, source.documented, target.documented)
                decided = _decide(given, source.found, target.found)
                forbidden += not promised.allowed
                # A pod that no documented policy isolates is open to all, but needed by none.
                needs = promised.allowed and promised.ingress.rule is not None
                needed += needs
                if decided.allowed != promised.allowed and (needs or decided.allowed):
                    (opened if decided.allowed else blocked)[source.found.workload.name] = decided
        if forbidden:
            yield _open(target.found, opened, sides.found)
        if needed:
            yield _blocked(target.found, blocked, sides.found)
    yield from _default_denials(pairs, sides, wanted, given)
    yield from _absent_policies(pairs, documented, found)


def _oracle(inventory: Inventory, parts: Sequence[Part], policies: Sequence[NetworkPolicy]) -> Oracle:
    """With a pod without labels in each namespace, which shows whether the namespace denies by default."""
    namespaces = {part.workload.namespace for part in parts} | {policy.namespace for policy in policies}
    defined = {known.name: labels(at(data, "metadata", "labels")) for known, data in inventory.of("Namespace")}
    pods = [Pod(_ANY_POD, name) for name in sorted(namespaces)]
    for number, part in enumerate(parts):
        own = part.workload
        ports = tuple(PodPort(port, name=name or None) for each in own.containers for port, name in each.ports.items())
        address = f"10.244.{number // 250}.{number % 250 + 2}"
        pods.append(Pod(_name(part), own.namespace, own.labels, (address,), ports, own.spec.get("hostNetwork") is True))
    named = tuple(Namespace.named(name, defined.get(name)) for name in sorted(namespaces))
    return oracle_of(Cluster(named, tuple(pods), tuple(policies)))


def _name(part: Part) -> str:
    return f"{part.workload.id.kind}.{part.workload.name}"


def _decide(oracle: Oracle, source: Part, target: Part) -> ConnectionResult:
    one, other = (f"{part.workload.namespace}/{_name(part)}" for part in (source, target))
    return oracle.decide(one, other, Protocol.TCP, target.port or 0)


def _policy_place(inventory: Inventory, full_name: str, *path: str | int) -> Place:
    known = next(each for each, _ in inventory.of("NetworkPolicy") if f"{each.created_in}/{each.name}" == full_name)
    return inventory.locate(known, *path)


def _open(target: Part, sources: dict[str, ConnectionResult], inventory: Inventory) -> Result:
    subject = target.workload.id
    if not sources:
        return rules.OPEN.passed(subject, f"port {target.port} is closed to every workload that the topology forbids")
    rule, _ = Counter(each.ingress.rule for each in sources.values()).most_common(1)[0]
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


def _ports(part: Part) -> tuple[int, ...]:
    return () if part.port is None else (part.port,)


def _blocked(target: Part, sources: dict[str, ConnectionResult], inventory: Inventory) -> Result:
    subject = target.workload.id
    if not sources:
        return rules.BLOCKED.passed(subject, f"port {target.port} is open to its documented clients")
    first = next(iter(sources.values()))
    denials = {way: first.egress if way is Direction.EGRESS else first.ingress for way in first.denied}
    policy = [*denials.values()][-1].isolated_by[0]
    return rules.BLOCKED.failed(
        subject,
        f"port {target.port} cannot be reached from {some(list(sources), 4)}",
        *(f"no {way} rule allows it in {some(each.isolated_by, 2)}" for way, each in denials.items()),
        place=_policy_place(inventory, policy),
        documented="open",
        found=f"closed to {counted(len(sources), 'workload')}",
        aspect="connections",
        extent=dict.fromkeys(sources, 1),
        facts=Facts(policy=policy, denied=tuple(direction.value for direction in denials), ports=_ports(target)),
    )


def _default_denials(pairs: Sequence[Pair], sides: Sides, wanted: Oracle, given: Oracle) -> Iterator[Result]:
    namespaces = {pair.found.workload.namespace: pair for pair in reversed(pairs)}
    for namespace, pair in namespaces.items():
        promised, found = (
            [way for way in Direction if oracle.isolated_by(f"{own}/{_ANY_POD}", way)]
            for oracle, own in ((wanted, pair.documented.workload.namespace), (given, namespace))
        )
        if promised:
            own = ObjectId("", "Namespace", namespace)
            yield compared(
                rules.POLICY,
                own,
                "denied by default",
                (" and ".join(promised), " and ".join(found) or "nothing"),
                same=set(promised) <= set(found),
                place=sides.found.locate(own if own in sides.found.objects else pair.found.workload.id),
                severity=Severity.ERROR,
                extent={str(way): 1 for way in promised if way not in found},
            )


def _absent_policies(
    pairs: Sequence[Pair], documented: Sequence[NetworkPolicy], found: Sequence[NetworkPolicy]
) -> Iterator[Result]:
    """By name, and so only for manifests that use the documented names. It covers peers that they do not deploy."""
    renamed = {pair.documented.workload.namespace: pair.found.workload.namespace for pair in pairs}
    present = {policy.full_name for policy in found}
    wanted = [f"{renamed[each.namespace]}/{each.name}" for each in documented if each.namespace in renamed]
    if 2 * sum(name in present for name in wanted) > len(wanted):
        for name in wanted:
            both = "present", "present" if name in present else "none"
            yield compared(rules.POLICY, f"NetworkPolicy {name}", "policy", both)
