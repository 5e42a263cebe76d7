"""Which user may log in to which database: the documented table, the observed one, and the verdict."""

from __future__ import annotations

import pytest
from sim.scenarios.isolation.checks.access import Access
from sim.scenarios.isolation.checks.databases import LoginEdge, expected_access, judge_access, observed_access

from sim.checks.operations import CANARY, LOGIN
from sim.history import Observation, Outcome
from sim.verdict import Status
from tests.unit.samples.histories.drill_histories import evidence, seen, topology

_OWN = LoginEdge("auth_user", "auth-service-mysql", "auth_db")
_FOREIGN = LoginEdge("auth_user", "orders-service-mysql", "orders_db")
_ROOT = LoginEdge("root", "auth-service-mysql", "")


def _login(edge: LoginEdge, code: str) -> Observation:
    outcome = Outcome.INDETERMINATE if not code else Outcome.OK if code == "0" else Outcome.FAILED
    return seen(1.0, LOGIN, edge.server, outcome, user=edge.user, database=edge.database, owner=True, code=code)


def _canary(opened: str = "0", closed: str = "1045") -> list[Observation]:
    return [
        seen(0.1, CANARY, "orders-service-mysql", phase="open", code=opened),
        seen(0.2, CANARY, "orders-service-mysql", phase="closed", code=closed),
    ]


def _history(**codes: str) -> list[Observation]:
    """A login for every edge with the documented result, unless ``own``, ``foreign`` or ``root`` gives another code."""
    changed = {_OWN: codes.get("own"), _FOREIGN: codes.get("foreign"), _ROOT: codes.get("root")}
    return [
        *_canary(),
        *(
            _login(edge, changed.get(edge) or ("0" if access is Access.LET_IN else "1045"))
            for edge, access in expected_access(topology()).items()
        ),
    ]


def test_each_user_is_expected_to_have_access_only_to_its_own_database() -> None:
    """11 users on 11 servers make 121 combinations."""
    table = expected_access(topology())
    let_in = [edge for edge, access in table.items() if access is Access.LET_IN]
    assert len(let_in) == 11
    assert all(topology().databases[e.server.removesuffix("-service-mysql")].user == e.user for e in let_in)
    assert len({(e.user, e.server) for e in table if e.user.endswith("_user")}) == 121
    assert sum(e.user == "root" for e in table) == sum(e.user == "anonymous" for e in table) == 11
    assert any(e.server == _OWN.server and e.user == _OWN.user and e.database == "mysql" for e in table)


@pytest.mark.parametrize(
    ("code", "access"),
    [
        ("0", Access.LET_IN),
        ("1049", Access.LET_IN),
        ("1044", Access.REFUSED),
        ("1045", Access.REFUSED),
        ("1130", Access.REFUSED),
        ("1698", Access.REFUSED),
        ("1040", Access.UNCLEAR),
        ("", Access.SILENT),
    ],
)
def test_mysql_error_code_shows_whether_the_login_was_accepted(code: str, access: Access) -> None:
    """1049 (unknown database) follows only after a valid login; 1040 (too many connections) says nothing about it."""
    assert observed_access([_login(_OWN, code)]) == {_OWN: access}


def test_one_accepted_login_counts_even_if_another_was_refused() -> None:
    """A login without an answer outweighs a refusal, too."""
    assert observed_access([_login(_OWN, "0"), _login(_OWN, "1045")])[_OWN] is Access.LET_IN
    assert observed_access([_login(_OWN, "1045"), _login(_OWN, "")])[_OWN] is Access.SILENT


def test_documented_access_with_a_working_canary_passes() -> None:
    assert judge_access(evidence(_history())).status is Status.PASS


@pytest.mark.parametrize(
    "codes", [{"foreign": "0"}, {"foreign": "1049"}, {"root": "0"}, {"own": "1045"}, {"own": "1044"}, {"own": "1049"}]
)
def test_login_contrary_to_the_document_fails(codes: dict[str, str]) -> None:
    """Another service or root is accepted, or the owner is refused or finds no schema."""
    verdict = judge_access(evidence(_history(**codes)))
    assert verdict.status is Status.FAIL
    assert verdict.numbers["breaches"] == 1


@pytest.mark.parametrize(
    ("history", "message"),
    [
        ([], "no open canary"),
        (_history()[2:], "no open canary"),
        ([*_canary(opened="1045"), *_history()[2:]], "open canary was refused"),
        ([*_canary(closed="0"), *_history()[2:]], "closed canary was let in"),
        ([*_canary(closed=""), *_history(foreign="0")[2:]], "closed canary was no answer"),
        (_history()[:-1], "not probed"),
        (_canary(), "not probed"),
        ([*_history(), _login(_FOREIGN, "")], "no answer"),
        (_history(foreign="1040"), "an inconclusive answer"),
        ([*_history(), _login(LoginEdge("stranger", "auth-service-mysql", ""), "1045")], "not in the document"),
    ],
)
def test_missing_canary_probe_or_answer_is_unknown(history: list[Observation], message: str) -> None:
    verdict = judge_access(evidence(history))
    assert verdict.status is Status.UNKNOWN
    assert any(message in line for line in verdict.evidence), verdict.evidence[:3]
