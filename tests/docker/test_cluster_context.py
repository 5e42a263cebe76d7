"""``--context`` on a cluster that sim knows only by a kubeconfig, with an account that has a Role in one namespace."""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml

from sim.backends.kubernetes.health import HEALTHY, health_of
from sim.backends.kubernetes.probing.own_pods import ROLE
from sim.backends.kubernetes.resources import DEPLOYMENTS, LEASES, NAMESPACES, NODES, PODS, name_of
from sim.backends.kubernetes.running import RunningCluster
from sim.backends.kubernetes.shared import lease
from sim.backends.kubernetes.shared.consent import LABEL
from sim.clock import SystemClock
from sim.run.verify.drills.rollout import RESTARTED
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.kept import SIM

_NAMESPACE = "staging"
_MANIFESTS = Path(__file__).with_name("context_shop.yaml")
_KINDS = "pods,deployments,networkpolicies,leases,roles,rolebindings,serviceaccounts"
_STUCK = f"""
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {{name: stuck}}
spec:
  matchConstraints:
    resourceRules: [{{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}}]
    objectSelector: {{matchLabels: {{app: web}}}}
  validations: [{{expression: "object.metadata.?annotations[?'{RESTARTED}'].orValue('') == 'PRESENT'"}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {{name: stuck}}
spec:
  policyName: stuck
  validationActions: [Deny]
  matchResources: {{namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: {_NAMESPACE}}}}}}}
"""


@dataclass
class _Staging:
    running: RunningCluster
    folder: Path

    def kubectl(self, *arguments: str, stdin: str = "") -> str:
        done = self.running.kubectl("-n", _NAMESPACE, *arguments, stdin=stdin)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def start(self, *options: str) -> subprocess.Popen[str]:
        """Without an engine, and without sim's saved state."""
        hidden = {"DOCKER_HOST": "unix:///no-engine.sock", "XDG_STATE_HOME": str(self.folder / "state")}
        environment = os.environ | hidden | {"KUBECONFIG": str(self.folder / "kubeconfig")}
        command = [*SIM, "verify", str(_MANIFESTS), "--no-topology", "--report", str(self.folder / "reports"), *options]
        return subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def verify(self, *options: str) -> tuple[int, str]:
        with self.start("--context", "staging", *options) as process:
            out, err = process.communicate()
        return process.returncode, out if "--json" in options and out else out + err

    def sims_objects(self) -> list[str]:
        return self.kubectl("get", f"{_KINDS},clusterroles,clusterrolebindings", "-l", ROLE, "-o", "name").split()

    def cordoned(self) -> list[str]:
        return [name_of(node) for node in self.running.api.items(NODES) if node["spec"].get("unschedulable")]

    def is_healthy(self) -> bool:
        deployments = self.running.api.items(DEPLOYMENTS, _NAMESPACE)
        return {health_of(each) for each in deployments} == {HEALTHY} and not self.sims_objects()


@pytest.fixture
def staging(shared_cluster: RunningCluster, tmp_path: Path) -> _Staging:
    """As its owner would set it up: the Role is the one that sim prints."""
    made = _Staging(shared_cluster, tmp_path)
    if shared_cluster.api.get(NAMESPACES, "", _NAMESPACE) is None:
        made.kubectl("apply", "-f", str(_MANIFESTS))
        with made.start("--print-role") as printing:
            role = next(yaml.safe_load_all(printing.communicate()[0]))
        made.kubectl("apply", "-f", "-", stdin=json.dumps(role))
        made.kubectl("create", "serviceaccount", "driller")
        made.kubectl("create", "rolebinding", "driller", "--role=sim", f"--serviceaccount={_NAMESPACE}:driller")
    made.kubectl("label", "--overwrite", "namespace", _NAMESPACE, f"{LABEL}=allowed")
    config = yaml.safe_load(shared_cluster.cluster.kubeconfig.read_text())
    config["users"] = [{"name": "driller", "user": {"token": made.kubectl("create", "token", "driller").strip()}}]
    config["contexts"] = [{"name": "staging", "context": {"cluster": config["clusters"][0]["name"], "user": "driller"}}]
    (tmp_path / "kubeconfig").write_text(yaml.safe_dump(config | {"current-context": ""}))
    assert poll(made.is_healthy, SystemClock(), deadline_s=3 * DEADLINE_S, poll_s=1.0), made.kubectl("get", "pods")
    return made


@pytest.fixture
def drainable(staging: _Staging) -> Iterator[str]:
    """A labelled node with a pod of web. The account also has the ClusterRole that sim prints."""
    with staging.start("--print-role") as printing:
        *_, role = yaml.safe_load_all(printing.communicate()[0])
    name = name_of(role)
    node = staging.running.api.items(PODS, _NAMESPACE, labelSelector="app=web")[0]["spec"]["nodeName"]
    staging.kubectl("create", "-f", "-", stdin=json.dumps(role))
    account = f"--serviceaccount={_NAMESPACE}:driller"
    staging.kubectl("create", "clusterrolebinding", name, f"--clusterrole={name}", account)
    staging.kubectl("label", "node", node, f"{LABEL}=allowed")
    yield node
    staging.kubectl("label", "node", node, f"{LABEL}-")
    staging.kubectl("uncordon", node)
    staging.kubectl("delete", "clusterrolebinding,clusterrole", name)


def test_nothing_is_written_without_the_owners_label_or_in_a_dry_run(staging: _Staging) -> None:
    before = staging.kubectl("get", _KINDS, "-o", "jsonpath={.items[*].metadata.uid} {.items[*].metadata.generation}")
    code, printed = staging.verify("--dry-run")
    assert code == 0, printed
    (cache,) = map(name_of, staging.running.api.items(PODS, _NAMESPACE, labelSelector="app=cache"))
    for words in (
        f"{_NAMESPACE}/{cache}",
        "keys sim_verify:*",
        "Deployment web gets its earlier template back",
        "Spared\n  billing",
        "to drain a node, because the account may not list nodes",
    ):
        assert words in printed

    staging.kubectl("label", "namespace", _NAMESPACE, f"{LABEL}-")
    code, printed = staging.verify()
    assert (code, f"it has no label {LABEL}=allowed" in printed) == (2, True), printed
    assert (
        staging.kubectl("get", _KINDS, "-o", "jsonpath={.items[*].metadata.uid} {.items[*].metadata.generation}")
        == before
    )


def test_a_namespaced_account_gets_a_report_and_nothing_is_left(staging: _Staging) -> None:
    (billing,) = staging.running.api.items(PODS, _NAMESPACE, labelSelector="app=billing")
    code, printed = staging.verify("--json", "--skip", "1", "--url", "http://web/", "--workers", "2")

    assert code in {0, 1}, printed
    results = json.loads(printed)["results"]
    found = {(each["status"], each["rule"], each["subject"].rpartition("/")[2], each["aspect"]) for each in results}
    assert found >= {
        ("PASS", "policies-in-force", "", ""),
        ("PASS", "writes-lost", "cache", "pod killed"),
        ("FAIL", "writes-lost", "cache", "pod deleted"),
        ("PASS", "does-not-recover", "web", ""),
        ("PASS", "does-not-start", "web", ""),
        ("UNKNOWN", "survives-left-out", "", "to drain a node"),
    }, found
    (load,) = (each for each in results if each["rule"] == "service-too-slow")  # its verdict is this machine's speed
    assert "from 2 pods through the Service" in json.dumps(load), load
    assert "uid" in printed
    assert "opens-nothing" not in printed
    assert staging.is_healthy(), staging.sims_objects()
    (still,) = staging.running.api.items(PODS, _NAMESPACE, labelSelector="app=billing")
    assert (still["metadata"]["uid"], still["spec"]) == (billing["metadata"]["uid"], billing["spec"])


def test_after_kill_9_in_a_stuck_rollout_the_namespace_heals_itself(staging: _Staging) -> None:
    api = staging.running.api
    # No pod of a newer template is admitted, and the rollout of web takes one of its two away first.
    annotations = api.get(DEPLOYMENTS, _NAMESPACE, "web")["spec"]["template"]["metadata"].get("annotations") or {}
    stuck = _STUCK.replace("PRESENT", annotations.get(RESTARTED, ""))
    staging.kubectl("create", "-f", "-", stdin=stuck)
    with staging.start("--context", "staging", "--only", "survives") as process:
        assert process.stderr is not None
        try:
            assert any("rollout: 1 workload" in line for line in process.stderr), "it ended before its rollout"

            def undo() -> list[object]:
                return json.loads(api.get(LEASES, _NAMESPACE, lease.NAME)["metadata"]["annotations"][lease.DUTIES])[
                    "undo"
                ]

            assert poll(undo, SystemClock(), deadline_s=DEADLINE_S)
            second, printed = staging.verify("--only", "starts")
            assert (second, "is running a drill" in " ".join(printed.split())) == (3, True), printed
            assert health_of(api.get(DEPLOYMENTS, _NAMESPACE, "web")) != HEALTHY
        finally:
            process.kill()
    try:
        assert poll(staging.is_healthy, SystemClock(), deadline_s=DEADLINE_S, poll_s=1.0), staging.kubectl("get", "all")
    finally:
        staging.kubectl("delete", "-f", "-", stdin=stuck)


def test_the_labelled_node_is_drained_and_given_back(staging: _Staging, drainable: str) -> None:
    code, printed = staging.verify("--json", "--only", "survives")

    assert code in {0, 1}, printed
    assert "survives-left-out" not in printed
    (history,) = (staging.folder / "reports").glob("2*/history.jsonl")
    assert set(re.findall(r"evicted from (\S+): [1-9]", history.read_text())) == {drainable}
    assert (staging.cordoned(), staging.is_healthy()) == ([], True)


def test_after_kill_9_in_a_drain_the_node_is_uncordoned(staging: _Staging, drainable: str) -> None:
    # The budget keeps the drain waiting.
    staging.kubectl("create", "poddisruptionbudget", "none", "--selector=app in (web,cache)", "--min-available=3")
    try:
        with staging.start("--context", "staging", "--only", "survives") as process:
            poll(staging.cordoned, SystemClock(), deadline_s=3 * DEADLINE_S, poll_s=0.5)
            process.kill()
        assert staging.cordoned() == [drainable]
        assert poll(staging.is_healthy, SystemClock(), deadline_s=DEADLINE_S, poll_s=1.0), staging.sims_objects()
        assert staging.cordoned() == []
    finally:
        staging.kubectl("delete", "poddisruptionbudget", "none")


def test_an_undo_from_another_cluster_is_not_applied(staging: _Staging) -> None:
    patch = [{"op": "replace", "path": "/spec/replicas", "value": 0}]
    undo = {"what": "web is scaled back", "path": DEPLOYMENTS.path(_NAMESPACE, "web"), "patch": patch}
    duties = json.dumps({"undo": [undo], "delete": [], "namespace_uid": "of-another-cluster"})
    metadata = {"name": lease.NAME, "namespace": _NAMESPACE, "annotations": {lease.DUTIES: duties}}
    staging.running.api.create(LEASES, {"metadata": metadata, "spec": {"holderIdentity": "somebody"}})
    try:
        code, printed = staging.verify("--only", "starts")
    finally:
        staging.running.api.delete(LEASES, _NAMESPACE, lease.NAME)
    assert (code, "written in another cluster" in " ".join(printed.split())) == (3, True), printed
    assert staging.running.api.get(DEPLOYMENTS, _NAMESPACE, "web")["spec"]["replicas"] == 2
