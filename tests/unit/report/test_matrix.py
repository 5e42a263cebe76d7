"""The report's isolation matrix, which compares documented with observed access."""

from __future__ import annotations

from dataclasses import replace
from xml.etree import ElementTree as ET

import pytest

from sim.checks.operations import ATTEMPT, COUNTERS, DOCUMENTED, EDGES
from sim.documented.report.charts.scenario_charts import charts
from sim.history import Observation, Outcome
from sim.report.charts.isolation import AccessResult, State, access_results, summary
from sim.report.charts.isolation_matrix import common_suffix, isolation_matrix
from tests.unit.samples.policies.matrix_sample import network_observations

_CODES = {"let_in": ["0", "404"], "refused": ["403"]}


def _login(user: str, server: str, code: str, *, owner: bool = False) -> Observation:
    return Observation(1.0, "i/d", user, "login", server, Outcome.OK, {"user": user, "owner": owner, "code": code})


def _documented(actor: str, server: str, *table: tuple[str, str, str]) -> Observation:
    return Observation(0.0, "i/w", actor, DOCUMENTED, server, Outcome.OK, {"table": table, **_CODES})


def _attempt(actor: str, server: str, action: str, resource: str, code: str) -> Observation:
    detail = {"action": action, "resource": resource, "code": code}
    return Observation(1.0, "i/w", actor, ATTEMPT, server, Outcome.OK, detail)


def _parsed(picture: str) -> ET.Element:
    return ET.fromstring(f"<div>{picture}</div>")  # noqa: S314 - our own drawing


def _cells(picture: str, class_: str) -> list[ET.Element]:
    return [cell for cell in _parsed(picture).iter("td") if cell.get("class") == class_]


@pytest.mark.parametrize(
    ("code", "owner", "state"),
    [
        ("0", True, State.OPEN),
        ("0", False, State.BREACH),
        ("1049", False, State.BREACH),
        ("1045", False, State.REFUSED),
        ("1044", False, State.REFUSED),
        ("1045", True, State.BLOCKED),
        ("2013", False, State.INCONCLUSIVE),
        ("2003", True, State.INCONCLUSIVE),
        ("", False, State.INCONCLUSIVE),
    ],
)
def test_login_state_follows_from_mysql_error_code_and_ownership(code: str, owner: bool, state: State) -> None:
    """A failed connection (2003, 2013) does not show that the login was refused."""
    (question,) = access_results([_login("auth_user", "auth-service-mysql", code, owner=owner)])
    assert question.state is state


@pytest.mark.parametrize(
    ("documented", "code", "state"),
    [
        ("let in", "0", State.OPEN),
        ("let in", "404", State.OPEN),
        ("let in", "403", State.BLOCKED),
        ("refused", "403", State.REFUSED),
        ("refused", "404", State.BREACH),
        ("refused", "500", State.INCONCLUSIVE),
        ("refused", "", State.INCONCLUSIVE),
    ],
)
def test_attempt_state_follows_from_documented_access_and_response_code(
    documented: str, code: str, state: State
) -> None:
    """A 404 means that access was granted; a code that means neither granted nor refused is inconclusive."""
    rows = [_documented("a", "s", ("read", "q", documented)), _attempt("a", "s", "read", "q", code)]
    (question,) = access_results(rows)
    assert question.state is state


def test_documented_access_that_was_not_tried_is_inconclusive() -> None:
    """An attempt that the document does not mention is left out."""
    rows = [_documented("a", "s", ("read", "q", "refused")), _attempt("a", "s", "write", "elsewhere", "0")]
    (question,) = access_results(rows)
    assert question.state is State.INCONCLUSIVE
    assert "not tested" in str(question.note)


def test_one_breach_among_refusals_marks_the_pair_as_breached() -> None:
    twice = access_results([_login("u", "s", "1045"), _login("u", "s", "0"), _login("u", "s", "2013")])
    assert [question.state for question in twice] == [State.BREACH]
    assert "1 differ" in summary(twice)
    table = _documented("a", "s", ("read", "", "refused"), ("write", "", "refused"))
    several = access_results([table, _attempt("a", "s", "read", "", "403"), _attempt("a", "s", "write", "", "0")])
    assert len(_cells(isolation_matrix(several), "breach")) == 1


def test_partly_allowed_pair_is_marked_with_a_half_filled_disc() -> None:
    table = _documented("a", "s", ("read", "", "let in"), ("write", "", "refused"))
    drawn = isolation_matrix(
        access_results([table, _attempt("a", "s", "read", "", "0"), _attempt("a", "s", "write", "", "403")])
    )
    (cell,) = _cells(drawn, "open partly")
    assert "".join(cell.itertext()).startswith("◐")


def test_differences_are_listed_before_the_table_with_port_and_policy_rule() -> None:
    """Breaches come before connections that are blocked by mistake."""
    found = {"connected": ["TCP 22"], "dropped": ["TCP 3306"]}
    rules = {"allowed: ns/own egress[0]; ns/own ingress[0]": ["TCP 3306"], "denied: ingress": ["TCP 22"]}
    edges = Observation(1.0, "i/e", "ns/pod", EDGES, "ns/db", Outcome.OK, {"found": found, "rules": rules})
    counters = Observation(2.0, "i/e", "rig", COUNTERS, "ns/db", Outcome.OK, {"packets": {"ns/own ingress[0]": 4}})
    drawn = isolation_matrix(access_results([edges, counters]))
    first, second = ("".join(item.itertext()) for item in _parsed(drawn)[0])
    assert first == "✗ns/pod → ns/db, TCP 22: allowed, documented as refused (connected)denied: ingress"
    assert second == (
        "!ns/pod → ns/db, TCP 3306: refused, documented as allowed (dropped)"
        "allowed: ns/own egress[0]; ns/own ingress[0] (counted 4)"
    )
    assert drawn.index("differences") < drawn.index("<table")


@pytest.mark.parametrize(
    ("outcome", "rule", "state"),
    [
        ("connected", "allowed: x", State.OPEN),
        ("refused", "allowed: x", State.OPEN),
        ("dropped", "allowed: x", State.BLOCKED),
        ("dropped", "denied: ingress", State.REFUSED),
        ("refused", "denied: ingress", State.BREACH),
        ("silent", "denied: ingress", State.BREACH),
        ("prober failed", "denied: ingress", State.INCONCLUSIVE),
        ("no route", "allowed: x", State.INCONCLUSIVE),
    ],
)
def test_connection_state_follows_from_probe_outcome_and_policy_rule(outcome: str, rule: str, state: State) -> None:
    """A refused connection has reached the pod; only a dropped one was blocked by a policy."""
    detail = {"found": {outcome: ["TCP 80"]}, "rules": {rule: ["TCP 80"]}}
    (question,) = access_results([Observation(1.0, "i/e", "ns/a", EDGES, "ns/b", Outcome.OK, detail)])
    assert question.state is state


def test_keyboard_focus_skips_pairs_that_are_refused_as_documented() -> None:
    table = [_documented("a", "s", ("x", "", "let in")), _documented("b", "s", ("x", "", "refused"))]
    drawn = isolation_matrix(
        access_results([*table, _attempt("a", "s", "x", "", "0"), _attempt("b", "s", "x", "", "403")])
    )
    assert [b.get("aria-label") for b in _parsed(drawn).iter("button")] == [
        "a: 1 of 1 checks answered as documented.",
        "a, s: allowed, as documented",
        "b: 1 of 1 checks answered as documented.",
    ]
    assert len([t for t in _parsed(drawn).iter("span") if t.get("role") == "tooltip"]) == 4


def test_matrix_of_one_source_and_forty_targets_has_the_targets_as_rows() -> None:
    rows = [_documented("role", "gateway", *(("GET", f"/r{i}", "refused") for i in range(40)))]
    drawn = isolation_matrix(access_results(rows))
    assert len([th for th in _parsed(drawn).iter("th") if th.get("scope") == "row"]) == 40
    assert "to ↓ from →" in drawn


def test_matrix_of_the_whole_network_has_one_cell_per_pair_of_pods() -> None:
    observations = network_observations(differences=5, silences=7)
    questions = access_results(observations)
    probed = [places for o in observations if o.op == EDGES for places in o.detail["found"].values()]
    assert len(questions) == sum(map(len, probed))
    assert sum(q.state in {State.BREACH, State.BLOCKED} for q in questions) == 5
    assert sum(q.state is State.INCONCLUSIVE for q in questions) == 7
    drawn = isolation_matrix(questions)
    pairs = {(q.source, q.target) for q in questions}
    assert len([cell for cell in _parsed(drawn).iter("td") if cell.get("class") not in {"untested", "corner"}]) == len(
        pairs
    )
    assert {"e-commerce-dev", "e-commerce-messaging", "monitoring"} <= {
        th.get("title") for th in _parsed(drawn).iter("th") if th.get("class") == "group"
    }
    assert len(drawn) < 1_500_000


def test_markup_in_names_rules_and_codes_is_escaped() -> None:
    hostile = '<script>alert("x")</script>\x1b[31m'
    base = AccessResult(hostile, hostile, hostile, hostile, State.BREACH, hostile, hostile)
    drawn = isolation_matrix([base, replace(base, state=State.REFUSED, target="t")])
    assert "<script" not in drawn
    assert "\x1b" not in drawn
    assert _parsed(drawn) is not None


def test_common_suffix_has_whole_name_parts_but_never_a_whole_name() -> None:
    assert common_suffix(["auth-service-mysql", "sav-service-mysql"]) == "-service-mysql"
    assert common_suffix(["mysql", "sav-mysql"]) == ""
    assert common_suffix(["amysql", "bmysql"]) == ""
    assert common_suffix(["only-one"]) == ""


def test_matrix_is_expanded_only_if_it_has_a_difference() -> None:
    """A page can have thirty matrices."""
    table = _documented("a", "s", ("x", "", "refused"))
    (closed,) = charts([table, _attempt("a", "s", "x", "", "403")])
    (breached,) = charts([table, _attempt("a", "s", "x", "", "0")])
    assert not closed.opens
    assert breached.opens
