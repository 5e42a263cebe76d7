"""How the drills inject, wait and undo, on a cluster's objects in memory."""

from __future__ import annotations

import copy
from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any

import pytest

from sim.cluster.inspection.health import HEALTHY, PROGRESSING, health_of
from sim.cluster.resources import DEPLOYMENTS, EVENTS, NODES, PODS, STATEFUL_SETS
from sim.errors import Refused, RigError, Unreachable
from sim.history import Outcome
from sim.servers.object_store.ledger_store import ObjectLedgerStore
from sim.servers.protocol import ObjectAnswer
from sim.stacks.effects import Stopped
from sim.verify.cluster.deployed import WITHHELD, Deployed
from sim.verify.deployment.service_ports import try_services
from sim.verify.drills import ledgers as ledger_keeping
from sim.verify.drills.drill import Attempt, DrillTarget
from sim.verify.drills.faults import drain, rollout
from sim.verify.events import operations as ops
from sim.verify.observers.host_names import names_to_try
from sim.verify.observers.servers import buckets
from sim.verify.steps.isolated import why_not_probed_from
from tests.unit.samples.verifications.verify_cluster_sample import NODE, Sample, consent, pod_of, unschedulable
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, service

WEB = deployment("web")
_BY_PDB = "Cannot evict pod as it would violate the pod's disruption budget."


def attempt(platform: Deployed, check: Any = lambda: None) -> Attempt:
    return Attempt(platform, platform.recorder, [DrillTarget(each, (), NODE) for each in platform.workloads], check)


def with_node(sample: Sample) -> Sample:
    sample.put(NODES, {"metadata": {"name": NODE, "uid": "n"}, "spec": {}})
    return sample


def refusing_evictions(code: str, words: str) -> Sample:
    def answer(_method: str, path: str, _body: object) -> bytes:
        if path.endswith("/eviction"):
            raise Refused("refused", code, evidence=words)
        return b""

    return with_node(Sample(answer=answer))


@pytest.mark.parametrize(
    ("code", "words", "by_budget"),
    [
        ("429", _BY_PDB, True),
        ("500", "This pod has more than one PodDisruptionBudget", True),
        ("429", "Too many requests, please try again later.", False),
        ("403", 'cannot create resource "pods/eviction"', False),
        ("503", "", False),
    ],
)
def test_a_refused_eviction_is_blamed_on_a_pdb_only_if_the_answer_names_one(
    code: str, words: str, by_budget: bool
) -> None:
    (hit,) = drain.DRILL.inject(attempt(refusing_evictions(code, words).run(WEB))).values()
    assert (bool(hit.refusal), hit.by_budget) == (True, by_budget)


@pytest.mark.parametrize("shared", [False, True], ids=["sim's nodes", "the user's nodes"])
def test_a_drain_of_an_emptied_node_follows_the_pods_or_does_not_count(shared: bool) -> None:
    sample = with_node(Sample(shared=shared))
    platform = sample.run(WEB)
    drill = drain.DRILL.without_own_nodes if shared else drain.DRILL
    targets = [DrillTarget(platform.workloads[0], (), "node-2")]

    (hit,) = drill.inject(Attempt(platform, platform.recorder, targets, lambda: None)).values()

    assert bool(hit.refusal) is shared
    assert (("POST", PODS.path("shop", "web-0", "eviction")) in sample.sent) is not shared


def test_the_error_limit_ends_a_drain_and_the_node_is_uncordoned_all_the_same() -> None:
    sample = refusing_evictions("429", _BY_PDB)

    def check() -> None:
        sample.stopped = sample.time.at_s > 3
        if sample.stopped:
            raise RigError("Stopped: too many requests have failed.")

    with pytest.raises(RigError, match="too many"):
        drain.DRILL.inject(attempt(sample.run(WEB), check))
    assert sample.time.at_s < 4
    assert sample.sent.count(("PATCH", NODES.path("", NODE))) == 2


@pytest.mark.parametrize(
    ("shared", "reason", "doubted"),
    [(False, "ImagePullBackOff", True), (False, "InvalidImageName", False), (True, "ImagePullBackOff", False)],
)
def test_a_failed_pull_from_the_local_engine_is_no_fault_of_the_manifests(
    shared: bool, reason: str, doubted: bool
) -> None:
    sample = Sample(shared=shared)
    platform = sample.run(WEB)
    waiting = {"name": "web", "ready": False, "restartCount": 0, "state": {"waiting": {"reason": reason}}}
    sample.put(PODS, pod_of(WEB, 0, conditions=[], containerStatuses=[waiting]))

    cause = platform.cause(platform.workloads[0])

    assert (cause.reason, "local engine" in cause.doubt) == (reason, doubted)


def test_without_own_nodes_pods_are_evicted_and_no_node_is_changed() -> None:
    sample = refusing_evictions("429", _BY_PDB)
    assert drain.DRILL.without_own_nodes
    (hit,) = drain.DRILL.without_own_nodes.inject(attempt(sample.run(WEB))).values()
    assert hit.by_budget
    assert ("PATCH", NODES.path("", NODE)) not in sample.sent


def test_a_pdb_that_waits_for_a_server_without_a_node_does_not_hold_the_drain_up() -> None:
    sample, store = with_node(Sample()), deployment("store", "redis:7")
    platform = sample.run(WEB, store)

    def evict(_method: str, path: str, _body: object) -> bytes:
        if path.endswith("/store-0/eviction"):
            sample.store(PODS).update("DELETED", sample.pod("store-0"))
            sample.put(PODS, unschedulable(store, 1, "didn't match pod anti-affinity rules"))
            sample.pod("web-0")["status"]["conditions"] = [{"type": "Ready", "status": "False"}]
        elif path.endswith("/eviction"):
            raise Refused("refused", "429", evidence=_BY_PDB)
        return b""

    sample.answer = evict
    targets = [DrillTarget(each, (), NODE) for each in platform.workloads]
    hits = drain.DRILL.inject(Attempt(platform, platform.recorder, targets, lambda: None))
    assert {each.name: (hit.left_out, hit.by_budget) for each, hit in hits.items()} == {
        "web": (True, False),
        "store": (False, False),
    }
    assert sample.time.at_s < 30


@pytest.mark.parametrize("fits", [True, False])
def test_a_successor_that_fits_on_no_other_node_is_noted(fits: bool) -> None:
    sample = with_node(Sample())
    platform = sample.run(WEB)

    def evict(_method: str, path: str, _body: object) -> bytes:
        if path.endswith("/eviction"):
            sample.store(PODS).update("DELETED", sample.pod("web-0"))
            sample.put(PODS, pod_of(WEB, 1) if fits else unschedulable(WEB, 1, "volume node affinity conflict"))
        return b""

    sample.answer = evict
    (hit,) = drain.DRILL.inject(attempt(platform)).values()
    assert hit.stranded == ("" if fits else "volume node affinity conflict")


@pytest.mark.parametrize("heals", [True, False])
def test_after_a_rollback_the_stuck_pod_of_a_stateful_set_is_deleted(heals: bool) -> None:
    ordered, sample = WEB | {"kind": "StatefulSet"}, Sample()
    platform = sample.run(ordered)

    def answer(method: str, _path: str, body: Any) -> bytes:
        if isinstance(body, dict):  # the restart: the new pod never becomes ready
            pod = pod_of(ordered, 0, conditions=[])
            pod["metadata"] |= body["spec"]["template"]["metadata"]
            sample.put(PODS, pod)
        elif method == "DELETE" and heals:
            sample.put(PODS, pod_of(ordered, 0))
        return b""

    sample.answer, tried = answer, attempt(platform)
    rollout.DRILL.inject(tried)
    rollout.DRILL.restore(tried, ())
    patch = ("PATCH", STATEFUL_SETS.path("shop", "web"))
    assert sample.sent == [patch, patch, ("DELETE", PODS.path("shop", "web-0"))]
    assert ["kubectl -n shop rollout status statefulset/web" in each for each in sample.notes] == [True] * (not heals)


@pytest.mark.parametrize(("shared", "patches"), [(True, 2), (False, 1)])
def test_a_finished_rollout_is_taken_back_in_the_users_cluster(shared: bool, patches: int) -> None:
    sample = Sample(shared=shared)
    tried = attempt(sample.run(WEB))
    rollout.DRILL.restore(tried, list(rollout.DRILL.inject(tried)))
    assert sample.sent == [("PATCH", DEPLOYMENTS.path("shop", "web"))] * patches


@pytest.mark.parametrize(("scaled_to", "is_complete"), [(2, True), (4, False)])
def test_the_replica_count_is_that_of_the_live_controller(scaled_to: int, is_complete: bool) -> None:
    sample = Sample()
    platform = sample.run(deployment("web", replicas=4))
    (web,) = platform.workloads
    for name in ("web-2", "web-3"):
        sample.store(PODS).update("DELETED", sample.pod(name))
    platform.view.controller(web)["spec"]["replicas"] = scaled_to
    assert platform.view.is_complete(web) is is_complete


def waited(sample: Sample, platform: Deployed) -> tuple[float, str]:
    """For how long sim waits for a workload that never arrives, and its doubt then."""
    (cause,) = platform.wait_for(platform.workloads, platform.view.is_complete, "").values()
    return sample.time.at_s, cause.doubt


@pytest.mark.parametrize(
    ("shared", "event", "at_least_s", "doubt"),
    [(False, "", 15, ""), (True, "", 120, ""), (True, "TriggeredScaleUp", 720, "adding a node")],
)
def test_a_pod_without_a_node_is_awaited_while_one_is_added(
    shared: bool, event: str, at_least_s: int, doubt: str
) -> None:
    sample = Sample(shared=shared)
    platform = sample.run(WEB)
    sample.put(PODS, unschedulable(WEB, 0))
    sample.put(EVENTS, {"metadata": {"name": "e"}, "reason": event, "involvedObject": {"uid": "web-0"}})
    waited_s, said = waited(sample, platform)
    assert (at_least_s < waited_s < at_least_s + 5, doubt in said, bool(said)) == (True, True, bool(doubt))


@pytest.mark.parametrize(
    ("slow", "at_least_s", "is_doubted"),
    [
        (WEB, 120, False),
        (deployment("web", startupProbe={"failureThreshold": 60}), 720, False),
        (deployment("web", pod={"terminationGracePeriodSeconds": 600}), 720, False),
        (deployment("web", startupProbe={"failureThreshold": 60, "periodSeconds": 60}), 1800, True),
    ],
)
def test_the_wait_is_as_long_as_the_spec_allows_or_else_proves_nothing(
    slow: Object, at_least_s: int, is_doubted: bool
) -> None:
    sample = Sample(shared=False)
    platform = sample.run(slow)
    sample.put(PODS, pod_of(slow, 0, conditions=[]))
    waited_s, doubt = waited(sample, platform)
    assert (at_least_s < waited_s < at_least_s + 5, bool(doubt)) == (True, is_doubted)


@pytest.mark.parametrize(
    ("spec", "health"),
    [
        ({}, PROGRESSING),
        ({"updateStrategy": {"type": "OnDelete"}}, HEALTHY),
        ({"updateStrategy": {"rollingUpdate": {"partition": 2}}}, HEALTHY),
        ({"updateStrategy": {"type": "OnDelete"}, "replicas": 4}, PROGRESSING),
    ],
)
def test_an_update_that_is_held_back_needs_only_ready_pods(spec: Object, health: str) -> None:
    status = {"observedGeneration": 2, "replicas": 3, "availableReplicas": 3, "updatedReplicas": 1}
    live = {"kind": "StatefulSet", "metadata": {"generation": 2}, "spec": {"replicas": 3, **spec}, "status": status}
    assert health_of(live) == health


_FROM_SECRET: Object = {"envFrom": [{"secretRef": {"name": "accounts"}}]}
_FROM_CSI = {"volumes": [{"name": "keys", "csi": {"driver": "secrets-store.csi.k8s.io"}}]}


@pytest.mark.parametrize(
    ("workload", "read", "is_quoted"),
    [
        (WEB, set(), True),
        (deployment("web", **_FROM_SECRET), {("shop", "accounts")}, True),
        (deployment("web", **_FROM_SECRET), set(), False),
        (deployment("web", pod=_FROM_CSI), set(), False),
    ],
)
def test_a_pod_is_quoted_only_if_its_secrets_can_be_redacted(workload: Object, read: set[Any], is_quoted: bool) -> None:
    sample = Sample(answer=lambda *_: b"logging in with hunter22")
    platform = sample.run(workload)
    platform.read_secrets = read
    ended = {"terminated": {"exitCode": 1, "message": "bad password hunter22"}}
    crashed = [{"name": "main", "ready": False, "restartCount": 1, "state": ended}]
    sample.put(PODS, pod_of(workload, 0, conditions=[], containerStatuses=crashed))
    (web,) = platform.workloads
    described = str(platform.describe_failure(web, platform.cause(web)))
    assert (described.count("hunter22"), WITHHELD in described) == (2 * is_quoted, not is_quoted)


@pytest.mark.parametrize("sidecar", ["istio-proxy", "linkerd-proxy", "log-shipper"])
def test_a_handshake_with_a_meshs_proxy_is_no_evidence(sidecar: str) -> None:
    sample = Sample()
    platform = sample.run(WEB, service("web", 80))
    pod = copy.deepcopy(sample.pod("web-0"))
    pod["spec"]["initContainers"] = [{"name": sidecar, "restartPolicy": "Always"}]
    sample.put(PODS, pod)
    try_services(platform)
    in_mesh = sidecar.endswith("proxy")
    assert [each.op for each in platform.recorder.history] == [ops.LEFT_OUT if in_mesh else ops.SERVICE_PORT]
    assert bool(why_not_probed_from(platform.view, platform.workloads[0])) is in_mesh


@pytest.mark.parametrize(
    ("host", "domain", "first"),
    [
        ("db", "cluster.local", "db.shop.svc.cluster.local"),
        ("db", "corp.internal", "db.shop.svc.corp.internal"),
        ("db.shop.svc.corp.internal", "corp.internal", "db.shop.svc.corp.internal"),
    ],
)
def test_names_are_resolved_by_the_pods_own_search_path(host: str, domain: str, first: str) -> None:
    assert names_to_try(host, [f"shop.svc.{domain}", f"svc.{domain}", domain])[0] == first


class _Buckets:
    """An object store that stops the run at the first anonymous request, if told to."""

    def __init__(self, sample: Sample, *, stops: bool) -> None:
        self.sample, self.stops = sample, stops
        self.contents: dict[str, set[str]] = {"invoices": {"sim-verify-probe"}}

    def buckets(self) -> list[str]:
        return list(self.contents)

    def make_bucket(self, bucket: str) -> None:
        self.contents[bucket] = set()

    def remove_bucket(self, bucket: str) -> None:
        del self.contents[bucket]

    def put(self, bucket: str, key: str, _body: bytes) -> ObjectAnswer:
        self.contents[bucket].add(key)
        return ObjectAnswer(200)

    def delete(self, bucket: str, key: str, **_options: bool) -> ObjectAnswer:
        self.sample.raise_if_stopped()
        self.contents[bucket].discard(key)
        return ObjectAnswer(204)

    def anonymous_get(self, *_asked: object) -> ObjectAnswer:
        if self.stops:
            self.sample.stopped = True
            raise Unreachable("The connection was closed.")
        return ObjectAnswer(403)

    anonymous_list = anonymous_put = anonymous_get


@pytest.mark.parametrize(("label", "stops", "tried"), [("", False, 2), ("", True, 0), ("never", False, 0)])
def test_step_four_leaves_the_buckets_as_they_were(
    label: str, stops: bool, tried: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    minio, sample = deployment("minio", "minio/minio"), Sample()
    minio["metadata"]["labels"] = {"sim.local/drills": label}
    platform, store = sample.run(minio), _Buckets(sample, stops=stops)
    monkeypatch.setattr(buckets, "s3_server", lambda _: store)
    with pytest.raises(Stopped) if stops else nullcontext():
        buckets.try_buckets(platform, platform.recorder, consent())
    assert store.contents == {"invoices": {"sim-verify-probe"}}
    assert [each.op for each in platform.recorder.history].count(ops.BUCKET) == tried
    assert bool(why_not_probed_from(platform.view, platform.workloads[0])) is bool(label)


@pytest.mark.parametrize("answers", [True, False])
def test_ledgers_are_removed_after_a_stop_or_else_named(answers: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    sample, cleared = Sample(), list[str]()
    platform = sample.run(deployment("cache", "redis:7"))

    def open_ledger(_platform: object, _server: object, name: str, _pod: str) -> object:
        sample.raise_if_stopped()
        if not answers:
            raise Unreachable("cache did not answer.")
        return SimpleNamespace(clear=lambda: cleared.append(name), close=lambda: None)

    monkeypatch.setattr(ledger_keeping, "open_ledger", open_ledger)
    sample.stopped = True
    with pytest.raises(Stopped), ledger_keeping.keeping_ledgers(platform, consent(), platform.real_servers()):
        sample.raise_if_stopped()
    suffix = ledger_keeping.own_suffix(consent(), "shop")
    names = [f"{each}{suffix}" for each in ("control", "podkilled", "nodedrained", "poddeleted", "rollout")]
    assert (cleared, [suffix in each for each in sample.notes]) == ((names, []) if answers else ([], [True]))


@pytest.mark.parametrize(("status", "outcome"), [(499, Outcome.INDETERMINATE), (403, Outcome.FAILED)])
def test_an_upload_that_a_shutdown_cancelled_may_have_been_stored(status: int, outcome: Outcome) -> None:
    store = SimpleNamespace(put=lambda *_: ObjectAnswer(status))
    assert ObjectLedgerStore(store, "bucket", "prefix/").write("1").outcome is outcome
