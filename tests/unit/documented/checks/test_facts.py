"""Comparison of observed with documented values, and the verdicts that follow."""

from __future__ import annotations

import random
from collections.abc import Callable
from dataclasses import replace
from typing import Any, cast

import pytest

from sim.documented.checks.facts import (
    Fact,
    Inconclusive,
    accepted,
    as_json,
    ask,
    at_least,
    equals,
    every,
    exactly,
    refused,
    same,
    setting,
    until,
)
from sim.errors import Refused, Unreachable
from sim.history import History, Observation, Outcome, read_history
from sim.scenario import Evidence, ScenarioContext
from sim.servers.answers import AccessAnswer
from sim.verdict import Status, failed, passed, unknown


class _Clock:
    def __init__(self) -> None:
        self.at_s = 0.0

    def now_s(self) -> float:
        return self.at_s

    def sleep_s(self, seconds: float) -> None:
        self.at_s += seconds


def _context() -> ScenarioContext:
    unused = cast("Any", None)
    return ScenarioContext("s", unused, unused, unused, unused, _Clock(), random.Random(1), History(), 0.0)  # noqa: S311 - repeatable, not secret


def _evidence(*observations: Observation) -> Evidence:
    return Evidence(observations, cast("Any", None), "development", {})


def _observed(target: str, value: Any, outcome: Outcome = Outcome.OK) -> Observation:
    return Observation(0.0, "s", "rig", "op", target, outcome, {"value": value})


_COLOUR = equals("colour")


def _fact(problem: Callable[[Any, Any], str] = _COLOUR, **expected: Any) -> Fact:
    return Fact("op", "5", lambda _: expected or {"a": "red", "b": "red"}, problem, "all are red")


def test_all_servers_as_documented_pass_and_are_counted() -> None:
    verdict = _fact()(_evidence(_observed("a", "red"), _observed("b", "red")))
    assert (verdict.status, verdict.reason) == (Status.PASS, "2 of 2: all are red")
    assert verdict.numbers == {"as_documented": 2.0}
    assert verdict.evidence == ('a: op: "red"', 'b: op: "red"')


def test_long_values_are_truncated_in_the_evidence() -> None:
    [line] = _fact(lambda *_: "", a="red")(_evidence(_observed("a", "x" * 1000))).evidence
    assert len(line) < 200
    assert line.endswith("…")


def test_difference_fails_and_names_server_value_and_section() -> None:
    verdict = _fact()(_evidence(_observed("a", "red"), _observed("b", "blue")))
    assert verdict.status is Status.FAIL
    assert verdict.evidence == ("b: colour is blue, documented red (section 5)",)


def test_one_wrong_value_fails_despite_a_correct_one_from_the_same_server() -> None:
    verdict = _fact(a="red")(_evidence(_observed("a", "blue"), _observed("a", "red")))
    assert verdict.status is Status.FAIL


def test_check_without_any_documented_server_is_unknown() -> None:
    assert Fact("op", "5", lambda _: {}, equals("x"), "x")(_evidence(_observed("a", 1))).status is Status.UNKNOWN


def test_unobserved_servers_are_unknown_and_named() -> None:
    verdict = _fact()(_evidence())
    assert verdict.status is Status.UNKNOWN
    assert verdict.evidence == ("a: op was not observed", "b: op was not observed")


def test_timeout_is_unknown_and_refusal_fails() -> None:
    timeout = Observation(0.0, "s", "rig", "op", "b", Outcome.INDETERMINATE, {"message": "timed out"})
    refusal = Observation(0.0, "s", "rig", "op", "b", Outcome.FAILED, {"message": "1049"})
    assert _fact()(_evidence(_observed("a", "red"), timeout)).status is Status.UNKNOWN
    assert _fact()(_evidence(_observed("a", "red"), refusal)).status is Status.FAIL


def test_observation_without_a_value_is_unknown() -> None:
    """The history must be damaged."""
    without_value = Observation(0.0, "s", "rig", "op", "a", Outcome.OK, {})
    assert _fact(a="red")(_evidence(without_value)).status is Status.UNKNOWN


def test_undocumented_server_fails() -> None:
    verdict = _fact(a="red")(_evidence(_observed("a", "red"), _observed("z", "red")))
    assert verdict.status is Status.FAIL
    assert "z: not in the document" in verdict.reason


def test_failure_outweighs_an_inconclusive_value() -> None:
    def problem(observed: Any, _documented: Any) -> str:
        return Inconclusive("cannot tell") if observed == "grey" else equals("colour")(observed, "red")

    assert _fact(problem)(_evidence(_observed("a", "grey"), _observed("b", "red"))).status is Status.UNKNOWN
    assert _fact(problem)(_evidence(_observed("a", "grey"), _observed("b", "blue"))).status is Status.FAIL


def test_excused_difference_is_beyond_fidelity_only_if_all_servers_answered() -> None:
    fact = Fact("op", "5", lambda _: {"a": 1, "b": 1}, equals("x"), "x", excused=lambda *_: "another version ran")
    both = fact(_evidence(_observed("a", 2), _observed("b", 2)))
    assert (both.status, both.beyond_fidelity) == (Status.UNKNOWN, True)
    one_missing = fact(_evidence(_observed("a", 2)))
    assert (one_missing.status, one_missing.beyond_fidelity) == (Status.UNKNOWN, False)


def test_observed_value_is_recorded_as_json() -> None:
    """A verdict during the run must use the same data as one from the history file."""
    context = _context()
    assert ask(context, "op", "a", lambda: (AccessAnswer(accepted=True, code="0"), b"x")) is not None
    [seen] = context.history.of("s")
    assert (seen.outcome, seen.detail["value"]) == (
        Outcome.OK,
        [{"accepted": True, "code": "0", "message": ""}, "x"],
    )
    assert as_json(("a", {"b"})) == ["a", ["b"]]


def test_refusal_is_recorded_as_failed_and_unreachable_server_as_unsure() -> None:
    def refuse() -> None:
        raise Refused("no.", "1044")

    def time_out() -> None:
        raise Unreachable("nothing.", evidence="timed out")

    context = _context()
    assert ask(context, "op", "a", refuse) is None
    assert ask(context, "op", "b", time_out) is None
    first, second = context.history.of("s")
    assert (first.outcome, first.detail["code"]) == (Outcome.FAILED, "1044")
    assert second.outcome is Outcome.INDETERMINATE
    assert "timed out" in second.detail["message"]


def test_until_returns_the_last_value_at_the_condition_or_the_deadline() -> None:
    context = _context()
    assert until(context, context.clock.now_s, lambda now_s: now_s >= 1.0, 5.0) == pytest.approx(1.0, abs=0.1)
    began_s = context.clock.now_s()
    assert until(context, lambda: "never", lambda _: False, 2.0) == "never"
    assert context.clock.now_s() - began_s == pytest.approx(2.0, abs=0.1)


def test_worst_of_several_verdicts_decides() -> None:
    good, open_, bad = (lambda _, v=v: v for v in (passed("yes"), unknown("maybe", "m"), failed("no", "n")))
    assert every(good, good)(_evidence()).reason == "yes; yes"
    assert every(good, open_)(_evidence()).status is Status.UNKNOWN
    worst = every(open_, bad, good)(_evidence())
    assert (worst.status, worst.reason, worst.evidence) == (Status.FAIL, "no", ("m", "n"))


@pytest.mark.parametrize(
    ("observed", "documented", "equal"),
    [
        ("60", 60, True),
        (60.0, "60", True),
        ("yes", "yes", True),
        ("yes", "no", False),
        ([1, "2"], ("1", 2), True),
        ([1], [1, 2], False),
        (None, "x", False),
        (None, 0, False),
    ],
)
def test_numbers_are_equal_whatever_their_format(observed: Any, documented: Any, equal: bool) -> None:
    assert same(observed, documented) is equal


def test_missing_setting_is_a_difference() -> None:
    assert "no setting x" in setting("x")({}, "1")
    assert setting("x")({"x": 1}, "1") == ""


def test_list_difference_names_missing_and_undocumented_items() -> None:
    """``at_least`` allows undocumented ones."""
    assert exactly("buckets")(["a", "z"], ["a", "b"]) == "buckets lack b; buckets have z, not documented"
    assert at_least("plugins")(["a", "z"], ["a"]) == ""
    assert at_least("plugins")([], ["a"]) == "plugins lack a"


def test_login_refused_for_another_reason_is_inconclusive() -> None:
    """A server that blocks the whole host says nothing about passwords."""
    blocked = {"accepted": False, "code": "1129", "message": "host blocked"}
    assert isinstance(refused(blocked, ("1045",)), Inconclusive)
    assert refused({**blocked, "code": "1045"}, ("1045",)) == ""
    assert refused({**blocked, "accepted": True}, ("1045",)) == "accepted, documented refused"
    assert "1129" in accepted(blocked, None)


def test_a_scenario_is_judged_on_the_times_that_its_file_has(tmp_path) -> None:
    history = History(tmp_path / "history.jsonl")
    replace(_context(), history=history).record_at(7.5940504, "write", "db", Outcome.OK)
    history.close()
    assert list(history) == list(read_history(tmp_path / "history.jsonl"))
