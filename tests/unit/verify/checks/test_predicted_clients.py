"""What step 1 predicts of shutdowns, probes and the order of a start; each with healthy twins."""

from __future__ import annotations

from typing import Any

import pytest

from sim.manifests.discover.connections.dependencies import dependencies
from sim.verify.checks.predicted.liveness import predict_cascades
from sim.verify.checks.predicted.readiness import predict_early_traffic
from sim.verify.checks.predicted.sigterm import predict_sigterm
from sim.verify.checks.predicted.start_order import predict_deadlocks, predict_jobs_giving_up
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, env, inventory_of, known, service

STORE = (deployment("store", "redis:7"), service("store", 6379))


@pytest.mark.parametrize(
    ("script", "is_found"),
    [
        ("echo starting\nserve --port 80\necho stopped", True),
        ("serve | tee /var/log/serve.log", True),
        ("serve & wait", True),
        ("while true; do serve; done", True),
        ("echo starting\nexec serve", False),
        ("serve", False),
        ("migrate && serve", False),
        ("serve --match 'a|b'  # not; echo", False),
        ("until ping db; do sleep 1; done; serve", False),
        ("trap 'kill $!' TERM; serve & wait", False),
    ],
)
def test_a_shell_that_certainly_stays_pid_1_ignores_sigterm(script: str, is_found: bool) -> None:
    web = deployment("web", command=["/bin/sh", "-ec", script], ports=[{"containerPort": 80}])
    assert bool(list(predict_sigterm(inventory_of(web)))) is is_found


@pytest.mark.parametrize(
    ("probe", "is_found"),
    [
        ({"exec": {"command": ["sh", "-c", "redis-cli -h $REDIS_HOST ping"]}}, True),
        ({"exec": {"command": ["nc", "-z", "store", "6379"]}}, True),
        ({"tcpSocket": {"host": "store", "port": 6379}}, True),
        ({"httpGet": {"path": "/actuator/health", "port": 80}}, True),
        ({"httpGet": {"path": "/actuator/health/liveness", "port": 80}}, False),
        ({"exec": {"command": ["test", "-d", "/var/store"]}}, False),
    ],
)
def test_a_liveness_probe_that_asks_a_server_cascades(probe: Object, is_found: bool) -> None:
    web = deployment("web", env=env(REDIS_HOST="store"), livenessProbe=probe)
    assert bool(list(predict_cascades(inventory_of(web, *STORE)))) is is_found


@pytest.mark.parametrize(("more", "is_found"), [({}, True), ({"readinessProbe": {"tcpSocket": {"port": 80}}}, False)])
def test_a_slow_starter_needs_a_readiness_probe(more: Object, is_found: bool) -> None:
    web = deployment("web", replicas=2, livenessProbe={"initialDelaySeconds": 60}, **more)
    assert bool(list(predict_early_traffic(inventory_of(web, service("web", 80))))) is is_found


@pytest.mark.parametrize(
    ("script", "limit", "annotations", "is_found"),
    [
        ("migrate", 0, {}, True),
        ("migrate", None, {}, False),
        ("until migrate; do sleep 2; done", 0, {}, False),
        ("migrate", 0, {"argocd.argoproj.io/sync-wave": "1"}, False),
    ],
)
def test_a_job_without_retries_or_a_wait_gives_up(script: str, limit: Any, annotations: Object, is_found: bool) -> None:
    job = deployment("migrate", command=["sh", "-c", script], env=env(REDIS_HOST="store"))
    job |= {"kind": "Job", "apiVersion": "batch/v1"}
    job["spec"]["backoffLimit"], job["metadata"]["annotations"] = limit, annotations
    assert bool(list(predict_jobs_giving_up(inventory_of(job, *STORE)))) is is_found


@pytest.mark.parametrize(("wait", "found"), [("nc -z web 80", 2), ("nc -z store 6379", 0), ("nslookup web", 0)])
def test_init_containers_that_wait_for_each_other_deadlock(wait: str, found: int) -> None:
    def waiting(name: str, command: str) -> Object:
        init = {"name": "wait", "image": "busybox", "command": ["sh", "-c", f"until {command}; do sleep 1; done"]}
        return deployment(name, pod={"initContainers": [init]})

    both = (waiting("web", "wget http://api/"), waiting("api", wait), service("web", 80), service("api", 80))
    assert len(list(predict_deadlocks(inventory_of(*both, *STORE)))) == found


@pytest.mark.parametrize(
    ("word", "is_named"),
    [("--cache=redis://store/0", True), ("store.shop.svc:6379", True), ("--host=store", True), ("the store", False)],
)
def test_a_service_is_named_only_where_its_name_stands_as_a_host(word: str, is_named: bool) -> None:
    web = deployment("web", args=[word])
    assert dependencies(inventory_of(web, *STORE))[known(web)] == ({known(STORE[0])} if is_named else set())
