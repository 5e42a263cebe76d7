"""A real operator takes over from its stand-in and hands back, and the documented platform runs on the real ones."""

from __future__ import annotations

import json
import re
import secrets
from collections.abc import Iterator
from pathlib import Path

import pytest
import requests

from sim.clock import SystemClock
from sim.cluster.lifecycle import ClusterSpec, start_cluster
from sim.cluster.operators.kinds import DEFINITIONS, INGRESS_ROUTES
from sim.cluster.operators.real.installing import install, installed_operators
from sim.cluster.operators.real.preparing import prepare
from sim.cluster.operators.real.table import REAL_OPERATORS
from sim.cluster.ports.local_ports import local_port
from sim.cluster.protocol import OPERATOR_PARTS
from sim.cluster.resources import DEPLOYMENTS, SECRETS, SERVICES, Object, name_of
from sim.cluster.running import RunningCluster
from sim.documented.kubernetes.under_test import ClusterAccess
from sim.engine.connection import connect
from sim.errors import NotReady
from sim.support.waiting import poll
from sim.topology.load import read_topology_file
from tests.docker.kubernetes.transcript import pasted
from tests.docker.shared_cluster import skip_without_cluster

_DEADLINE_S = 90
_WEB = """
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec: {containers: [{name: web, image: sim/stand-in, ports: [{containerPort: 8000}]}]}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 8000}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec:
  ingressClassName: traefik
  rules:
    - host: ingress.test
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 8000}}}}]}
"""


def _route(name: str, field: str = "entryPoints") -> str:
    rule = {"match": f"Host(`{name}.test`)", "services": [{"name": "web", "port": 8000}]}
    spec = {field: ["web"], "routes": [rule]}
    return json.dumps(
        {"apiVersion": INGRESS_ROUTES.api_version, "kind": "IngressRoute", "metadata": {"name": name}, "spec": spec}
    )


def _apply(running: RunningCluster, text: str, *options: str) -> str:
    """Returns the rejection."""
    return running.kubectl("apply", "--server-side", *options, "-f", "-", stdin=text).stderr


def _answers(running: RunningCluster, name: str, wanted: int = 200) -> bool:
    def answers() -> bool:
        service = running.api.get(SERVICES, "traefik", "traefik")
        port, host = service and local_port(service, 80), {"Host": f"{name}.test"}
        return bool(port) and requests.get(f"http://127.0.0.1:{port}", headers=host, timeout=5).status_code == wanted

    return poll(answers, SystemClock(), deadline_s=_DEADLINE_S, retry=requests.RequestException, poll_s=0.5)


def _definitions(running: RunningCluster) -> Object:
    found = (each for each in running.api.items(DEFINITIONS) if each["spec"]["group"] == "traefik.io")
    return {name_of(each): (each["metadata"].get("annotations"), each["spec"]) for each in found}


@pytest.fixture(scope="class")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningCluster]:
    """One node, on which the stand-in serves a route."""
    skip_without_cluster()
    spec = ClusterSpec(f"operators-{secrets.token_hex(3)}", read_topology_file(None).text, nodes=1, metrics=False)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
        with start_cluster(connect(), spec, print) as running:
            assert not _apply(running, f"{_WEB}---\n{_route('first')}")
            assert _answers(running, "first")
            yield running


class TestHandover:
    def test_traefik_takes_the_routes_over_and_gives_them_back(self, running: RunningCluster) -> None:
        api, before, misspelt = running.api, _definitions(running), _route("misspelt", "entrypoints")
        access = ClusterAccess(running, read_topology_file(None))
        for turn in range(2):
            assert not _apply(running, misspelt, "--dry-run=server")
            assert _answers(running, "ingress", 404)
            with access.real_controller("traefik") as is_real:
                with access.real_controller("traefik"):
                    assert is_real
                assert installed_operators(api) == {"traefik": True}
                assert _answers(running, "ingress")
                assert _answers(running, "first")
                assert "entrypoints" in _apply(running, misspelt, "--dry-run=server")
                left = [api.items(each, "traefik") for each in (DEPLOYMENTS, SERVICES, SECRETS)]
                assert not re.search(
                    "stand-in|traefik-routes", str([left, api.items(INGRESS_ROUTES), _definitions(running)])
                )
            assert (_definitions(running), installed_operators(api)) == (before, {})
            assert not _apply(running, _route(f"turn-{turn}"))
            assert _answers(running, f"turn-{turn}")

    @pytest.mark.parametrize(
        ("name", "change", "evidence"),
        [
            ("no-image", {"image": "sim-test/absent:1"}, "is not in the local engine"),
            ("crash", {"command": ["traefik", "--no-such-option"]}, "no-such-option"),
        ],
    )
    def test_a_failed_installation_says_why_early_and_keeps_the_stand_in(
        self, running: RunningCluster, name: str, change: Object, evidence: str
    ) -> None:
        prepared, before = prepare(connect(), REAL_OPERATORS["traefik"], print), _definitions(running)
        prepared.objects[-1]["spec"]["template"]["spec"]["containers"][0].update(change)
        with pytest.raises(NotReady, match=evidence) as failure:
            install(running.api, prepared)
        assert failure.value.waited_s < _DEADLINE_S
        assert (_definitions(running), installed_operators(running.api)) == (before, {})
        assert not _apply(running, _route(name))
        assert _answers(running, name)


@pytest.mark.alone
def test_the_production_overlay_becomes_ready_on_the_real_operators_and_answers_over_tls(tmp_path: Path) -> None:
    skip_without_cluster()
    for name in OPERATOR_PARTS.values():  # a first build takes longer than the commands may
        prepare(connect(), REAL_OPERATORS[name], print)
    started, applied, asked = pasted("The platform on the real operators", tmp_path)

    assert set(re.findall(r"✓ (\S+) +ready +\[real operator\]", started)) == set(OPERATOR_PARTS.values())
    assert "SecretSynced" in applied
    assert "stand-in" not in applied
    assert re.search(r"^HTTP/\S+ 200", asked, re.MULTILINE), asked
    assert "removed:" in asked
