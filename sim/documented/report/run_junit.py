"""A run for ``junit.xml``: one test suite per group, one test case per scenario.

FAIL is a failure, or skipped if it is a known contradiction in the document. UNKNOWN is an error, or skipped if only
the images that ran prevent a result. A promise that the topology gives up is a failure, and a scenario that did not
run and stays open an error. What is accepted is skipped.
"""

from __future__ import annotations

from collections.abc import Sequence

from sim.checks.run_rules import GIVEN_UP
from sim.documented.checks.closing import counts
from sim.documented.record import BrokenPromise, LeftOut, Record, ScenarioResult
from sim.documented.report.summary import by_group, shard_name
from sim.documented.report.unsettled import open_skips
from sim.report.junit import Case, Ending, Suite, write_junit
from sim.verdict import Status


def render_junit(record: Record) -> str:
    timestamp = record.started_at.removesuffix("Z").split("+")[0]
    properties = {
        "run": record.run_id,
        "environment": record.environment,
        "seed": str(record.seed),
        "runtime": record.runtime,
        "strict": str(record.strict).lower(),
        **{f"image.{row.component}": f"{row.used} ({row.fidelity})" for row in record.images},
    }
    suites = [
        Suite(group, [_case(record, each) for each in own], {"timestamp": timestamp, "time": _time(own)}, properties)
        for group, own in by_group(record.scenarios).items()
    ]
    if promises := [_promise_case(promise) for promise in record.broken_promises]:
        suites.append(Suite("promises", promises, {"time": _time(())}))
    unsettled = {each.name: each for each in open_skips(record)}
    if not_run := [_skip_case(each, Ending.ERROR) for each in unsettled.values()]:
        suites.append(Suite("not run", not_run, {"time": _time(())}))
    if left_out := [_skip_case(each, Ending.SKIPPED) for each in record.left_out if each.name not in unsettled]:
        suites.append(Suite("left out", left_out, {"time": _time(())}, counts=False))
    if idle := [
        Case("shards", f"shard {shard_name(record, shard.number)}", Ending.ERROR, "it is missing", time=_time(()))
        for shard in record.missing_shards
        if not shard.scenarios  # the others have an error for each scenario
    ]:
        suites.append(Suite("shards", idle, {"time": _time(())}))
    return write_junit(record.platform or "sim", suites, time=_time(record.scenarios))


def _promise_case(promise: BrokenPromise) -> Case:
    ending = Ending.SKIPPED if promise.accepted else Ending.FAILURE
    text = f"accepted: {promise.accepted}" if promise.accepted else GIVEN_UP.title
    return Case(GIVEN_UP.name, promise.key, ending, promise.message, text, _time(()))


def _skip_case(skipped: LeftOut, ending: Ending) -> Case:
    return Case(skipped.name.partition("/")[0], skipped.name, ending, skipped.reason, time=_time(()))


def _case(record: Record, result: ScenarioResult) -> Case:
    properties = {
        "claim": result.claim,
        "section": result.section,
        "verdict": result.verdict.value,
        "fidelity": result.fidelity.value,
        **({"about": result.about.value} if result.about else {}),
        **({"corrections": " ".join(result.corrections)} if result.corrections else {}),
        **({"stack": result.stack} if result.stack else {}),
        **({"seed": str(run.seed)} if (run := record.shard_run_of(result.name)) else {}),
        **{f"number.{name}": repr(number) for name, number in sorted(result.numbers.items())},
    }
    if result.verdict is Status.PASS:
        ending, lines = Ending.PASSED, [result.reason, *result.evidence] if result.evidence else []
    else:
        ending = Ending.FAILURE if result.verdict is Status.FAIL else Ending.ERROR
        ending = ending if counts(result, strict=record.strict) else Ending.SKIPPED
        lines = [result.claim, result.reason, *result.evidence]
    return Case(result.group, result.name, ending, result.reason, "\n".join(lines), _time([result]), properties)


def _time(results: Sequence[ScenarioResult]) -> str:
    return f"{sum(each.ended_s - each.began_s for each in results):.3f}"
