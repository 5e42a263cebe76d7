"""A target that was saved from a running cluster, with the command that sim prints, predicts what happens there."""

from __future__ import annotations

import json
import re
import secrets
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.clock import SystemClock
from sim.cluster.resources import DEPLOYMENTS, NODES, PODS
from sim.cluster.running import RunningCluster
from sim.support.quantities import parse_memory_bytes
from sim.support.waiting import poll
from tests.docker.kept import SIM
from tests.docker.verify.verify_target_helpers import having, verified
from tests.unit.samples.targets import MARKER, Object, resource, workload

_TAKEN_PORT = 18080
_DEADLINE_S = 120
_EXPECTED = {
    "room-on-each-node": "",
    "replaces-its-own-pods": "",
    "free-host-port": "",
    "within-the-quota": "",
    "preempts-a-neighbour": "",
    "larger-than-any-room": "no-room",
    "one-pod-too-many": "no-room",
    "taken-host-port": "no-room",
    "beyond-the-quota": "no-room",
    "no-room-to-surge": "rollout-stalls",
}


class _Trial:
    """A namespace in which a neighbour requests half of each node's memory, and has a host port."""

    def __init__(self, cluster: RunningCluster) -> None:
        self.cluster = cluster
        self.namespace = f"target-{secrets.token_hex(3)}"
        self._node_bytes = parse_memory_bytes(cluster.api.items(NODES)[0]["status"]["allocatable"]["memory"])

    def deployment(self, replicas: int, share: float, name: str = "web", port: int = 0, **pod: str) -> Object:
        made = workload(f"{self.namespace}/{name}", replicas, "1m", "Deployment", port, **pod)
        spec = made["spec"]["template"]["spec"]
        spec["terminationGracePeriodSeconds"] = 1
        spec["containers"][0] |= {"image": self.cluster.cluster.pause_image}
        spec["containers"][0]["resources"]["requests"]["memory"] = f"{int(share * self._node_bytes) // 2**20}Mi"
        return made

    def sides(self, case: str) -> tuple[list[Object], Object]:
        """What is there before, and the manifest."""
        quota = resource("ResourceQuota", f"{self.namespace}/pods", spec={"hard": {"pods": "6"}})
        in_place = self.deployment(3, 0.35)
        in_place["spec"]["strategy"] = {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
        return {
            "room-on-each-node": ([], self.deployment(3, 0.2)),
            "replaces-its-own-pods": ([self.deployment(3, 0.4)], in_place),
            "free-host-port": ([], self.deployment(2, 0.1, port=_TAKEN_PORT + 1)),
            "within-the-quota": ([quota], self.deployment(2, 0.1)),
            "preempts-a-neighbour": (
                [resource("PriorityClass", self.namespace, value=100)],
                self.deployment(1, 0.7, priorityClassName=self.namespace),
            ),
            "larger-than-any-room": ([], self.deployment(1, 0.6)),
            "one-pod-too-many": ([], self.deployment(4, 0.3)),
            "taken-host-port": ([], self.deployment(1, 0.1, port=_TAKEN_PORT)),
            "beyond-the-quota": ([quota], self.deployment(5, 0.05)),
            "no-room-to-surge": ([self.deployment(3, 0.4)], self.deployment(3, 0.35)),
        }[case]

    def apply(self, each: Object) -> None:
        applied = self.cluster.kubectl("apply", "-f", "-", stdin=json.dumps(each))
        assert applied.returncode == 0, applied.stderr

    def rolls_out(self, name: str, within_s: int = _DEADLINE_S) -> bool:
        words = ("rollout", "status", "-n", self.namespace, f"deployment/{name}", f"--timeout={within_s}s")
        return self.cluster.kubectl(*words, timeout_s=within_s + 60).returncode == 0

    def pods(self, name: str, selector: str = "") -> list[Object]:
        return self.cluster.api.items(PODS, self.namespace, labelSelector=f"app={name}", fieldSelector=selector)

    def is_held_up(self) -> bool:
        found = json.dumps([self.pods("web"), self.cluster.api.get(DEPLOYMENTS, self.namespace, "web")])
        return '"Unschedulable"' in found or "exceeded quota" in found


@pytest.fixture
def trial(shared_cluster: RunningCluster) -> Iterator[_Trial]:
    trial = _Trial(shared_cluster)
    try:
        trial.apply(resource("Namespace", trial.namespace))
        neighbour = trial.deployment(3, 0.5, "neighbour", _TAKEN_PORT)
        neighbour["spec"]["template"]["spec"]["containers"][0]["env"] = [{"name": "MODE", "value": MARKER}]
        trial.apply(neighbour)
        assert trial.rolls_out("neighbour")
        yield trial
    finally:
        shared_cluster.kubectl("delete", "deployments", "--all", "-n", trial.namespace, "--cascade=foreground")
        shared_cluster.kubectl("delete", "namespace,priorityclass", trial.namespace, "--wait=false")


def _save_target(cluster: RunningCluster, folder: Path) -> None:
    (folder / "sim.toml").write_text('target = "target.json"\n')
    ran = subprocess.run([*SIM, "verify", "app.yaml"], cwd=folder, capture_output=True, text=True, check=False)
    printed = re.search(r"kubectl (get .*) > (\S+)", ran.stderr)
    assert ran.returncode == 2
    assert printed, ran.stderr
    saved = cluster.kubectl(*shlex.split(printed[1]))
    assert (saved.returncode, MARKER in saved.stdout) == (0, True), saved.stderr
    (folder / printed[2]).write_text(saved.stdout)


@pytest.mark.parametrize("case", _EXPECTED)
def test_the_prediction_comes_true(case: str, trial: _Trial, tmp_path: Path) -> None:
    before, manifest = trial.sides(case)
    for each in before:
        trial.apply(each)
        assert each["kind"] != "Deployment" or trial.rolls_out("web")
    (tmp_path / "app.yaml").write_text(json.dumps(manifest))
    _save_target(trial.cluster, tmp_path)

    results = verified(tmp_path)
    errors = {rule for rule, name in having("FAIL", results) if results[rule, name]["severity"] == "error"}
    assert errors == {_EXPECTED[case]} - {""}

    trial.apply(manifest)
    if not errors:
        assert {("no-room", ""), ("rollout-stalls", "")} <= having("PASS", results)
        assert trial.rolls_out("web")
    else:
        assert poll(trial.is_held_up, SystemClock(), deadline_s=_DEADLINE_S)
        assert not trial.rolls_out("web", within_s=10)
    if "no-room" in errors:
        numbers = results["no-room", "web"]["numbers"]
        assert len(trial.pods("web", "spec.nodeName!=")) == numbers["wanted_pods"] - numbers["missing_pods"]
    assert bool(trial.pods("neighbour", "spec.nodeName=")) == (("preemption", "neighbour") in results)
