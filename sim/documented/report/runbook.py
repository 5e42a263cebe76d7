"""Turns a drill into a runbook for the engineer on call: what happened, the effect on users, recovery, what to do.

Pure functions of a run's record and history.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence

from sim.checks.operations import FAULT, QUEUE, REQUESTED
from sim.documented.record import Record, ScenarioResult
from sim.documented.report.runbook_advice import advice
from sim.history import Observation, Outcome, only
from sim.report.runbook_sections import RunbookSection, braced, events_of
from sim.topology.model import Topology
from sim.verdict import Status


def runbook(
    record: Record, result: ScenarioResult, seen: Sequence[Observation], topology: Topology
) -> list[RunbookSection]:
    return [
        RunbookSection(
            "The drill",
            (
                result.claim,
                f"Verdict: {result.verdict}. {result.reason}",
                f"Source: section {result.section} of the document; {result.source or 'no other'}.",
                f"Run {record.run_id}, {record.environment}, runtime {record.runtime}.",
                f"Seed {record.seed}: the same seed makes the same choices.",
            ),
        ),
        RunbookSection("What happened", tuple(events_of(seen))),
        RunbookSection("What users would have seen", tuple(_effect_on_users(result, seen))),
        RunbookSection("Recovery", tuple(_recovery(seen)) or ("No recovery was recorded.",)),
        RunbookSection("What to do in production", *advice(seen, record.servers, topology)),
        RunbookSection("Evidence", result.evidence or ("none",)),
    ]


def _effect_on_users(result: ScenarioResult, seen: Sequence[Observation]) -> Iterable[str]:
    numbers = result.numbers
    tried = Counter((o.op, o.outcome) for o in seen if o.op in REQUESTED)
    for op in dict.fromkeys(op for op, _ in tried):
        ok, refused, unsure = (tried[op, outcome] for outcome in (Outcome.OK, Outcome.FAILED, Outcome.INDETERMINATE))
        yield (
            f"Of {ok + refused + unsure} {REQUESTED[op]}, {ok} were confirmed and {refused} refused; {unsure} had no "
            "known result, so the client must retry them."
        )
    if result.verdict is Status.UNKNOWN:
        yield "Whether anything was lost is unknown, because the drill was not completed."
    elif "lost" in numbers:
        lost = numbers["lost"]
        yield f"Confirmed and lost: {lost:.0f}." + ("" if lost else " Nothing that was acknowledged is missing.")
    if "rto_ms" in numbers:
        within = f", within {numbers['rto_resolution_ms']:.0f} ms" if "rto_resolution_ms" in numbers else ""
        yield f"Service was unavailable for {numbers['rto_ms'] / 1000:.2f} s (RTO observed{within})."
    if result.probe_delay_s:
        yield f"On Kubernetes, the documented readiness probe's initial delay adds about {result.probe_delay_s:g} s."
    if "held_on_ms" in numbers:
        yield (
            f"Over a connection that stayed open it was unavailable for {numbers['held_on_ms'] / 1000:.1f} s: clients"
            " should close a silent connection early and reconnect."
        )
    if "availability_percent" in numbers:
        yield f"{numbers['availability_percent']:.1f} % of operations due after the fault were confirmed within 1 s."
    if numbers.get("duplicated"):
        yield f"Delivered more than once: {numbers['duplicated']:.0f}; the broker guarantees at-least-once delivery."
    if not tried and not numbers:
        yield "This drill measures no user operations; see the evidence below."


def _recovery(seen: Sequence[Observation]) -> Iterable[str]:
    for o in only(seen, FAULT):
        if o.detail.get("phase") == "heal":
            after_s = float(o.detail.get("effect_after_s", 0.0))
            what = f"{o.detail.get('name')} of {braced(o.target)}"
            yield f"{what}: {o.detail.get('evidence', '')}, {after_s:.1f} s after the fault was removed."
    for o in only(seen, QUEUE):
        if o.detail.get("phase") == "after":
            yield f"The queue has online replicas on {', '.join(o.detail.get('online', ())) or 'no node'}."
