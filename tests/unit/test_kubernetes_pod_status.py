"""From the states of a pod's containers to what starts or stops next, and to the pod's status."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from sim.backends.kubernetes.node.pod_status import pod_status
from sim.backends.kubernetes.node.progress import Progress
from sim.backends.kubernetes.node.runs import Run, inspected_run, reported_run, run_labels
from sim.backends.kubernetes.resources import Object
from tests.unit.kubernetes_node_sample import PAUSE, container, pod, run

_INIT = [container("proxy", restartPolicy="Always"), container("migrate")]
_APP = frozenset({"app"})


def _names(containers: list[Object]) -> list[str]:
    return [one["name"] for one in containers]


def _conditions(status: Object) -> dict[str, Object]:
    return {condition["type"]: condition for condition in status["conditions"]}


def _inspected(labels: dict[str, str], **state: object) -> Run | None:
    times = {"StartedAt": "2026-01-01T00:00:01.123456789Z", "FinishedAt": "2026-01-01T00:00:02Z"}
    found = {
        "Id": "def",
        "Created": "2026-01-01T00:00:00Z",
        "Image": "sha256:1",
        "Config": {"Labels": labels},
        "HostConfig": {"NetworkMode": f"container:{PAUSE}"},
        "State": {"Status": "exited", "Running": False, "ExitCode": 1, "OOMKilled": False, "Error": ""} | times | state,
    }
    return inspected_run(json.loads(json.dumps(found)))


@pytest.mark.parametrize(
    ("runs", "started", "expected"),
    [
        ({}, (), ["proxy"]),
        ({"proxy": run()}, (), []),
        ({"proxy": run()}, ("proxy",), ["migrate"]),
        ({"proxy": run(), "migrate": run()}, ("proxy",), []),
        ({"proxy": run(), "migrate": run(1)}, ("proxy",), ["migrate"]),
        ({"proxy": run(), "migrate": run(0)}, ("proxy",), ["app"]),
        ({"proxy": run(0), "migrate": run(0), "app": run()}, (), ["proxy"]),
        ({"proxy": run(), "migrate": run(0), "app": run(0)}, ("proxy",), ["app"]),
        ({"proxy": run(), "migrate": run(0, pause_id="old"), "app": run(137, pause_id="old")}, ("proxy",), ["migrate"]),
    ],
)
def test_containers_start_in_order(runs: dict[str, Run], started: tuple[str, ...], expected: list[str]) -> None:
    assert _names(Progress(pod(initContainers=_INIT), runs, PAUSE, frozenset(started)).to_start()) == expected


@pytest.mark.parametrize(
    ("policy", "runs", "outcome"),
    [
        ("Always", {"migrate": run(0), "app": run(0)}, None),
        ("OnFailure", {"migrate": run(0), "app": run(1)}, None),
        ("OnFailure", {"migrate": run(0), "app": run(0), "proxy": run()}, "Succeeded"),
        ("Never", {"migrate": run(0), "app": run(1)}, "Failed"),
        ("Never", {"migrate": run(1)}, "Failed"),
        ("Never", {"proxy": run(1)}, None),
    ],
)
def test_outcome_follows_the_restart_policy(policy: str, runs: dict[str, Run], outcome: str | None) -> None:
    assert Progress(pod(initContainers=_INIT, restartPolicy=policy), runs, PAUSE).outcome() == outcome


def test_sidecars_stop_last_and_in_reverse() -> None:
    one = pod(container("a"), container("b"), initContainers=[container(name, restartPolicy="Always") for name in "xy"])
    stops = [_names(Progress(one, dict.fromkeys(left, run()), PAUSE).to_stop()) for left in ("abxy", "xy", "x")]
    assert stops == [["a", "b"], ["y"], ["x"]]


def test_back_off_doubles_through_the_labels_and_is_forgiven_after_ten_minutes() -> None:
    last, delays_s = None, []
    for _ in range(8):
        last = _inspected(run_labels(container(), "local/shop:1", last, crashed=True))
        assert last is not None
        delays_s.append(last.delay_s)
    assert delays_s == [0, 10, 20, 40, 80, 160, 300, 300]
    assert last is not None
    assert (last.restarts, (last.last_state or {})["terminated"]["exitCode"]) == (7, 1)
    assert run(1, lasted_s=600, back_off_s=300).delay_s == 0


@pytest.mark.parametrize(
    ("state", "ended"),
    [
        ({"ExitCode": 137, "OOMKilled": True}, (137, "OOMKilled")),
        ({"ExitCode": 0, "OOMKilled": True}, (0, "Completed")),
        ({"Status": "created", "Error": "no such file", "StartedAt": "0001-01-01T00:00:00Z"}, (128, "StartError")),
    ],
)
def test_reason_of_an_exit(state: Object, ended: tuple[int, str]) -> None:
    found = _inspected(run_labels(container(), "shop:1", None, crashed=False), **state)
    assert found is not None
    assert found.exit is not None
    assert (found.exit.code, found.exit.reason) == ended


def test_container_that_left_the_engine_keeps_its_reported_end() -> None:
    def remembered(last: Run) -> tuple[int, int]:
        status = pod_status(Progress(pod(), {"app": last}, PAUSE), {}, "", 0)["containerStatuses"][0]
        found = reported_run(container(), status, 2000)
        assert found is not None
        assert found.exit is not None
        return found.exit.code, found.restarts

    assert (remembered(run(0, restarts=2)), remembered(run())) == ((0, 2), (137, 0))


def test_pod_is_pending_until_each_container_has_run() -> None:
    status = pod_status(Progress(pod(initContainers=_INIT), {"proxy": run()}, PAUSE), {}, "10.200.0.10", 0)
    assert (status["phase"], status["podIP"]) == ("Pending", "10.200.0.10")
    assert status["containerStatuses"][0]["state"] == {"waiting": {"reason": "PodInitializing"}}
    assert _conditions(status)["Initialized"]["message"] == "containers with incomplete status: [proxy migrate]"


def test_back_off_shows_the_last_exit_and_the_image_that_really_ran() -> None:
    status = pod_status(Progress(pod(), {"app": run(3, restarts=2)}, PAUSE), {"app": ("CrashLoopBackOff", "")}, "", 0)
    (app,) = status["containerStatuses"]
    assert (status["phase"], app["restartCount"], app["image"]) == ("Running", 2, "local/shop:1")
    assert (app["state"]["waiting"]["reason"], app["lastState"]["terminated"]["exitCode"]) == ("CrashLoopBackOff", 3)
    assert _conditions(status)["Ready"]["status"] == "False"


def test_readiness_gate_holds_the_pod_back_and_other_conditions_are_kept() -> None:
    progress = Progress(pod(readinessGates=[{"conditionType": "balancer"}]), {"app": run()}, PAUSE, _APP, _APP)
    first = pod_status(progress, {}, "", 0)
    assert _conditions(first)["Ready"]["reason"] == "ReadinessGatesNotReady"
    gate = {"type": "balancer", "status": "True"}
    opened = replace(progress, pod=progress.pod | {"status": first | {"conditions": [*first["conditions"], gate]}})
    after = _conditions(pod_status(opened, {}, "", 60))
    assert (after["Ready"]["status"], after["balancer"]) == ("True", gate)
    assert after["Ready"]["lastTransitionTime"] == "1970-01-01T00:01:00Z"
    assert after["ContainersReady"]["lastTransitionTime"] == "1970-01-01T00:00:00Z"
