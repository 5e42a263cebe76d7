"""The InnoDB cluster's plan, the outcome of its commits, and the checks of its drills."""

from __future__ import annotations

from collections.abc import Sequence
from unittest.mock import MagicMock

import pymysql
import pytest
from sim.scenarios.recovery.checks import mysql_cluster as checks

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.backends.preparing import available_kinds
from sim.documented.run.selection import applicable
from sim.documented.servers.mysql_cluster.client import MySqlCluster
from sim.documented.servers.planning.pods import build_plan
from sim.errors import BadInput, RigError
from sim.history import Observation, Outcome
from sim.scenarios import SCENARIOS
from sim.servers.endpoint import Endpoint
from sim.services.contract.problem import Problem
from sim.services.framework.settings import DatabaseSettings
from sim.services.framework.sql.database import Database
from sim.topology.model import DatabaseCluster
from tests.unit.samples.contention import QUIET
from tests.unit.samples.topologies.plan_sample import SUBNET, edited, images, packaged, plan

_ONLY = ("mysql-cluster",)
_LEFT_THE_GROUP, _READ_ONLY = 3100, 1290


def test_it_runs_on_request_and_changes_no_other_server() -> None:
    more = build_plan(packaged(), "development", images(), SUBNET, also=_ONLY)
    assert [server for server in more.servers if server.app != "mysql-cluster"] == list(plan().servers)
    assert [server.name.removeprefix("mysql-cluster-") for server in plan(only=_ONLY).servers] == [
        *("0", "1", "2"),
        *("replica-0", "router"),
    ]


def test_its_size_and_expel_timeout_come_from_the_topology() -> None:
    cluster = DatabaseCluster.model_validate({"members": 5, "readReplicas": 2, "expelTimeoutSeconds": 7})
    nodes = plan(edited(database_server={"cluster": cluster}), only=_ONLY).of_kind("mysql-cluster")
    members = [node for node in nodes if "--group_replication_member_expel_timeout=7" in node.command]
    assert (len(members), len(nodes)) == (5, 7)
    assert len({word for node in nodes for word in node.command if word.startswith("--server-id")}) == 7
    assert not any("--skip-log-bin" in node.command for node in nodes)


def test_a_memory_limit_above_the_topologys_is_a_deviation() -> None:
    assert "a node may use 768Mi, not 512Mi" in {one.what for one in plan(only=_ONLY).departures}
    production = plan(environment="production", only=_ONLY, environment_limits=True)
    assert production.server("mysql-cluster-0").limits.memory_bytes == 2**30
    assert not any("may use" in one.what for one in production.departures)


def test_mariadb_is_refused_only_when_the_cluster_is_asked_for() -> None:
    assert plan(mysql=("mariadb", "11.8.3")).servers
    with pytest.raises(RigError, match="group replication"):
        plan(only=_ONLY, mysql=("mariadb", "11.8.3"))


@pytest.mark.parametrize(
    ("cluster", "lacks"), [(None, "mysql-cluster"), (DatabaseCluster(members=3), "lacks read replica")]
)
def test_its_drills_are_left_out_with_the_reason(cluster: DatabaseCluster | None, lacks: str) -> None:
    topology, drill = edited(database_server={"cluster": cluster}), SCENARIOS["recovery/mysql-primary-killed"]
    with pytest.raises(BadInput) as caught:
        applicable([drill], topology, "development", available_kinds(topology, "development"))
    assert lacks in caught.value.evidence


def _fail_commits(monkeypatch: pytest.MonkeyPatch, code: int) -> None:
    connection = MagicMock()
    connection.commit.side_effect = pymysql.err.OperationalError(code, "at the commit")
    monkeypatch.setattr(pymysql, "connect", lambda **_: connection)


@pytest.mark.parametrize(("code", "outcome"), [(_LEFT_THE_GROUP, Outcome.INDETERMINATE), (_READ_ONLY, Outcome.FAILED)])
def test_only_a_read_only_server_surely_refused_a_commit(
    monkeypatch: pytest.MonkeyPatch, code: int, outcome: Outcome
) -> None:
    _fail_commits(monkeypatch, code)
    cluster = MySqlCluster("router", lambda: Endpoint("unused", 0), {}, {"shop": ("user", "password")})
    assert cluster.ledger_store("ledger").write("entry").outcome is outcome


def test_service_reports_an_open_outcome_when_the_primary_leaves_at_the_commit(monkeypatch: pytest.MonkeyPatch) -> None:
    _fail_commits(monkeypatch, _LEFT_THE_GROUP)
    database = Database(DatabaseSettings("unused", 0, "shop", "user", "password"), log=print, random=MagicMock())
    database.ready = database.dependency.up = True
    with pytest.raises(Problem, match="may or may not"), database.session() as session:
        session.execute("INSERT INTO orders VALUES (1)", ())


def _seen(t_s: float, op: str, outcome: Outcome = Outcome.OK, **detail: object) -> Observation:
    return Observation(t_s, "drill", "rig", op, "node", outcome, detail)


@pytest.mark.parametrize(
    ("outcome", "stored", "failure", "doubt"),
    [
        (Outcome.INDETERMINATE, ["early"], "", ""),
        (Outcome.INDETERMINATE, ["early", "late"], "", ""),
        (Outcome.INDETERMINATE, [], "that the group lacks", ""),
        (Outcome.OK, ["early", "late"], "two primaries", ""),
        (Outcome.FAILED, ["early", "late"], "that the old primary refused", "no commit reached"),
        (Outcome.FAILED, ["early"], "", "no commit reached"),
    ],
)
def test_split_brain_check(outcome: Outcome, stored: Sequence[str], failure: str, doubt: str) -> None:
    history = [
        _seen(1.0, ops.DIRECT_WRITE, id="early", latency_s=0.1),
        _seen(8.0, ops.PRIMARY, phase=checks.DURING),
        _seen(14.0, ops.DIRECT_WRITE, outcome, id="late", latency_s=5.0),
        _seen(15.0, ops.FAULT, phase="heal"),
        _seen(20.0, ops.DIRECT_INVENTORY, whole=stored, broken=[]),
    ]
    findings = Findings(contention=QUIET)
    checks.check_no_split_brain(history, findings)
    for expected, found in ((failure, findings.failures), (doubt, findings.inconclusive)):
        assert [expected in line for line in found] == [True] * bool(expected), found


@pytest.mark.parametrize(("silence_ms", "fails"), [(6600.0, True), (21600.0, False)])
def test_default_timeout_must_lengthen_the_pause(silence_ms: float, *, fails: bool) -> None:
    findings = Findings(numbers={"silence_ms": silence_ms, "expel_timeout_ms": 5000.0})
    checks.check_default_pause((), findings)
    assert bool(findings.failures) is fails
