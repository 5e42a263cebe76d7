"""Readiness probes that take working paths down, and the advice after a failover, from histories."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.history import Observation, Outcome
from sim.verify.checks.survives.clients.readiness import judge_readiness
from sim.verify.checks.survives.clients.reconnects import judge_reconnects
from sim.verify.drills.faults import failover
from sim.verify.events import operations as ops
from tests.unit.samples.verifications.verify_live_sample import outcomes, seen, subject
from tests.unit.verify.checks.survives.clients_helpers import (
    API,
    BUSY,
    SHOP,
    STORE,
    WEB,
    outage,
    pod,
    request,
    stuck,
    turn,
)


def _cut_off(*, is_named: bool, probe_status: int = 503) -> Observation:
    path = {**request(0, "refused").detail, "is_named": is_named}
    return seen(ops.READINESS, WEB, ok=False, at_s=25, container="main", probe_status=probe_status, cut_off=[path])


def _outage_of_another() -> list[Observation]:
    held = seen(ops.HELD, API, at_s=26, held_s=21, clients={subject(WEB): {}})
    return turn(request(7, status=503), held, drill="outage", hit=[API])


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        (outage(_cut_off(is_named=True)), "error"),
        (outage(_cut_off(is_named=True), busy=BUSY), "error"),
        ([*outage(_cut_off(is_named=False)), *_outage_of_another()], "error"),
        (outage(_cut_off(is_named=False)), "warning"),
        (outage(_cut_off(is_named=True, probe_status=0), busy=BUSY), "UNKNOWN"),
        (outage(_cut_off(is_named=True), pod("restarted", 9)), "UNKNOWN"),
        (outage(_cut_off(is_named=True), request(1.5, status=500)), "UNKNOWN"),
        (outage(seen(ops.READINESS, WEB, at_s=25)), "PASS"),
        (outage(seen(ops.READINESS, WEB, at_s=25, needs_it=True)), "PASS"),
        (outage(seen(ops.READINESS, WEB, at_s=25, needs_it=True), pod("restarted", 9)), "UNKNOWN"),
        (outage(), ""),
        ([], ""),
    ],
)
def test_only_a_working_path_that_the_probe_takes_down_fails(history: list[Observation], expected: str) -> None:
    results = judge_readiness(history, SHOP)
    assert outcomes(results, "readiness-cascades") == ([(expected, "web")] if expected else [])


def test_a_program_that_hangs_after_a_failover_is_told_of_timeouts() -> None:
    *during, end = turn(stuck(Outcome.OK), drill="failover", hit=[STORE])
    facts = {"when": "", "reconnect_fix": failover.DRILL.facts.reconnect_fix}
    (found,) = judge_reconnects([*during, replace(end, detail={**end.detail, "facts": facts})], SHOP)
    (general,) = judge_reconnects([*during, end], SHOP)
    assert ("read timeout" in found.fix, general.fix) == (True, general.rule.fix)
