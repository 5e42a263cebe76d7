"""The live steps neither pass what they did not see, nor blame the manifests for what sim's cluster lacks."""

from __future__ import annotations

from dataclasses import asdict, replace
from typing import Any

import pytest

from sim.cluster.drilled import ON_ANY_NODES
from sim.errors import Refused
from sim.history import Observation
from sim.manifests.discover.volumes import node_bound_volume
from sim.manifests.pods import Pods
from sim.result import LIVE_STEPS, Result, Step
from sim.verdict import Status
from sim.verify.checks.against import compare_results
from sim.verify.checks.coverage import coverage_of
from sim.verify.checks.isolated.connections import judge_isolated
from sim.verify.checks.isolated.host_names import judge_needs
from sim.verify.checks.judge import VerifyEvidence, judge_step
from sim.verify.checks.outcome import overall_status
from sim.verify.checks.starts.judge import judge_starts
from sim.verify.checks.survives.workloads import judge_survives
from sim.verify.deployment.adaptations import Supply, adapt
from sim.verify.deployment.applying import AdaptedManifests
from sim.verify.deployment.operators.absent import is_operators_host, made_by_operators
from sim.verify.events import operations as ops
from sim.verify.observers.host_names import is_udp
from sim.verify.saved.inventory import Places, reduced
from tests.unit.samples.verifications.verify_cluster_sample import Sample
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
from tests.unit.verify.checks.isolated_helpers import CANARY, host_name, probe
from tests.unit.verify.checks.starts_helpers import start
from tests.unit.verify.checks.survives.survives_helpers import DATABASE, WEB, drill, with_ledger
from tests.unit.verify.checks.verdicts_helpers import cluster, isolation, started

_PORT: Object = {"port": 80, "message": "", "stand_in": True}
_CILIUM = made("CiliumNetworkPolicy", "db", "cilium.io/v2")
_GENERATES = made("Policy", "a", "kyverno.io/v1", spec={"rules": [{"generate": {"kind": "NetworkPolicy"}}]})
_VALIDATES = made("Policy", "a", "kyverno.io/v1", spec={"rules": [{"validate": {"pattern": {}}}]})
_OPERATED = made("Cluster", "pg", "postgresql.cnpg.io/v1", spec={"instances": 2})


def said(results: Any, rule: str) -> list[str]:
    """As ``outcomes``, with "not checked" told from UNKNOWN."""
    own = [each for each in results if each.rule.name == rule]
    return [
        "not checked" if each.not_checked else word for each, (word, _) in zip(own, outcomes(own, rule), strict=True)
    ]


def judged(history: list[Observation], *steps: Step) -> list[list[Result]]:
    evidence = VerifyEvidence(history, inventory_of(WEB, DATABASE, service("web", 80)), None)
    return [judge_step(step, steps, evidence, finished=True) for step in steps]


@pytest.mark.parametrize("steps", [(Step.STARTS,), (Step.SURVIVES,), (Step.ISOLATED,), LIVE_STEPS])
@pytest.mark.parametrize(("own", "status"), [(True, Status.PASS), (False, Status.UNKNOWN)])
def test_a_run_of_stand_ins_does_not_pass(steps: tuple[Step, ...], own: bool, status: Status) -> None:
    port = seen(ops.SERVICE_PORT, service("web", 80), part=ops.STARTS, **_PORT)
    closed = isolation(probe(ops.STRANGER, DATABASE, "dropped"))
    history = [cluster(), started(WEB, own=own), port, *closed, *drill(WEB, gap_s=0, left=1)]
    results = judged(history, *steps)
    flat = [each for of_step in results for each in of_step]
    assert (overall_status(results, strict=False), compare_results(flat, flat).status) == (status, status)


@pytest.mark.parametrize("step", LIVE_STEPS)
def test_a_run_without_any_workload_does_not_pass(step: Step) -> None:
    assert any(each.status is Status.UNKNOWN and not each.not_checked for each in judged([cluster()], step)[0])


def test_a_failure_among_stand_ins_is_still_a_failure() -> None:
    history = [cluster(), started(WEB, own=False), seen(ops.APPLY, WEB, part=ops.STARTS, message="", no_operator=False)]
    assert overall_status(judged(history, Step.STARTS), strict=False) is Status.FAIL


@pytest.mark.parametrize(("owed", "status"), [(True, Status.UNKNOWN), (False, Status.PASS)])
def test_a_step_that_was_kept_from_its_evidence_is_unknown(owed: bool, status: Status) -> None:
    left_out = seen(ops.LEFT_OUT, "", part=ops.ISOLATED, what="the connections", why="no permission", owed=owed)
    results = judged([cluster(), started(WEB, own=True), left_out], Step.STARTS, Step.ISOLATED)
    assert overall_status(results, strict=False) is status


def test_the_coverage_counts_programs_that_ran_and_servers_whose_ledger_was_read() -> None:
    inventory = inventory_of(
        WEB, DATABASE, deployment("mongo", "mongo:7"), made("RedisFailover", "it", "databases.spotahome.com/v1")
    )
    history = [cluster(), started(WEB, own=False), started(DATABASE, own=True)]
    assert coverage_of([], inventory) is None
    assert str(coverage_of(history, inventory)).endswith("; 0 of 3 stateful servers were drilled")
    drilled = coverage_of([*history, *with_ledger(loses=False)], inventory)
    assert str(drilled) == "1 of 3 workloads ran their own application; 1 of 3 stateful servers were drilled"


def test_a_server_that_is_open_on_more_connections_is_worse() -> None:
    wide = made("NetworkPolicy", "wide", "networking.k8s.io/v1")
    other = deployment("other", "mysql:8.0")
    inventory = inventory_of(DATABASE, other, wide)

    def open_to_strangers(*targets: Object) -> list[Result]:
        history = [CANARY, *(probe(ops.STRANGER, each, "connected", admitted_by=["shop/wide"]) for each in targets)]
        return [each for each in judge_isolated(history, inventory, None, {}) if each.status is Status.FAIL]

    one, both = open_to_strangers(DATABASE), open_to_strangers(DATABASE, other)
    released = [replace(each, extent={}) for each in both]
    assert [len(compare_results(old, both).worse) for old in (one, both, released)] == [1, 0, 0]


@pytest.mark.parametrize(("source", "is_bound"), [({"local": {"path": "/d"}}, True), ({"nfs": {"path": "/d"}}, False)])
def test_a_volume_that_stays_on_its_node_is_reported(source: Object, is_bound: bool) -> None:
    volumes = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    web = deployment("web", replicas=2, pod=volumes, volumeMounts=[{"name": "data", "mountPath": "/data"}])
    pvc = made("PersistentVolumeClaim", "data", spec={"storageClassName": "manual"})
    inventory = inventory_of(web, pvc, made("PersistentVolume", "disk", spec={"storageClassName": "manual", **source}))
    before, *rest = drill(web, gap_s=0, left=1)
    before = replace(
        before, detail={**before.detail, "node_bound": node_bound_volume(inventory, inventory.workloads[0])}
    )
    assert said(judge_survives([before, *rest], inventory), "pod-cannot-move") == ["warning"] * is_bound
    for storage_class, is_shared in ((None, is_bound), ("theirs", False)):
        adapted = adapt(inventory, Supply({}, storage_class=storage_class))
        assert (ON_ANY_NODES in adapted.objects[known(pvc)]["metadata"].get("annotations", {})) is is_shared
        assert any("ReadWriteOnce not enforced" in each for each in adapted.notes()) is is_shared


@pytest.mark.parametrize(
    ("why", "shared", "outcome"),
    [
        ("", False, []),
        ("2 node(s) didn't match Pod's node affinity/selector", False, ["warning"]),
        ("2 node(s) didn't match pod anti-affinity rules", False, ["not checked"]),
        ("2 node(s) didn't match pod anti-affinity rules", True, ["warning"]),
    ],
)
def test_a_successor_that_waited_for_the_drained_node_is_reported(why: str, shared: bool, outcome: list[str]) -> None:
    *history, injected, healed = drill(WEB, gap_s=0, left=1)
    history += [cluster(shared=shared), replace(injected, detail={**injected.detail, "stranded": why}), healed]
    assert said(judge_survives(history, inventory_of(WEB)), "pod-cannot-move") == outcome


@pytest.mark.parametrize(("doubt", "outcome"), [("", "error"), ("the cluster was still adding a node", "UNKNOWN")])
def test_a_wait_that_ended_early_proves_nothing(doubt: str, outcome: str) -> None:
    cause: Object = {"reason": "Unschedulable", "message": "", "definite": False, "doubt": doubt}
    inventory, shared = inventory_of(WEB), cluster(shared=True)
    assert said(judge_survives(drill(WEB, gap_s=0, left=1, **cause), inventory), "does-not-recover") == [outcome]
    assert said(judge_starts([shared, start(WEB, ok=False, **cause)], inventory), "does-not-start") == [outcome]


@pytest.mark.parametrize(("mesh", "outcome"), [("", "PASS"), ("Istio", "not checked")])
def test_behind_a_proxy_nothing_is_said_to_have_answered(mesh: str, outcome: str) -> None:
    web = deployment("web", replicas=2, env=env(DB_HOST="db"))
    before, *rest = drill(web, gap_s=0, left=1)
    history = [replace(before, detail={**before.detail, "mesh": mesh}), *rest]
    inventory = inventory_of(web, DATABASE, service("db", 3306))
    assert said(judge_survives(history, inventory), "service-interrupted") == [outcome]
    reached = host_name(web, "connected", "connected", mesh=mesh)
    assert said(judge_needs([CANARY, reached], inventory), "host-unreachable") == [outcome]


@pytest.mark.parametrize(("shared", "rule"), [(False, "server-crashed-at-start"), (True, "server-restarted")])
def test_a_crash_in_the_users_cluster_may_be_old(shared: bool, rule: str) -> None:
    crashed = start(DATABASE, exit_code=1, ended_at="2020-01-02T03:04:05Z")
    _, warning = judge_starts([cluster(shared=shared), crashed], inventory_of(DATABASE))
    assert (warning.rule.name, "2020-01-02" in warning.message) == (rule, shared)


@pytest.mark.parametrize(
    ("kind", "version", "outcome"),
    [
        ("HTTPRoute", "gateway.networking.k8s.io/v1", "not checked"),
        ("VerticalPodAutoscaler", "autoscaling.k8s.io/v1", "not checked"),
        ("SecretProviderClass", "secrets-store.csi.x-k8s.io/v1", "not checked"),
        ("Ingress", "networking.k8s.io/v1beta1", "error"),
        ("Ingress", "extensions/v1beta1", "error"),
    ],
)
def test_only_a_group_that_the_server_has_is_built_in(kind: str, version: str, outcome: str, monkeypatch: Any) -> None:
    def refuse(_applier: object, _wanted: object) -> None:
        raise Refused("refused", "404", evidence=f"no matches for kind {kind}")

    monkeypatch.setattr("sim.cluster.applying.Applier.create", refuse)
    found = made(kind, "it", version)
    platform = Sample().run(found)
    AdaptedManifests(platform, {known(found): found}, built_in_groups={"networking.k8s.io"}).apply([known(found)])
    assert said(judge_starts(tuple(platform.recorder.history), platform.inventory), "not-applied") == [outcome]


@pytest.mark.parametrize(
    ("variable", "value", "more", "hosts"),
    [
        ("OCTANE_SERVER", "swoole", {}, []),
        ("RABBITMQ_VIRTUAL_HOST", "orders", {}, []),
        ("RABBITMQ_HOST", "orders", {}, [True]),
        ("DB_HOST", "legacy", {"hostAliases": [{"ip": "10.0.0.1", "hostnames": ["legacy"]}]}, [False]),
        ("API_URL", "https://api.acme.shop", {}, [False]),
        ("API_URL", "http://api.shop", {}, [True]),
        ("API_URL", "http://api.acme.shop.svc", {}, [True]),
    ],
)
def test_what_is_a_host_of_the_cluster(variable: str, value: str, more: Object, hosts: list[bool]) -> None:
    inventory = inventory_of(deployment("web", pod=more, env=env(**{variable: value})))
    assert [each.in_cluster for each in inventory.hosts] == hosts


@pytest.mark.parametrize("port", [{}, {"STATSD_PORT": "8125"}])
@pytest.mark.parametrize(("protocol", "outcome"), [("UDP", "not checked"), ("TCP", "error")])
def test_a_udp_port_is_not_tried(port: dict[str, str], protocol: str, outcome: str) -> None:
    web, statsd = deployment("web", env=env(STATSD_HOST="statsd", **port)), service("statsd", 8125)
    statsd["spec"]["ports"][0]["protocol"] = protocol
    inventory = inventory_of(web, deployment("statsd"), statsd)
    tried = host_name(web, "connected", "dropped", udp=is_udp(inventory.hosts[0]))
    assert said(judge_needs([CANARY, tried], inventory), "host-unreachable") == [outcome]


@pytest.mark.parametrize(("prefix", "outcome"), [("pg", "not checked"), ("other", "error")])
def test_what_an_operator_would_create_is_not_missed(prefix: str, outcome: str) -> None:
    web = deployment("web", env=env(DB_HOST=f"{prefix}-rw:5432"))
    inventory, message = inventory_of(web, _OPERATED), f'secret "{prefix}-app" not found'
    by_operator = is_operators_host(Pods(inventory.objects, inventory.workloads), inventory.hosts[0])
    tried = host_name(web, "name not found", "", by_operator=by_operator)
    absent = asdict(made_by_operators(inventory, inventory.workloads[0], message))
    stuck = start(web, ok=False, reason="CreateContainerConfigError", message=message, **absent)
    assert said(judge_needs([CANARY, tried], inventory), "host-unreachable") == [outcome]
    assert said(judge_starts([stuck], inventory), "does-not-start") == [outcome]


@pytest.mark.parametrize(
    ("more", "shared", "is_judged"),
    [
        ([], False, True),
        ([_CILIUM], False, False),
        ([_CILIUM], True, True),
        ([_GENERATES], False, False),
        ([_GENERATES], True, True),
        ([_VALIDATES], False, True),
    ],
)
def test_a_policy_that_this_cluster_ignores_leaves_the_question_open(
    more: list[Object], shared: bool, is_judged: bool
) -> None:
    web = deployment("web", env=env(DB_HOST="db"))
    inventory = reduced(inventory_of(web, DATABASE, service("db", 3306), *more), Places())
    blocked = host_name(web, "connected", "dropped")
    history = [cluster(shared=shared), CANARY, probe(ops.STRANGER, DATABASE, "connected"), blocked]
    found = said(judge_isolated(history, inventory, None, {}), "server-open-to-cluster")
    found += said(judge_needs(history, inventory), "host-unreachable")
    assert found == (["warning", "error"] if is_judged else ["not checked"] * 2)


@pytest.mark.parametrize(
    ("detail", "outcome"),
    [
        ({"log": "TypeError: x is undefined"}, "error"),
        ({"log": "TypeError: x is undefined", "stand_ins": ["sidecar"]}, "error"),
        ({"log": "GET docs.example.com failed"}, "UNKNOWN"),
        ({"log": "at main (app.js:3)", "evidence": "connect ECONNREFUSED", "stand_ins": ["sidecar"]}, "UNKNOWN"),
        ({"log": "", "reason": "NotReady", "definite": False}, "UNKNOWN"),
    ],
)
def test_a_crash_is_excused_only_by_a_log_that_names_the_network(detail: Object, outcome: str) -> None:
    web = deployment("web", env=env(DOCS_URL="https://docs.example.com"))
    assert said(judge_starts([start(web, ok=False, **detail)], inventory_of(web)), "does-not-start") == [outcome]


@pytest.mark.parametrize(("name", "stays"), [("theirs", False), ("ours", True), ("system-node-critical", True)])
def test_a_priority_class_that_is_installed_separately_is_dropped_with_a_note(name: str, stays: bool) -> None:
    web = deployment("web", pod={"priorityClassName": name, "priority": 5})
    adapted = adapt(inventory_of(web, made("PriorityClass", "ours", "scheduling.k8s.io/v1")), Supply({}))
    pod = adapted.objects[known(web)]["spec"]["template"]["spec"]
    assert ("priorityClassName" in pod, "priority" in pod, not adapted.notes()) == (stays,) * 3


@pytest.mark.parametrize(("more", "outcome"), [([seen(ops.NOTHING_TO_PROBE, "")], "not checked"), ([], "UNKNOWN")])
def test_workers_without_ports_leave_nothing_to_probe(more: list[Observation], outcome: str) -> None:
    assert said(judge_isolated([CANARY, *more], inventory_of(WEB), None, {}), "policies-in-force") == [outcome]
