"""Step 4's probes, each beside what was expected of it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import HostReference, Workload
from sim.result import Result, Step
from sim.stacks.probing.model import Reach
from sim.verdict import Status
from sim.verify.checks.isolated.connections import ARRIVES, canary_doubt, connection_key
from sim.verify.checks.subjects import Subjects, is_shared
from sim.verify.events import operations as ops
from sim.verify.events.isolation import ConnectionProbe, HostName

_Edge = tuple[str, str, int]
"""Source, target and port."""


@dataclass(frozen=True, slots=True)
class ProbedConnection:
    """``is_open``: None if the probe proves nothing. ``why``: where the expectation comes from, or the doubt."""

    source: str
    target: str
    port: int
    expected_open: bool
    is_open: bool | None
    why: str


def connections_in(
    observations: Sequence[Observation], inventory: Inventory, results: Sequence[Result]
) -> tuple[ProbedConnection, ...]:
    """Each probe with its expectation: what the policies say, unless a rule forbids it or a variable asks for it."""
    of_step = [observation for observation in observations if observation.scenario == ops.ISOLATED]
    if canary_doubt(of_step):
        return ()
    probes = ConnectionProbe.all_in(of_step)
    forbidden = _forbidding_rules(results)
    needed = _blocked_variables(of_step, inventory)
    ignored = {} if is_shared(observations) else _foreign_policies(probes, Subjects(inventory))
    return tuple(_connection(probe, forbidden, needed, ignored) for probe in probes)


def _forbidding_rules(results: Sequence[Result]) -> dict[str, str]:
    """The key of each connection that a rule has found open → that rule's name."""
    failures = (result for result in results if result.rule.step is Step.ISOLATED and result.status is Status.FAIL)
    return {key: failure.rule.name for failure in failures for key in failure.extent}


def _blocked_variables(observations: Sequence[Observation], inventory: Inventory) -> dict[_Edge, str]:
    """Each dropped connection that a variable asks for → that variable."""
    variables = {}
    for lookup in HostName.all_in(observations):
        if lookup.reach == Reach.DROPPED:
            host = inventory.hosts[lookup.number]
            for target in host.targets:
                for port in _ports_at(target, host):
                    variables[lookup.target, str(target.id), port] = host.variable
    return variables


def _ports_at(target: Workload, host: HostReference) -> list[int]:
    """The ports of the target's pods to which the host's Service leads."""
    if host.service is None:
        return []
    forwarded = [port.target_in(target) for port in host.service.ports if host.port in (None, port.number)]
    return [port for port in forwarded or [host.port] if port]


def _foreign_policies(probes: Sequence[ConnectionProbe], subjects: Subjects) -> dict[str, str]:
    """Each end of a probe → a policy that also applies to it, and that sim's cluster ignores; empty without one."""
    ends = {end for probe in probes for end in (probe.source, probe.target)}
    return {end: subjects.foreign_policy([end]) for end in ends}


def _connection(
    probe: ConnectionProbe, forbidden: Mapping[str, str], needed: Mapping[_Edge, str], ignored: Mapping[str, str]
) -> ProbedConnection:
    connection = partial(ProbedConnection, probe.source, probe.target, probe.port)
    if policy := ignored.get(probe.source) or ignored.get(probe.target):
        why = f"{policy} also applies, and this cluster does not enforce it"
        return connection(expected_open=probe.allowed, is_open=None, why=why)
    if rule := forbidden.get(connection_key(probe)):
        return connection(expected_open=False, is_open=_is_open(probe), why=f"the rule {rule} forbids it")
    if variable := needed.get((probe.source, probe.target, probe.port)):
        return connection(expected_open=True, is_open=_is_open(probe), why=f"the variable {variable} refers to it")
    return connection(expected_open=probe.allowed, is_open=_is_open(probe), why=_what_policies_say(probe))


def _is_open(probe: ConnectionProbe) -> bool | None:
    if probe.reach in ARRIVES:
        return True
    return False if probe.reach is Reach.DROPPED else None


def _what_policies_say(probe: ConnectionProbe) -> str:
    if probe.admitted_by:
        return f"admitted by {', '.join(probe.admitted_by)}"
    return "no NetworkPolicy blocks it" if probe.allowed else "no NetworkPolicy allows it"
