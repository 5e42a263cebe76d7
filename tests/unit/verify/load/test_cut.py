"""Which connections the drills ``cut`` and ``silence`` take, and what it means if one stays away."""

from dataclasses import replace

import pytest

from sim.history import Outcome
from sim.verdict import Status
from sim.verify.checks.survives.clients.cut_connections import judge_cuts
from sim.verify.events.connections import ConnectionCut, Severance
from sim.verify.observers.lasting_connections import outgoing_in
from tests.unit.verify.checks.conditions.histories import verdicts
from tests.unit.verify.load.histories import WEB, judged

_SOCKETS = """
LISTEN 0 128 *:8080 *:* cubic
ESTAB 0 0 [::ffff:10.0.0.5]:8080 [::ffff:10.0.0.7]:40000 bytes_received:9
ESTAB 0 0 10.0.0.5:40001 10.96.0.1:443 bytes_received:700 lastsnd:30000 lastrcv:2000
ESTAB 0 0 10.0.0.5:40002 10.0.0.7:80 lastsnd:30000 lastrcv:29990
ESTAB 0 0 10.0.0.5:40003 10.0.0.9:3306 bytes_received:9
"""


def test_a_watch_differs_from_an_idle_pool_and_other_connections_are_left_out():
    connections = outgoing_in(_SOCKETS, WEB, {}, {"10.96.0.1": "api", "10.0.0.7": "feed"})
    seen = [(connection.peer, connection.received_bytes, connection.is_pushed_to) for connection in connections]
    assert seen == [("api", 700, True), ("feed", 0, False)]


@pytest.mark.parametrize(
    ("outcome", "stopped_work", "expected"),
    [
        (Outcome.OK, "", "PASS"),
        (Outcome.FAILED, "", "warning"),
        (Outcome.FAILED, "GET / failed", "error"),
        (Outcome.INDETERMINATE, "", "not checked"),
    ],
)
@pytest.mark.parametrize("how", Severance)
def test_it_is_an_error_only_if_work_stops(outcome, stopped_work, expected, how):
    cut = ConnectionCut(target=WEB, outcome=outcome, peer="feed", waited_s=60, message=stopped_work, how=how)
    assert verdicts(judged(judge_cuts, cut), "does-not-reconnect") == expected


@pytest.mark.parametrize(("after_a_reset", "failure"), [(Outcome.OK, "went silent"), (Outcome.FAILED, "was cut")])
def test_silence_is_blamed_only_if_a_reset_is_survived(after_a_reset, failure):
    cut = ConnectionCut(target=WEB, outcome=after_a_reset, peer="feed", waited_s=60)
    silent = replace(cut, outcome=Outcome.FAILED, how=Severance.SILENT)
    (found,) = (result for result in judged(judge_cuts, cut, silent) if result.status is Status.FAIL)
    assert failure in found.message


def test_nothing_passes_without_a_cut():
    assert judged(judge_cuts) == []
