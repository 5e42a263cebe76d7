"""Probes connections in a pod network and records the results, one observation per pair of pods."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from sim.checks import operations as ops
from sim.history import Outcome
from sim.policies.verdict import ConnectionResult
from sim.scenario import ScenarioContext
from sim.stacks.probing.model import Edge, ProbeAnswer, ProbeQuestion, Reach
from sim.stacks.probing.network import PodNetwork

from .checks.edge_observations import SILENT, found_detail, outcome_of, rules_detail
from .checks.edges import expected_edges

# Packets may be lost on a busy machine, so unexpected silence is checked again with a longer timeout.
_RETRY_TIMEOUT_FACTOR = 3.0
_NO_ANSWER = frozenset({Reach.DROPPED.value, SILENT})


def ask(
    context: ScenarioContext, network: PodNetwork, questions: Sequence[ProbeQuestion], timeout_s: float
) -> dict[Edge, ProbeAnswer]:
    """The result for every connection. If the policies allow one that got no answer, it is probed a second time."""
    asked = {question.edge: question for question in questions}
    answers = dict(zip(asked, network.probe(list(asked.values()), timeout_s), strict=True))
    unanswered = [edge for edge, answer in answers.items() if outcome_of(answer) in _NO_ANSWER]
    expected = expected_edges(network.cluster, unanswered)
    silent = [edge for edge in unanswered if expected[edge].allowed]
    if silent:
        context.record(ops.REPEAT, f"the probe of {len(silent)} allowed connections", Outcome.OK, why="no answer")
        again = network.probe([asked[edge] for edge in silent], timeout_s * _RETRY_TIMEOUT_FACTOR)
        answers |= zip(silent, again, strict=True)
    return answers


def write(
    context: ScenarioContext,
    answers: Mapping[Edge, ProbeAnswer],
    decisions: Mapping[Edge, ConnectionResult] | None = None,
    **detail: Any,
) -> None:
    """Record the results. ``decisions`` are added for reports only; the judge calculates them itself."""
    pairs: dict[tuple[str, str], dict[Edge, ProbeAnswer]] = {}
    for edge, answer in answers.items():
        pairs.setdefault((edge.source, edge.target), {})[edge] = answer
    for (source, target), found in pairs.items():
        failed = any(answer.reach is Reach.PROBER_FAILED for answer in found.values())
        outcome = Outcome.INDETERMINATE if failed else Outcome.OK
        ruled = rules_detail({edge: decisions[edge] for edge in found}) if decisions else {}
        context.record(ops.EDGES, target, outcome, actor=source, **detail, **found_detail(found), **ruled)


def write_counters(context: ScenarioContext, network: PodNetwork) -> None:
    """Record how many packets each rule has accepted and each pod has dropped since the rules were set."""
    for pod, counted in network.counters().items():
        packets = {str(ref): tally.packets for ref, tally in counted.allowed.items()}
        packets |= {direction.value: tally.packets for direction, tally in counted.dropped.items()}
        if packets:
            context.record(ops.COUNTERS, pod, Outcome.OK, packets=packets)
