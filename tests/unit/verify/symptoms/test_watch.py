"""What the watch makes of pods and events, and for how long the last look waits."""

from __future__ import annotations

import pytest

from sim.cluster.resources import EVENTS, JOBS, PODS
from sim.result import Step
from sim.support.contention import Contention, Period
from sim.support.log_excerpts import shortened, significant_lines
from sim.verify.checks.contention import doubt_of
from sim.verify.cluster.not_ready import cause_of
from sim.verify.events.symptoms import Symptom, SymptomKind
from sim.verify.observers.http.http_requests import Routes
from sim.verify.observers.last_look import take_last_look
from tests.unit.samples.verifications.verify_cluster_sample import Sample, pod_of
from tests.unit.samples.verifications.verify_live_sample import deployment, made

WEB = deployment("web", readinessProbe={"tcpSocket": {"port": 80}})


def _status(restarts: int = 0, *, ready: bool = True) -> dict:
    status = {
        "name": "main",
        "ready": ready,
        "restartCount": restarts,
        "containerID": str(restarts),
        "state": {"running": {}},
    }
    times = {"startedAt": "2026-01-01T00:00:00Z", "finishedAt": "2026-01-01T00:01:00Z"}
    if restarts:
        status["lastState"] = {"terminated": {"exitCode": 1, "containerID": str(restarts - 1), **times}}
    return {"containerStatuses": [status], "conditions": [{"type": "Ready", "status": str(ready)}]}


def _event(pod: str, reason: str, message: str) -> dict:
    involved = {"kind": "Pod", "name": pod, "uid": pod, "fieldPath": "spec.containers{main}"}
    event = made("Event", reason, type="Warning", reason=reason, message=message, involvedObject=involved)
    event["metadata"]["resourceVersion"] = "1"
    return event


def _task(phase: str, namespace: str = "shop", **owner: object) -> dict:
    metadata = {
        "name": "task-17",
        "uid": "task-17",
        "namespace": namespace,
        "ownerReferences": [owner] if owner else [],
    }
    return {"metadata": metadata, "spec": {"restartPolicy": "Never", "containers": []}, "status": {"phase": phase}}


def _watched(*changes, shared: bool = False, log: bytes = b"panic: nil map") -> tuple[list[Symptom], float]:
    """Returns the symptoms, and the duration of the last look. The pod has crashed once before the run."""
    sample = Sample(shared=shared, answer=lambda *_: log)
    platform = sample.run(WEB)
    sample.put(PODS, pod_of(WEB, 0, **_status(1)))
    platform.symptoms.start()
    sample.time.at_s = 100
    for resource, changed in changes:
        sample.put(resource, changed)
        platform.symptoms.look()
    sample.time.at_s = 101
    take_last_look(platform, platform.recorder, Routes(), Step.STARTS, given_up=())
    return Symptom.all_in(platform.recorder.history), sample.time.at_s - 101


def test_a_healthy_run_has_no_symptom_and_hardly_waits() -> None:
    assert _watched() == ([], 2)


@pytest.mark.parametrize(("log", "expected_s"), [(b"panic: nil map", 64), (b"error: connection refused", 19)])
def test_a_crash_is_given_the_time_to_recur_unless_it_lost_a_connection(log: bytes, expected_s: int) -> None:
    (crash,), waited_s = _watched((PODS, pod_of(WEB, 0, **_status(2))), log=log)
    assert (crash.kind, crash.t_s, crash.ran_s, crash.log, crash.has_started) == (
        SymptomKind.EXIT,
        100,
        60,
        log.decode(),
        True,
    )
    assert waited_s == expected_s


def test_a_kill_by_a_probe_is_no_crash() -> None:
    symptoms, _ = _watched(
        (EVENTS, _event("web-0", "Unhealthy", "Liveness probe failed: command timed out")),
        (EVENTS, _event("web-0", "Killing", "Container main failed liveness probe") | {"type": "Normal"}),
        (PODS, pod_of(WEB, 0, **_status(2))),
    )
    assert [(symptom.kind, symptom.timeout_s) for symptom in symptoms] == [
        (SymptomKind.PROBE_FAILURE, 1),
        (SymptomKind.PROBE_KILL, 3),
    ]


@pytest.mark.parametrize("recovers", [True, False])
def test_lost_readiness_lasts_unless_it_returns(*, recovers: bool) -> None:
    (unready,), _ = _watched(*((PODS, pod_of(WEB, 0, **_status(1, ready=ready))) for ready in (False, recovers)))
    assert (unready.kind, unready.lasts) == (SymptomKind.UNREADY, not recovers)


@pytest.mark.parametrize(
    ("pod", "shared", "subjects"),
    [
        (_task("Pending"), False, ["Pod shop/task-*"]),
        (_task("Running"), False, []),
        (_task("Pending", "other"), False, []),
        (_task("Pending"), True, []),
        (_task("Pending", kind="Pod", name="web-0"), True, ["Deployment shop/web"]),
    ],
)
def test_any_pod_in_the_namespace_counts_but_in_the_users_cluster_only_an_owned_one(pod, shared, subjects) -> None:
    symptoms, _ = _watched((PODS, pod), (EVENTS, _event("task-17", "FailedMount", "no key")), shared=shared)
    assert [symptom.target for symptom in symptoms] == subjects
    assert all(
        (symptom.message, symptom.created, symptom.lasts) == ("no key", "Pod shop/task-*", True) for symptom in symptoms
    )


@pytest.mark.parametrize(("condition", "kinds"), [("Complete", set()), ("Failed", {SymptomKind.FAILED})])
def test_a_failed_attempt_is_forgotten_once_its_job_completes(condition: str, kinds: set) -> None:
    job = {"metadata": {"name": "task", "namespace": "shop", "uid": "task"}, "status": {"failed": 1}}
    ended = job | {"status": {"conditions": [{"type": condition, "status": "True", "reason": "Any"}]}}
    symptoms, _ = _watched(
        (JOBS, job), (PODS, _task("Failed", kind="Job", name="task", controller=True)), (JOBS, ended)
    )
    assert {symptom.kind for symptom in symptoms} == kinds


@pytest.mark.parametrize(
    ("share", "status", "is_excused"),
    [(0.26, 503, False), (0.6, 503, False), (0.68, 503, True), (0.9, 503, True), (0.9, 400, False)],
)
def test_a_wait_makes_up_for_contention_and_only_what_it_cannot_is_excused(share, status, is_excused) -> None:
    sample = Sample()

    class Meter:
        def since(self, from_s: float) -> Contention:
            return Contention((Period(from_s, sample.time.at_s, share),))

    platform = sample.run(WEB)
    platform.meter = Meter()
    sample.put(PODS, pod_of(WEB, 0, **_status(ready=False)))
    sample.put(
        EVENTS, _event("web-0", "Unhealthy", f"Readiness probe failed: HTTP probe failed with statuscode: {status}")
    )
    (cause,) = platform.wait_for(platform.workloads, platform.view.is_complete, "starting").values()
    assert sample.time.at_s > 160
    assert bool(doubt_of(platform.describe_failure(platform.workloads[0], cause))) is is_excused


def test_the_exception_is_quoted_and_not_its_frames_or_the_access_log() -> None:
    exception = 'org.postgresql.util.PSQLException: relation "owners" does not exist'
    frames = ["\tat org.example.ErrorValve.invoke(ErrorValve.java:93)"] * 40
    assert significant_lines("\n".join([exception, *frames])) == [exception]
    log = "\n".join([exception, *frames, *["GET /error 200"] * 60])
    assert significant_lines(log, 2) == [exception, "GET /error 200"]
    assert shortened(log, 200).startswith(exception)
    assert len(shortened(log, 200)) <= 200


def test_pythons_source_lines_and_the_rest_of_a_cut_line_are_not_quoted() -> None:
    frames = ['  File "/app/main.py", line 3, in run', "    return connect(*args)", "           ^^^^^^^^^^^^^^"] * 9
    error = "ModuleNotFoundError: No module named 'psycopg'"
    assert significant_lines("\n".join(["starting", *frames, error, "  see above"])) == [
        "starting",
        error,
        "  see above",
    ]
    assert shortened("waiting for the database\nusage: serve", 20) == "usage: serve"
    assert shortened("waiting for the database", 8) == "database"


@pytest.mark.parametrize(("restarts", "is_definite"), [(3, True), (0, False)])
def test_a_command_that_never_executes_is_a_crash_loop_like_any_other(restarts: int, *, is_definite: bool) -> None:
    ended = {
        "exitCode": 128,
        "reason": "StartError",
        "startedAt": "1970-01-01T00:00:00Z",
        "finishedAt": "2026-01-01T00:00:00Z",
    }
    status = _status(restarts, ready=False)
    status["containerStatuses"][0]["state"] = {"terminated": ended}
    assert bool(cause_of({}, [pod_of(WEB, 0, **status)], []).seen_at_s) is is_definite


@pytest.mark.parametrize(
    ("exit_code", "failed_at", "reason"),
    [
        (137, "2026-01-01T00:00:50Z", "Unhealthy"),
        (137, "2025-12-31T23:00:00Z", "CrashLoopBackOff"),
        (1, "2026-01-01T00:00:50Z", "CrashLoopBackOff"),
    ],
)
def test_a_liveness_kill_is_no_crash_although_another_probe_has_failed_since(exit_code, failed_at, reason) -> None:
    status = _status(2, ready=False)
    status["containerStatuses"][0]["lastState"]["terminated"]["exitCode"] = exit_code
    latest = _event("web-0", "Unhealthy", "Readiness probe failed: timed out")
    earlier = _event("web-0", "Unhealthy", "Liveness probe failed: timed out") | {"lastTimestamp": failed_at}
    assert cause_of({}, [pod_of(WEB, 0, **status)], [latest, earlier]).reason == reason


@pytest.mark.parametrize(("later_s", "kind"), [(10, SymptomKind.PROBE_KILL), (100, SymptomKind.EXIT)])
def test_a_clean_exit_long_after_a_failed_probe_is_no_kill(later_s: int, kind: SymptomKind) -> None:
    sample = Sample(shared=False)
    watch = sample.run(WEB).symptoms
    watch.start()
    sample.put(EVENTS, _event("web-0", "Unhealthy", "Liveness probe failed: statuscode: 503"))
    sample.time.at_s += later_s
    status = _status(1)
    status["containerStatuses"][0]["lastState"]["terminated"]["exitCode"] = 0
    sample.put(PODS, pod_of(WEB, 0, **status))
    watch.look()
    assert watch.sightings[-1].kind is kind
