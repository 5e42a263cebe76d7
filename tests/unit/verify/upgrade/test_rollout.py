"""What the upgrade applies and in which order, and what it makes of rollouts and rejections."""

from __future__ import annotations

import pytest

from sim.errors import RigError
from sim.result import Step, unfinished
from sim.verdict import Status
from sim.verify.events import operations as ops
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, made, outcomes, seen, service
from tests.unit.verify.upgrade.cluster import CRASHES, database, hook, with_spec

_WEB = deployment("web")
_NEW_WEB = deployment("web", "shop/app:2")
_STALLS = "upgrade-does-not-finish"
_REJECTED = "upgrade-rejected"


def _policy(name: str) -> Object:
    return made("NetworkPolicy", name, "networking.k8s.io/v1", spec={"podSelector": {}, "policyTypes": ["Ingress"]})


@pytest.mark.parametrize(
    ("old", "new", "outcome"),
    [
        (_WEB, _NEW_WEB, "PASS"),
        (_WEB, deployment("web", CRASHES), "error"),
        (deployment("web", CRASHES), _NEW_WEB, "UNKNOWN"),
        (_WEB, with_spec(_NEW_WEB, paused=True), "UNKNOWN"),
    ],
)
def test_a_rollout_passes_only_if_running_pods_were_replaced_by_ready_ones(sides, old, new, outcome):
    unchanged = deployment("blog")
    shop = sides([old, unchanged], [new, unchanged])
    assert outcomes(shop.run(), _STALLS) == [(outcome, "web")]
    assert shop.cluster.changes == ["patch Deployment web"]


def test_the_old_ready_pods_do_not_count_while_the_watch_has_not_shown_the_change(sides):
    shop = sides([_WEB], [deployment("web", CRASHES)])
    cluster = shop.cluster
    patch = cluster.patch

    def patch_late(resource, namespace, name, change):
        def arrive():
            cluster.time.then = lambda: None
            patch(resource, namespace, name, change)

        cluster.time.then = arrive
        live = cluster.get(resource, namespace, name)
        return live | {"metadata": live["metadata"] | {"generation": 2}}

    cluster.patch = patch_late
    assert outcomes(shop.run(), _STALLS) == [("error", "web")]


def test_a_ready_server_that_does_not_listen_is_not_rolled_out(sides):
    shop = sides([database()], [database(image="mysql:8.4")])
    shop.cluster.refusal = lambda _address, _port: "connection refused"
    ((outcome, _),) = outcomes(shop.run(), _STALLS)
    assert outcome == "error"


def test_what_fails_on_an_empty_cluster_too_is_not_blamed_on_the_upgrade(sides):
    invalid = deployment("blog")
    shop = sides([_WEB], [deployment("web", CRASHES), invalid])
    shop.history.append(seen(ops.START, _WEB, ok=False, part=ops.STARTS, reason="Error", message="", stand_ins=[]))
    shop.history.append(seen(ops.APPLY, invalid, ok=False, part=ops.STARTS, message="", no_operator=False))
    assert outcomes(shop.run(), _STALLS) == []
    assert shop.cluster.changes == ["patch Deployment web"]


def test_policies_come_first_then_hooks_and_a_removed_workload_serves_to_the_end_unless_it_holds_a_pvc(sides):
    migration = hook("migrate", "pre-install,pre-upgrade")
    pvc = made("PersistentVolumeClaim", "data", spec={})
    shop = sides([_WEB, database(), pvc, migration, _policy("old")], [deployment("site"), migration, _policy("new")])
    shop.run()
    assert shop.cluster.changes == [
        "create NetworkPolicy new",
        "delete NetworkPolicy old",
        "create NetworkPolicy sim-way-in-1",
        "delete Job migrate",
        "create Job migrate",
        "delete Deployment db",
        "create Deployment site",
        "delete Deployment web",
    ]


@pytest.mark.parametrize(("image", "outcome"), [("shop/app:2", "PASS"), (CRASHES, "error")])
def test_a_hook_is_judged_by_its_new_run(sides, image, outcome):
    when = "pre-install,pre-upgrade"
    shop = sides([_WEB, hook("migrate", when)], [_WEB, hook("migrate", when, image)])
    assert outcomes(shop.run(), _STALLS) == [(outcome, "migrate")]


@pytest.mark.parametrize(
    ("status", "outcome", "changes", "rollouts"),
    [
        ("422", "error", ["delete Deployment web", "create Deployment web"], [("PASS", "web")]),
        ("403", "UNKNOWN", [], []),
    ],
)
def test_only_an_invalid_update_fails_and_is_recreated_so_that_the_rest_is_tried(
    sides, status, outcome, changes, rollouts
):
    shop = sides([_WEB], [_NEW_WEB])
    shop.cluster.rejects["patch Deployment web"] = status
    results = shop.run()
    assert outcomes(results, _REJECTED) == [(outcome, "web")]
    assert outcomes(results, _STALLS) == rollouts
    assert shop.cluster.changes == changes
    assert "s3cr3t" not in str(list(shop.history))


@pytest.mark.parametrize(
    "old",
    [
        made("PersistentVolumeClaim", "data", spec={}),
        with_spec(deployment("data"), persistentVolumeClaimRetentionPolicy={"whenDeleted": "Delete"})
        | {"kind": "StatefulSet"},
    ],
)
def test_a_rejected_object_is_not_recreated_if_that_would_delete_data(sides, old):
    shop = sides([_WEB, old], [_WEB, with_spec(old, immutableField="changed")])
    shop.cluster.rejects[f"patch {old['kind']} data"] = "422"
    assert outcomes(shop.run(), _REJECTED) == [("error", "data")]
    assert shop.cluster.changes == []


@pytest.mark.parametrize(
    ("is_proof", "rejected", "expected"),
    [
        (True, "nothing", [("PASS", "web")]),
        (True, "dry-run", [("error", "web")]),
        (True, "apply", []),
        (False, "dry-run", []),
    ],
)
def test_sims_own_patch_must_suit_server_side_apply_if_the_old_version_does(sides, is_proof, rejected, expected):
    shop = sides([_WEB], [_NEW_WEB], is_proof=is_proof)
    shop.cluster.rejects[f"{rejected} Deployment web"] = "422"
    assert outcomes(shop.run(), _REJECTED) == [("PASS", ""), *expected]


@pytest.mark.parametrize(("old", "is_whole"), [([_NEW_WEB], True), ([service("web", 80)], True), ([_WEB], False)])
def test_without_a_whole_and_different_old_version_nothing_is_applied_and_the_report_says_so(sides, old, is_whole):
    shop = sides(old, [_NEW_WEB])
    shop.upgrade.old.manifests.is_whole = is_whole
    assert [(result.rule.name, result.status) for result in shop.run()] == [("upgrade-not-tried", Status.UNKNOWN)]
    assert shop.cluster.changes == []


def test_a_drill_that_breaks_off_leaves_the_step_undecided(sides):
    shop = sides([_WEB], [_NEW_WEB])

    def fail(*_arguments):
        raise RigError("The API server is gone.")

    shop.cluster.patch = fail
    (result,) = shop.step().results
    assert (result.rule, result.status, bool(result.not_checked)) == (unfinished(Step.SURVIVES), Status.UNKNOWN, False)
