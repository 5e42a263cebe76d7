"""A patch has only what was proved over the old version, or what cannot break a deployment that works today."""

from __future__ import annotations

import pytest

from sim.result import Severity, Step, measured
from sim.verdict import Fidelity
from sim.verify.checks.predicted.upgrade import LOSES_DATA, REJECTED, STALLS
from sim.verify.checks.rules import rules_by_name
from sim.verify.checks.starts.service_ports import DEAD_PORT, port_aspect
from sim.verify.checks.survives.upgrade.judge import NOT_TRIED
from sim.verify.checks.survives.upgrade.services import BREAKS_REQUESTS, DOWNTIME
from sim.verify.steps import table as steps
from tests.unit.samples.fixing import (
    DATABASE,
    LATEST,
    applied,
    drill_with,
    on_pvc,
    run_fix,
    states_of,
    uneventful_upgrade,
    write,
)
from tests.unit.samples.repositories import deployment, made, service

_LIMIT = {"limits": {"memory": "1Gi"}}
_QUEUE = on_pvc("queue", "redis:7", "/data", args=["--appendonly", "yes"], resources=_LIMIT)
_ONLY_METRICS = deployment("web", ports=[{"name": "metrics", "containerPort": 9090}])
_MANAGEMENT_PROBE = deployment("web", livenessProbe={"httpGet": {"path": "/actuator/health/liveness", "port": 8081}})


def _fix_for(report, rule):
    (fix,) = (fix for fix in report.fixes if any(key[0] == rule for key in fix.keys))
    return fix


@pytest.mark.parametrize("only", ["1", "1,5"])
@pytest.mark.parametrize(
    "manifests",
    [_ONLY_METRICS + service("web", target=9000), deployment("web") + service("web", target=81), _MANAGEMENT_PROBE],
)
def test_a_port_number_that_may_work_is_never_changed(monkeypatch, manifests, only):
    drill_with(monkeypatch)
    write({"k8s/web.yaml": manifests})
    assert states_of(run_fix(only=only)) == {("port-undeclared", "advice")}


@pytest.mark.parametrize(
    ("workload", "fidelity", "state"),
    [
        (deployment("web"), Fidelity.DOCUMENTED, "proved"),
        (deployment("web"), Fidelity.STAND_IN, "advice"),
        (_ONLY_METRICS, Fidelity.DOCUMENTED, "advice"),
    ],
    ids=["real", "stand-in", "only a metrics port"],
)
def test_a_port_number_is_changed_once_the_application_was_seen_not_to_listen(monkeypatch, workload, fidelity, state):
    def starts(context):
        is_declared = context.inventory.services[0].ports[0].target != 3000
        judged = DEAD_PORT.passed if is_declared else DEAD_PORT.failed
        return [judged("Service web", "Port 80.", aspect=port_aspect(80), fidelity=fidelity)]

    monkeypatch.setattr(steps, "STEPS", {**steps.STEPS, Step.STARTS: starts})
    drill_with(monkeypatch)
    write({"k8s/web.yaml": workload + service("web", target=3000)})
    assert _fix_for(run_fix(only="3,5"), "service-port-dead").state == state


@pytest.mark.parametrize(
    ("rule", "manifests"),
    [
        ("data-not-persistent", DATABASE),
        ("cache-outgrows-limit", _QUEUE),
        ("probe-port-unknown", deployment("web", livenessProbe={"tcpSocket": {"port": "htp"}})),
        ("liveness-before-start", deployment("db", None, "mysql:8.0", 1, livenessProbe={"tcpSocket": {"port": 80}})),
    ],
    ids=["a new PVC", "a bound below today's size", "a probe that never ran", "a restart without a PVC"],
)
def test_a_change_that_could_break_something_needs_the_live_steps(monkeypatch, rule, manifests):
    write({"k8s/all.yaml": manifests})
    advice = _fix_for(run_fix(), rule)
    assert (advice.state, "has not been proved" in advice.why) == ("advice", True)
    assert not (LATEST / "fixes.patch").exists()

    drill_with(monkeypatch)
    assert _fix_for(run_fix(only="1,5"), rule).state == "proved"


def test_the_same_probe_for_a_server_on_a_pvc_needs_no_proof():
    database = on_pvc("db", "mysql:8.0", "/var/lib/mysql", livenessProbe={"tcpSocket": {"port": 80}})
    assert "startupProbe" in applied({"k8s/db.yaml": database})


def _upgrade_with(*results):
    """An upgrade in which these results replace those of the same rule and subject, once the patch is applied."""

    def upgrade(context):
        replaced = {result.key[:2] for result in results}
        return [*results, *(result for result in uneventful_upgrade(context) if result.key[:2] not in replaced)]

    return upgrade


def _error(rule, subject, message="It went wrong."):
    return measured(rule).failed(subject, message, severity=Severity.ERROR)


@pytest.mark.parametrize(
    ("result", "state"),
    [
        (_error(LOSES_DATA, "Deployment queue"), "withdrawn"),
        (_error(STALLS, "Deployment queue"), "withdrawn"),
        (_error(REJECTED, "Deployment queue"), "withdrawn"),
        (measured(LOSES_DATA).unknown("Deployment queue", "Not read."), "advice"),
        (measured(STALLS).passed("Deployment queue", "Ready.", fidelity=Fidelity.STAND_IN), "advice"),
        (NOT_TRIED.unknown("", "It needs sim's own cluster."), "advice"),
        (measured(LOSES_DATA).passed("Deployment queue", "All 20 keys are there."), "proved"),
    ],
    ids=["lost", "stalls", "rejected", "unread", "stand-in", "not tried", "healthy"],
)
def test_the_upgrade_decides(monkeypatch, result, state):
    drill_with(monkeypatch, upgrade=_upgrade_with(result))
    write({"k8s/queue.yaml": _QUEUE})
    assert _fix_for(run_fix(only="1,5"), "cache-outgrows-limit").state == state


def test_an_upgrade_without_results_proves_nothing(monkeypatch):
    drill_with(monkeypatch, upgrade=lambda _context: [])
    write({"k8s/queue.yaml": _QUEUE, "k8s/web.yaml": deployment("web") + service("web", target="htp")})
    assert states_of(run_fix(only="1,5")) == {
        ("cache-outgrows-limit", "advice"),
        ("service-port-unknown", "not drilled"),
    }


def test_a_loss_that_the_cost_declares_is_shown_with_what_follows_from_it(monkeypatch):
    lost = _error(LOSES_DATA, "Deployment db", "15 of 15 rows are missing.")
    failing = BREAKS_REQUESTS.failed("Deployment web", "GET / fails.")
    drill_with(monkeypatch, upgrade=_upgrade_with(lost, failing, _error(REJECTED, "Deployment db")))
    client = deployment("web", env=[{"name": "DB_HOST", "value": "db"}])
    write({"k8s/all.yaml": DATABASE + service("db", target=3306) + client})
    fix = _fix_for(run_fix(only="1,5"), "data-not-persistent")
    assert (fix.state, fix.upgrade) == ("proved", "15 of 15 rows are missing.")
    assert "dump its data" in fix.cost
    assert "Until the data is restored, Deployment web is affected: GET / fails." in fix.cost


def test_measured_downtime_is_added_to_the_cost(monkeypatch):
    drill_with(monkeypatch, upgrade=_upgrade_with(DOWNTIME.failed("Service web", "It had no endpoint for 3 s.")))
    write({"k8s/web.yaml": deployment("web") + service("web", target="htp")})
    fix = _fix_for(run_fix(only="1,5"), "service-port-unknown")
    assert (fix.state, fix.cost) == ("proved", "Measured on Service web: It had no endpoint for 3 s.")


@pytest.mark.parametrize(
    ("strategy", "is_named"), [("", True), ("  strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}\n", False)]
)
def test_recreate_names_the_patch_that_server_side_apply_needs(strategy, is_named):
    pvc = made("v1", "PersistentVolumeClaim", "web", spec={"accessModes": ["ReadWriteOnce"]})
    write({"k8s/web.yaml": pvc + on_pvc("web", "example.org/web:1", "/files") + strategy})
    fix = _fix_for(run_fix(), "single-writer-volume")
    command = """kubectl patch deployment web -p '{"spec":{"strategy":{"type":"Recreate","rollingUpdate":null}}}'"""
    assert (fix.is_in_patch, command in fix.cost) == (True, is_named)


@pytest.mark.parametrize(
    ("database", "state"), [(DATABASE, "advice"), (on_pvc("db", "mysql:8.0", "/var/lib/mysql"), "not drilled")]
)
def test_a_pdb_that_alone_keeps_a_servers_data_stays(database, state):
    pdb = made(
        "policy/v1", "PodDisruptionBudget", "db", spec={"selector": {"matchLabels": {"app": "db"}}, "minAvailable": 1}
    )
    write({"k8s/db.yaml": database + pdb})
    assert _fix_for(run_fix(), "drain-blocked").state == state


@pytest.mark.parametrize(("rule", "is_patched"), [({"maxUnavailable": 0}, False), ({"minAvailable": 2}, True)])
def test_a_pdb_that_blocks_on_purpose_stays(rule, is_patched):
    pdb = made("policy/v1", "PodDisruptionBudget", "web", spec={"selector": {"matchLabels": {"app": "web"}}, **rule})
    write({"k8s/web.yaml": deployment("web") + pdb})
    assert _fix_for(run_fix(), "drain-blocked").is_in_patch is is_patched


def test_a_label_that_may_be_set_at_run_time_stays_in_a_selector():
    primary = made("v1", "Service", "db", spec={"selector": {"app": "db", "role": "master"}, "ports": [{"port": 80}]})
    write({"k8s/db.yaml": deployment("db") + primary})
    assert _fix_for(run_fix(), "service-without-pods").state == "advice"


@pytest.mark.parametrize(("starts_with_fix", "state"), [(False, "advice"), (True, "proved")])
def test_a_server_that_did_not_start_must_start_with_its_fix(monkeypatch, starts_with_fix, state):
    def starts(context):
        is_up = starts_with_fix and "maxmemory" in context.inventory.servers[0].container.command_line
        rule = rules_by_name()["does-not-start"]
        return [(rule.passed if is_up else rule.failed)("Deployment queue", "Its pod.")]

    monkeypatch.setattr(steps, "STEPS", {**steps.STEPS, Step.STARTS: starts})
    drill_with(monkeypatch, upgrade=lambda _context: [measured(REJECTED).passed("", "Accepted.")])
    write({"k8s/queue.yaml": _QUEUE})
    assert _fix_for(run_fix(only="1,3,5"), "cache-outgrows-limit").state == state
