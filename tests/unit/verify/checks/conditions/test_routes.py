"""What does not excuse a declared URL or route that fails."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.history import Outcome
from sim.verify.checks.symptoms.routes import judge_routes
from sim.verify.events.routes import Reply, RouteChecked, RouteSource
from tests.unit.verify.checks.conditions.histories import verdicts
from tests.unit.verify.symptoms.histories import WEB, history_of, running_in

_GOOD = Reply(port=80, path="/a", probe=False, status=200, failure="", latency_s=0, host="a.test", pod="web-0")
_NOT_FOUND = replace(_GOOD, status=404)
_BROKEN = replace(_GOOD, status=500)
_CUT = replace(_GOOD, status=0, failure="cut")
_SILENT = replace(_CUT, failure="timeout")


@pytest.mark.parametrize(
    ("source", "replies", "fields", "expected"),
    [
        (RouteSource.URL, [replace(_GOOD, failure="timeout")], {}, "PASS"),
        (RouteSource.URL, [replace(_GOOD, failure="cut")], {}, "error"),
        (RouteSource.URL, [replace(_GOOD, status=400)], {}, "error"),
        (RouteSource.INGRESS, [_NOT_FOUND], {"has_path_below": True}, "PASS"),
        (RouteSource.INGRESS, [_NOT_FOUND], {}, "error"),
        (RouteSource.INGRESS, [_CUT], {"speaks_http": False}, "UNKNOWN"),
        (RouteSource.INGRESS, [_CUT], {"speaks_http": True}, "error"),
        (RouteSource.INGRESS, [_BROKEN], {"speaks_http": False}, "error"),
        (RouteSource.URL, [_CUT], {"speaks_http": False}, "error"),
        (RouteSource.URL, [_SILENT], {"contention": ((0, 60, 0.95),)}, "UNKNOWN"),
        (RouteSource.URL, [_SILENT, _BROKEN], {"contention": ((0, 60, 0.95),)}, "error"),
        (RouteSource.URL, [_SILENT], {}, "error"),
    ],
)
def test_a_stream_another_protocol_or_a_stall_excuses_only_its_own_kind_of_failure(source, replies, fields, expected):
    history = history_of(
        RouteChecked(target=WEB, outcome=Outcome.OK, name="a.test/a", source=source, replies=replies, **fields)
    )
    (result,) = judge_routes(history, running_in(history))
    assert verdicts([result], result.rule.name) == expected
