"""Pods on a user's cluster: behind a mesh's proxy, under strict admission, with Secrets that sim has not made."""

from __future__ import annotations

import base64
import subprocess
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from sim.cluster.api import Context, KubernetesApi
from sim.cluster.capabilities import Activity
from sim.cluster.pods.view import main_container, with_variables
from sim.cluster.probing import own_pods
from sim.cluster.probing.containers import run_in_pod
from sim.cluster.probing.relay import ready_pod
from sim.cluster.resources import DEPLOYMENTS, PODS
from sim.cluster.shared.cluster import Authorization, SharedCluster
from sim.cluster.shared.consent import Consent
from sim.cluster.shared.limits import RunLimits
from sim.documented.kubernetes.shared.stack import _Inspection
from sim.documented.servers.planning.pods import build_plan
from sim.errors import RigError
from sim.topology.load import load_topology
from sim.topology.plan.model import Plan
from tests.memory.images import fake_images
from tests.unit.samples.api_server_stub import ApiServer, Reply, Request, api_server

_NOTHING: Any = None


@pytest.fixture
def server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[ApiServer]:
    with api_server(tmp_path, monkeypatch) as stub:
        yield stub


@cache
def _plan() -> Plan:
    topology = load_topology()
    return build_plan(topology, "development", fake_images(topology), "192.0.2.0/24")


@pytest.mark.parametrize(
    "containers",
    [
        [{"name": "it"}, {"name": "exporter"}],
        [{"name": "istio-proxy"}, {"name": "it"}],
        [{"name": "logger"}, {"name": "it", "ports": [{"containerPort": 6379}]}],
        [{"name": "logger"}, {"name": "redis", "is": "it"}],
    ],
)
def test_the_servers_container_is_found_behind_a_sidecar(containers: list[Any]) -> None:
    found = main_container({"metadata": {}, "spec": {"containers": containers}}, _plan().server("redis"))
    assert "it" in found.values()


def test_a_command_with_variables_ends_although_its_input_stays_open() -> None:
    command, variables = with_variables(("sh", "-c", 'cat; printf "$A"'), {"A": "b"}, then_input=False)
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
        assert process.stdin
        assert process.stdout
        process.stdin.write(variables)
        assert (process.wait(30), process.stdout.read()) == (0, b"b")


@pytest.mark.parametrize(("given", "allotted", "user"), [(None, "", 65534), (None, "7000/10", 7000), (5, "7000/10", 5)])
def test_sims_pods_stay_out_of_meshes_and_run_as_an_admitted_user(
    server: ApiServer, given: int | None, allotted: str, user: int
) -> None:
    server.answer = lambda _: (200, {"metadata": {"annotations": {"openshift.io/sa.scc.uid-range": allotted}}})
    authorization = Authorization(
        Consent("staging", "", {"shop": "1"}, {}, {}, ()), (Activity.OBSERVE,), RunLimits(probe_user=given)
    )
    hold: Any = SimpleNamespace(create=lambda _, new: new)
    cluster, spec = SharedCluster(server.api(), authorization, hold, _NOTHING), own_pods.python_spec("python", "")
    for pod in (
        cluster.create(DEPLOYMENTS, own_pods.deployment("relay", "shop", spec))["spec"]["template"],
        cluster.create(PODS, {"metadata": own_pods.named("canary", "shop"), "spec": spec}),
    ):
        assert pod["metadata"]["labels"]["sidecar.istio.io/inject"] == "false"
        assert pod["metadata"]["annotations"]["linkerd.io/inject"] == "disabled"
        assert pod["spec"]["containers"][0]["securityContext"]["runAsUser"] == user


def test_a_pod_that_admission_rejects_is_reported_at_once(server: ApiServer) -> None:
    failure = {"type": "ReplicaFailure", "status": "True", "message": "runAsUser: must be in the ranges"}
    rejected = [{"status": {"conditions": [failure]}}]
    server.answer = lambda request: (200, {"metadata": {}, "items": rejected if "deploy" in request.path else []})
    cluster: Any = SimpleNamespace(api=server.api(), home="shop")
    with pytest.raises(RigError, match=r"(?s)must be in the ranges.*--probe-user"):
        ready_pod(cluster, "relay")


def test_a_rejected_ephemeral_container_is_tried_as_the_pods_own_user(server: ApiServer) -> None:
    server.answer = lambda request: (
        404
        if request.method == "GET"
        else 403
        if "65534," in str(request.body["spec"]).partition("runAsGroup")[0]
        else 200,
        {},
    )
    server.api()
    pod = {
        "metadata": {"namespace": "shop", "name": "web"},
        "spec": {"containers": [{"securityContext": {"runAsUser": 7000}}]},
    }
    with pytest.raises(RigError, match="the pod is gone"):
        run_in_pod(KubernetesApi(Context("staging", server.kubeconfig)), pod, "python", ())
    added = [each.body["spec"]["ephemeralContainers"][0] for each in server.requests if each.body]
    assert [each["securityContext"]["runAsUser"] for each in added] == [65534, 7000]


@pytest.mark.parametrize("status", [200, 403, 404])
def test_a_log_is_read_only_once_its_pods_secrets_are_known(server: ApiServer, status: int) -> None:
    redis = _plan().server("redis")
    container = {"name": "redis", "envFrom": [{"secretRef": {"name": "from-vault"}}]}
    metadata = {"name": "redis-1", "uid": "1", "namespace": redis.namespace, "labels": {"app": "redis"}}
    pod = {"metadata": metadata, "spec": {"containers": [container]}, "status": {}}
    values = {"DEBUG": "true", ".env": "DB_PASSWORD=opens-nothing-7\nDB_NAME=shop"}

    def answer(request: Request) -> Reply:
        if "secrets" in request.path:
            return status, {"data": {key: base64.b64encode(text.encode()).decode() for key, text in values.items()}}
        return 200, {"metadata": {}, "items": [pod]}

    server.answer = answer
    cluster: Any = SimpleNamespace(api=server.api(), namespaces=(redis.namespace,))
    view = _Inspection(cluster, _NOTHING, _plan())
    assert ("is not read" in view.logs("redis")) is (status != 200)
    assert any(each.path.endswith("/log") for each in server.requests) is (status == 200)
    assert set(view.secrets.values.values()) == ({values[".env"], "opens-nothing-7"} if status == 200 else set())
