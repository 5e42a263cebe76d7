"""Step 3 of ``sim verify``: what is applied, why a pod is not ready, and whose fault that is."""

from __future__ import annotations

import math
from typing import Any

import click
import pytest

from sim.clock import SystemClock
from sim.cluster.drilled import STAND_IN, Provided
from sim.history import History, Outcome
from sim.support.redaction import GATE
from sim.verdict import Fidelity, Status
from sim.verify.checks.starts.judge import judge_starts
from sim.verify.cluster.not_ready import cause_of
from sim.verify.cluster.recorder import Recorder
from sim.verify.deployment.adaptations import Supply, adapt
from sim.verify.events import operations as ops
from sim.verify.events.start import NotOperated
from sim.verify.report.formats.causes_text import CausesText
from tests.unit.samples.verifications.verify_live_sample import (
    Object,
    deployment,
    env,
    inventory_of,
    known,
    made,
    outcomes,
    seen,
    service,
)
from tests.unit.verify.checks.starts_helpers import start

WEB = deployment("web", ports=[{"containerPort": 8000}])


def test_no_history_is_unknown() -> None:
    assert [each.status for each in judge_starts((), inventory_of(WEB))] == [Status.UNKNOWN]


def test_a_ready_stand_in_proves_nothing_of_the_program() -> None:
    real, stand_in = judge_starts([start(WEB), start(WEB, stand_ins=["main"])], inventory_of(WEB))
    assert (real.status, stand_in.status, bool(stand_in.not_checked)) == (Status.PASS, Status.UNKNOWN, True)


def test_a_stand_in_beside_the_real_program_is_named() -> None:
    (result,) = judge_starts([start(WEB, stand_ins=["metrics"], own_program=True)], inventory_of(WEB))
    assert (result.status, "a stand-in ran for metrics" in result.message) == (Status.UNKNOWN, True)


@pytest.mark.parametrize(
    ("log", "skipped_jobs", "status"),
    [
        ('relation "orders" does not exist', ["migrate"], Status.UNKNOWN),
        ('relation "orders" does not exist', [], Status.FAIL),
        ("TypeError: x is undefined", ["migrate"], Status.FAIL),
    ],
)
def test_a_missing_table_is_excused_if_a_stand_in_ran_for_a_job(log: str, skipped_jobs: list, status: Status) -> None:
    (result,) = judge_starts([start(WEB, ok=False, log=log, skipped_jobs=skipped_jobs)], inventory_of(WEB))
    assert result.status is status


def test_a_server_that_came_up_after_a_crash_is_named_with_its_log() -> None:
    database = deployment("db", "mysql:8.0")
    crashed = start(database, restarts=1, exit_code=1, log="init.sh\nERROR 1410 (42000) at line 4")
    _, warning = judge_starts([crashed], inventory_of(database))
    assert (warning.rule.name, warning.status) == ("server-crashed-at-start", Status.FAIL)
    assert "log: ERROR 1410 (42000) at line 4" in warning.evidence


def test_the_terminal_quotes_the_end_of_a_crash_log() -> None:
    (result,) = judge_starts([start(WEB, ok=False, log="loading\nloaded\nFATAL: no file\nbye")], inventory_of(WEB))
    text = CausesText(80, everything=False)
    text.chief_evidence(result)
    assert [line.strip(" |") for line in click.unstyle(str(text)).splitlines()] == [
        "exit code 1",
        "log: FATAL: no file",
        "log: bye",
    ]


def test_a_failure_has_its_log_and_the_field_to_change() -> None:
    (result,) = judge_starts([start(WEB, ok=False, reason="OOMKilled", outside_share=0.9)], inventory_of(WEB))
    assert result.status is Status.FAIL
    assert result.place.file.endswith("containers/0/resources/limits/memory")
    assert "log: no" in result.evidence


@pytest.mark.parametrize(
    ("workload", "detail", "doubt"),
    [
        (WEB, {"reason": "Unhealthy", "outside_share": 0.9}, "other processes took 90%"),
        (deployment("web", env=env(DB_HOST="db.example.com")), {"log": "no db.example.com"}, "outside the cluster"),
        (deployment("web", env=env(DB_HOST="db")), {}, "points to a stand-in"),
        (WEB, {"log": "connect to db:5432: bad greeting"}, "its log mentions db"),
        (deployment("web", securityContext={"privileged": True}), {}, "without the privileges"),
        (deployment("web", "mysql:5.7"), {"versions": {"main": "8.0.36"}}, "version 8.0.36, not 5.7"),
        (WEB, {"reason": "CreateContainerConfigError", "message": 'secret "sealed" not found'}, "operator"),
    ],
)
def test_a_failure_that_this_cluster_may_have_caused_is_unknown(workload: Object, detail: Object, doubt: str) -> None:
    database, sealed = deployment("db"), made("SealedSecret", "sealed", "bitnami.com/v1alpha1")
    history = [start(workload, ok=False, **detail), start(database, stand_ins=["main"])]
    result, _ = judge_starts(history, inventory_of(workload, database, service("db", 5432), sealed))
    assert (result.status, doubt in result.message) == (Status.UNKNOWN, True)


@pytest.mark.parametrize(("stand_in", "severity"), [(False, "error"), (True, "warning")])
def test_a_dead_port_is_certain_only_with_the_real_program(stand_in: bool, severity: str) -> None:
    leading = service("web", 80, 8001)
    history = [start(WEB), seen(ops.SERVICE_PORT, leading, ok=False, port=80, message="refused", stand_in=stand_in)]
    assert outcomes(judge_starts(history, inventory_of(WEB, leading)), "service-port-dead") == [(severity, "web")]


def test_a_kind_without_operator_is_no_failure_but_a_removed_version_is() -> None:
    custom, old = made("Gateway", "edge", "networking.istio.io/v1"), made("Ingress", "old", "extensions/v1beta1")
    history = [
        seen(ops.APPLY, each, ok=False, message="no matches", no_operator=each is custom) for each in (custom, old)
    ]
    found = outcomes(judge_starts(history, inventory_of(custom, old)), "not-applied")
    assert found == [("UNKNOWN", "edge"), ("error", "old")]


def test_every_change_to_the_objects_is_named() -> None:
    web, cache = deployment("web", replicas=9, pod={"nodeSelector": {"pool": "a"}}), deployment("cache", "redis:7")
    scaled = {"scaleTargetRef": {"kind": "Deployment", "name": "web"}, "minReplicas": 2, "maxReplicas": 4}
    scaler = made("HorizontalPodAutoscaler", "web", "autoscaling/v2", spec=scaled)
    claim = made("PersistentVolumeClaim", "data", spec={"storageClassName": "gp3"})
    inventory = inventory_of(web, cache, scaler, claim, service("web", 80, 8000))

    adapted = adapt(inventory, Supply({"redis:7": Provided(Fidelity.SAME_SOFTWARE, "redis", "8.0.2")}))

    spec = adapted.objects[known(web)]["spec"]
    container = {"name": "main", "image": STAND_IN, "ports": [{"containerPort": 8000}]}
    assert (spec["replicas"], spec["template"]["spec"]) == (2, {"containers": [container], "nodeSelector": {}})
    assert (adapted.objects[known(claim)]["spec"], adapted.objects[known(cache)]) == ({}, cache)
    assert known(scaler) not in adapted.objects
    assert [each.wanted for each in adapted.replacements] == ["shop/app:1", "redis:7"]
    assert [each.split()[0] for each in adapted.notes()] == [
        "HorizontalPodAutoscaler",
        "storageClassName",
        "nodeSelector",
    ]
    assert web["spec"]["replicas"] == 9


def pod(state: Object, restarts: int = 0, **status: Any) -> Object:
    container = {"name": "main", "ready": False, "restartCount": restarts, "state": state}
    return {"metadata": {"name": "web-1", "uid": "u"}, "status": {"containerStatuses": [container], **status}}


def test_only_a_repeated_crash_ends_the_wait() -> None:
    ended = {"terminated": {"exitCode": 1, "startedAt": "2026-01-01T00:00:00Z"}}
    once, again = (cause_of({}, [pod(ended, restarts)], []) for restarts in (0, 2))
    assert (once.reason, once.seen_at_s, again.seen_at_s) == ("CrashLoopBackOff", 0.0, 1767225600.0)


@pytest.mark.parametrize(("restarts", "reason"), [(1, "NotReady"), (2, "CrashLoopBackOff")])
def test_a_container_that_runs_again_after_one_kill_is_in_no_crash_loop(restarts: int, reason: str) -> None:
    running = pod({"running": {}}, restarts)
    running["status"]["containerStatuses"][0]["lastState"] = {"terminated": {"exitCode": 137}}
    assert cause_of({}, [running], []).reason == reason


@pytest.mark.parametrize(
    ("message", "reason"), [("Multi-Attach error", "FailedAttachVolume"), ("secret not found", "FailedMount")]
)
def test_a_volume_in_use_on_another_node_is_no_missing_secret(message: str, reason: str) -> None:
    events = [{"involvedObject": {"uid": "u"}, "reason": "FailedMount", "message": message}]
    assert cause_of({}, [pod({"waiting": {}})], events).reason == reason


def test_a_volume_is_a_cause_only_while_the_pod_still_waits_and_no_other_ends() -> None:
    events = [{"involvedObject": {"uid": "u"}, "reason": "FailedAttachVolume", "message": "Multi-Attach"}]
    ending = {"metadata": {"name": "web-0", "uid": "v", "deletionTimestamp": "now"}, "status": {}}
    waiting, attached = pod({"waiting": {}}), pod({"waiting": {}}, podIP="10.0.0.9")
    times_s = [cause_of({}, pods, events).seen_at_s for pods in ([waiting], [attached], [waiting, ending])]
    assert times_s == [math.inf, 0.0, 0.0]


def test_a_secret_in_a_log_never_reaches_the_history() -> None:
    GATE.learn(["hunter22"])
    recorder = Recorder(History(), SystemClock(), 0.0)
    recorder.record(NotOperated(target="web", outcome=Outcome.FAILED, message="", log="password hunter22 refused"))
    assert [each.detail["log"] for each in recorder.history] == ["password [redacted] refused"]
