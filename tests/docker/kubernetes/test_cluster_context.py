"""``--context`` on a cluster that sim knows only by a kubeconfig, with an account that has a Role in one namespace."""

from __future__ import annotations

import json
import re
import signal
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from sim.clock import SystemClock
from sim.cluster.inspection.health import HEALTHY, health_of
from sim.cluster.lifecycle import open_cluster
from sim.cluster.resources import DEPLOYMENTS, LEASES, PODS, STATEFUL_SETS, name_of
from sim.cluster.running import RunningCluster
from sim.cluster.shared import lease
from sim.cluster.shared.consent import LABEL
from sim.support.waiting import poll
from sim.verify.drills.faults.rollout import RESTARTED
from tests.docker.deadlines import DEADLINE_S
from tests.docker.judged_again import assert_judged_alike
from tests.docker.kubernetes.cluster_context_helpers import KINDS, MANIFESTS, NAMESPACE, Staging, outcomes_in, planned
from tests.docker.shared_cluster import NAME
from tests.docker.users_data import Server, UsersData
from tests.recordings.kept_runs import keep_run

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
  matchResources: {{namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: {NAMESPACE}}}}}}}
"""
_NO_EVICTIONS = f"""
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {{name: no-evictions}}
spec:
  matchConstraints:
    resourceRules: [{{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods/eviction]}}]
  validations: [{{expression: "false", message: not during the audit}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {{name: no-evictions}}
spec:
  policyName: no-evictions
  validationActions: [Deny]
  matchResources: {{namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: {NAMESPACE}}}}}}}
"""
_BOOKS_PASSWORD = "opens-nothing-77b1"


@pytest.fixture
def staging(shared_cluster: RunningCluster, tmp_path: Path) -> Staging:
    made = Staging(shared_cluster, tmp_path)
    made.set_up()
    return made


@pytest.fixture
def drainable(staging: Staging) -> Iterator[str]:
    with staging.drainable("web") as node:
        yield node


@pytest.mark.gate
def test_nothing_is_written_without_the_owners_label_or_in_a_dry_run(staging: Staging) -> None:
    before = staging.kubectl("get", KINDS, "-o", "jsonpath={.items[*].metadata.uid} {.items[*].metadata.generation}")
    code, printed = staging.verify("--dry-run")
    assert code == 0, printed
    (cache,) = map(name_of, staging.running.api.items(PODS, NAMESPACE, labelSelector="app=cache"))
    for words in (
        f"hits Deployment staging/cache: {cache}\n",
        "cache: keys in the prefix sim_verify:",
        "skips Deployment staging/cache: the data directory of Redis, /data, is on the emptyDir volume data",
        f"skips Deployment staging/billing: it has the label {LABEL}=never",
        "to drain a node, because the account may not list nodes",
    ):
        assert words in printed

    staging.kubectl("label", "namespace", NAMESPACE, f"{LABEL}-")
    code, printed = staging.verify()
    assert (code, f"it has no label {LABEL}=allowed" in printed) == (2, True), printed
    assert (
        staging.kubectl("get", KINDS, "-o", "jsonpath={.items[*].metadata.uid} {.items[*].metadata.generation}")
        == before
    )


@pytest.mark.recorded
def test_a_namespaced_account_gets_a_report_and_nothing_is_left(staging: Staging) -> None:
    (billing,) = staging.running.api.items(PODS, NAMESPACE, labelSelector="app=billing")
    disposable = ("--disposable", NAMESPACE)
    code, printed = staging.verify("--json", "--skip", "1", "--url", "http://web/", "--workers", "2", *disposable)

    assert code in {0, 1}, printed
    keep_run("context", staging.folder / "reports/latest")
    results, found = json.loads(printed)["results"], outcomes_in(printed)
    assert found.keys() >= {
        ("PASS", "policies-in-force", "", ""),
        ("PASS", "writes-lost", "cache", "pod killed"),
        ("FAIL", "writes-lost", "cache", "pod deleted"),
        ("PASS", "does-not-recover", "web", ""),
        ("PASS", "does-not-start", "web", ""),
        ("UNKNOWN", "survives-left-out", "", "to drain a node"),
    }, list(found)
    assert found["FAIL", "writes-lost", "cache", "pod deleted"]["numbers"]["lost"] > 0
    (load,) = (each for each in results if each["rule"] == "service-too-slow")  # its verdict is this machine's speed
    assert "from 2 pods through the Service" in json.dumps(load), load
    assert "uid" in printed
    assert "opens-nothing" not in printed
    assert staging.is_healthy(), staging.sims_objects()
    (still,) = staging.running.api.items(PODS, NAMESPACE, labelSelector="app=billing")
    assert (still["metadata"]["uid"], still["spec"]) == (billing["metadata"]["uid"], billing["spec"])


def test_after_kill_9_in_a_stuck_rollout_the_namespace_heals_itself(staging: Staging) -> None:
    api = staging.running.api
    # No pod of a newer template is admitted, and the rollout of web takes one of its two away first.
    annotations = api.get(DEPLOYMENTS, NAMESPACE, "web")["spec"]["template"]["metadata"].get("annotations") or {}
    stuck = _STUCK.replace("PRESENT", annotations.get(RESTARTED, ""))
    staging.kubectl("create", "-f", "-", stdin=stuck)
    with staging.start("--context", "staging", "--only", "survives") as process:
        assert process.stderr is not None
        try:
            assert any("rollout: " in line for line in process.stderr), "it ended before its rollout"

            def undo() -> list[object]:
                return json.loads(api.get(LEASES, NAMESPACE, lease.NAME)["metadata"]["annotations"][lease.DUTIES])[
                    "undo"
                ]

            assert poll(undo, SystemClock(), deadline_s=DEADLINE_S)
            second, printed = staging.verify("--only", "starts")
            assert (second, "is running a drill" in " ".join(printed.split())) == (3, True), printed
            assert health_of(api.get(DEPLOYMENTS, NAMESPACE, "web")) != HEALTHY
        finally:
            process.kill()
    try:
        assert poll(staging.is_healthy, SystemClock(), deadline_s=DEADLINE_S, poll_s=1.0), staging.kubectl("get", "all")
    finally:
        staging.kubectl("delete", "-f", "-", stdin=stuck)


def test_the_labelled_node_is_drained_and_given_back(staging: Staging, drainable: str) -> None:
    code, printed = staging.verify("--json", "--only", "survives")

    assert code in {0, 1}, printed
    assert "to drain a node" not in printed
    (history,) = (staging.folder / "reports").glob("2*/history.jsonl")
    assert set(re.findall(r"evicted from (\S+): [1-9]", history.read_text())) == {drainable}
    assert (staging.cordoned(), staging.is_healthy()) == ([], True)


def test_after_kill_9_in_a_drain_the_node_is_uncordoned(staging: Staging, drainable: str) -> None:
    staging.kubectl("create", "-f", "-", stdin=_NO_EVICTIONS)  # it keeps the drain waiting
    try:
        with staging.start("--context", "staging", "--only", "survives") as process:
            poll(staging.cordoned, SystemClock(), deadline_s=3 * DEADLINE_S, poll_s=0.5)
            process.kill()
        assert staging.cordoned() == [drainable]
        assert poll(staging.is_healthy, SystemClock(), deadline_s=DEADLINE_S, poll_s=1.0), staging.sims_objects()
        assert staging.cordoned() == []
    finally:
        staging.kubectl("delete", "-f", "-", stdin=_NO_EVICTIONS)


def test_an_undo_from_another_cluster_is_not_applied(staging: Staging) -> None:
    patch = [{"op": "replace", "path": "/spec/replicas", "value": 0}]
    undo = {"what": "web is scaled back", "path": DEPLOYMENTS.path(NAMESPACE, "web"), "patch": patch}
    duties = json.dumps({"undo": [undo], "delete": [], "namespace_uid": "of-another-cluster"})
    metadata = {"name": lease.NAME, "namespace": NAMESPACE, "annotations": {lease.DUTIES: duties}}
    staging.running.api.create(LEASES, {"metadata": metadata, "spec": {"holderIdentity": "somebody"}})
    try:
        code, printed = staging.verify("--only", "starts")
    finally:
        staging.running.api.delete(LEASES, NAMESPACE, lease.NAME)
    assert (code, "written in another cluster" in " ".join(printed.split())) == (3, True), printed
    assert staging.running.api.get(DEPLOYMENTS, NAMESPACE, "web")["spec"]["replicas"] == 2


@dataclass
class _Books:
    """``before``: the data as it was seeded, with the controllers' specs and the pods that no drill may replace."""

    staging: Staging
    data: UsersData
    before: dict[str, Any]

    def state(self) -> dict[str, Any]:
        spared = self.staging.running.api.items(PODS, "books", labelSelector="app notin (broker,files)")
        pods = {name_of(each): each["metadata"]["uid"] for each in spared}
        (payroll,) = (each for each in spared if name_of(each).startswith("payroll"))
        return self.data.state() | {"pods": pods, "payroll's pod": payroll["spec"]}

    def assert_unchanged(self) -> None:
        staging = self.staging
        assert (staging.cordoned(), staging.sims_objects()) == ([], [])
        assert self.data.controllers() == self.before["controllers"]
        assert poll(staging.is_healthy, SystemClock(), deadline_s=DEADLINE_S, poll_s=1.0), staging.kubectl("get", "all")
        assert self.state() == self.before


@pytest.fixture(scope="module")
def books(cluster_state_home: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[_Books]:
    patch = pytest.MonkeyPatch()
    patch.setenv("XDG_STATE_HOME", str(cluster_state_home))
    running = open_cluster(NAME)
    staging = Staging(running, tmp_path_factory.mktemp("books"), "books", MANIFESTS.with_name("context_books.yaml"))
    data = UsersData(
        running.kubectl_command("--cache-dir", str(staging.folder / "kubectl")),
        "books",
        mysql=Server("deploy/database", "root", _BOOKS_PASSWORD),
        redis=Server("deploy/cache", "", ""),
        rabbitmq=Server("sts/broker", "books", _BOOKS_PASSWORD),
        store=Server("sts/files", "books", _BOOKS_PASSWORD),
    )
    try:
        staging.set_up()
        data.seed()
        # The names that a ledger would have without its suffix.
        data.sql("CREATE DATABASE sim_verify; CREATE TABLE sim_verify.sim_verify_control (id INT)")
        made = _Books(staging, data, {})
        made.before = made.state()
        yield made
    finally:
        running.kubectl("delete", "namespace", "books", "--wait=false")
        patch.undo()


def test_a_whole_run_does_what_its_dry_run_says_and_changes_nothing(books: _Books) -> None:
    staging = books.staging
    with staging.drainable("broker"):
        _, plan = staging.verify("--dry-run")
        code, printed = staging.verify("--json", "--skip", "1")

    books.assert_unchanged()
    assert code == 1, printed
    history, found = staging.history(), outcomes_in(printed)
    injected = [each for each in history if each["detail"].get("phase") == "inject"]
    assert {(each["scenario"], each["target"]) for each in injected} == planned(plan, "hits"), plan
    spared = {(each["detail"]["drill"], each["target"]) for each in history if each["op"] == "spared"}
    assert spared == planned(plan, "skips"), plan
    assert {key[1:] for key in found if key[0] == "FAIL"} == {
        ("bucket-open", "files", "invoices"),
        ("writes-lost", "database", "node drained"),
        ("writes-lost", "cache", "pod killed"),
        ("drain-blocked", "mailer", "node drained"),
        *(("single-point-of-failure", name, "") for name in ("database", "broker", "files")),
    }, list(found)
    assert found.keys() >= {
        ("PASS", "writes-lost", "database", "pod killed"),
        *(("PASS", "writes-lost", "broker", drill) for drill in ("pod killed", "node drained", "rollout")),
        *(("PASS", "writes-lost", "files", drill) for drill in ("pod killed", "rollout")),
    }, list(found)
    predicted = found["FAIL", "writes-lost", "database", "node drained"]
    assert predicted["message"].startswith("Predicted")
    assert f"sim verify {staging.manifests} --no-topology --steps survives" in " ".join(predicted["evidence"])
    assert "4 of 7 workloads ran their own application; 3 of 4 stateful servers were drilled" in printed
    assert_judged_alike(staging.folder / "reports/latest", code, _BOOKS_PASSWORD)


def test_a_run_that_its_time_limit_cuts_short_changes_nothing(books: _Books) -> None:
    """Its baselines and the broker's four starts take longer than that on any machine."""
    staging = books.staging
    code, printed = staging.verify("--only", "survives", "--time-limit", "1.25")

    books.assert_unchanged()
    assert (code, "the time limit of 1.25 minutes was reached" in " ".join(printed.split())) == (1, True), printed
    assert any(each["op"] == "write" for each in staging.history()), "it was over before a ledger was written"


def test_a_run_that_is_interrupted_in_a_rollout_changes_nothing(books: _Books) -> None:
    staging = books.staging

    def is_rolling_out() -> bool:
        return RESTARTED in json.dumps([each["spec"] for each in staging.running.api.items(STATEFUL_SETS, "books")])

    with staging.start("--context", "staging", "--only", "survives") as process:
        assert process.stderr is not None
        assert any("rollout: " in line for line in process.stderr), "it ended before its rollout"
        assert poll(is_rolling_out, SystemClock(), deadline_s=DEADLINE_S)
        process.send_signal(signal.SIGINT)
        printed = "".join(process.communicate())

    books.assert_unchanged()
    assert (process.returncode, "Traceback" in printed) == (130, False), printed
    assert_judged_alike(staging.folder / "reports/latest", 130, _BOOKS_PASSWORD)
