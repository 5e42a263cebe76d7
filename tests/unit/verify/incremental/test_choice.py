"""Which workloads ``--since`` drills, starts and measures."""

from __future__ import annotations

import copy
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

import pytest

from sim.manifests.read.objects import GENERATED
from sim.not_checked import NotChecked
from sim.result import Result, Step
from sim.support.object_id import ObjectId
from sim.verify.checks.fast import SLOW_SERVER
from sim.verify.checks.isolated.connections import AS_WRITTEN
from sim.verify.checks.starts.workloads import NOT_STARTED
from sim.verify.checks.survives.clients.reconnects import NO_RECONNECT
from sim.verify.incremental.choice import Choice
from sim.verify.incremental.digests import Digests, Signer, package_digest, stable_objects
from sim.verify.incremental.relations import Relations
from sim.verify.saved.inputs import Inputs
from sim.verify.scope import Scope
from tests.unit.samples.verifications.verify_live_sample import (
    Object,
    cron_job,
    deployment,
    env,
    inventory_of,
    known,
    made,
    service,
    subject,
)
from tests.unit.verify.incremental.random_platforms import EDITS, Platform

_DRILLING = (Step.STARTS, Step.ISOLATED, Step.SURVIVES)


def _digests(objects: Iterable[Object], ids: Mapping[str, str]) -> Digests:
    relations = Relations(inventory := inventory_of(*objects))
    images = {k: {one.name: ids.get(one.image, "id") for one in w.containers} for k, w in relations.workloads.items()}
    return Digests(Signer(b"key"), relations, stable_objects(inventory.objects, inventory.objects), images, {})


def _scope(was: Digests, now: Digests, results: Sequence[Result] = (), **more: Any) -> Scope:
    before, after = (each.added_to(Inputs("run", "", "", {})) for each in (was, now))
    return Choice(now.relations, now.images, before, after, results, **{"steps": _DRILLING, **more}).scope()


def _names(workloads: Iterable[ObjectId]) -> set[str]:
    return {each.name for each in workloads}


@pytest.mark.parametrize("seed", range(2 * len(EDITS)))
def test_every_workload_that_random_edits_affect_is_drilled_with_its_clients(seed: int) -> None:
    """Each kind of edit comes once alone, and once after another."""
    was = Platform.random(seed)
    now = was.copy()
    edits = [*([now.chance.choice(EDITS)] if seed >= len(EDITS) else []), EDITS[seed % len(EDITS)]]
    affected = {name for edit in edits for name in edit(now)}
    scope = _scope(*(_digests(each.objects.values(), each.images) for each in (was, now)))

    expected = (affected | now.clients_of(affected)) & now.calls.keys()
    assert expected <= _names(scope.drilled)
    if all(now.objects.get(("Service", name)) == was.objects["Service", name] for name in was.calls):
        assert now.needed_by(expected) <= _names(scope.started)
        if was.calls.keys() <= now.calls.keys():  # otherwise its clients' hosts lead elsewhere, too
            assert _names(scope.drilled) == expected
    policies = [{k: v for k, v in e.objects.items() if k[0] in {"NetworkPolicy", "Namespace"}} for e in (was, now)]
    if policies[0] != policies[1] or was.calls.keys() != now.calls.keys():
        assert (scope.probes_connections, _names(scope.started)) == (True, set(now.calls))


def _shop() -> dict[str, Object]:
    job = deployment("migrate", "shop/migrate:1", pod={"restartPolicy": "Never"}, env=env(DB_HOST="db"))
    return {
        "db": deployment("db", "mysql:8.0"),
        "other-db": deployment("other-db", "mysql:8.0"),
        "cache": deployment("cache", "redis:7"),
        "web": deployment("web", "shop/web:1", env=env(DB_HOST="db", REDIS_HOST="cache")),
        "other": deployment("other", "shop/other:1", env=env(DB_HOST="other-db")),
        "gateway": deployment("gateway", "shop/gateway:1", env=env(WEB_HOST="web", OTHER_HOST="other")),
        "migrate": job | {"kind": "Job", "apiVersion": "batch/v1"},
    } | {f"to {name}": service(name, 80) for name in ("db", "other-db", "cache", "web", "other")}


def _after_editing(name: str, results: Sequence[Result] = (), stand_ins: Sequence[str] = (), **more: Any) -> Scope:
    was, now, ids = _shop(), _shop(), {f"shop/{each}:1": "" for each in stand_ins}
    if name:
        now[name]["spec"]["template"]["metadata"]["labels"]["version"] = "2"
    return _scope(_digests(was.values(), ids), _digests(now.values(), ids), results, **more)


def test_without_a_change_no_cluster_is_needed() -> None:
    assert not _after_editing("").needs_cluster
    assert not _scope(_digests(_shop().values(), {}), _digests(reversed(_shop().values()), {})).needs_cluster


@pytest.mark.parametrize(("image", "drilled"), [("mongo:7", {"web", "db"}), ("mysql:8.0", {"web"})])
def test_a_server_whose_clients_choose_its_durability_is_drilled_with_a_changed_one(image, drilled) -> None:
    def with_concern(w):
        web = deployment("web", "shop/web:1", env=env(DB_URL=f"mongodb://db/shop?w={w}"))
        return _digests([deployment("db", image), service("db", 27017), web], {})

    assert _names(_scope(with_concern("majority"), with_concern("1")).drilled) == drilled


def test_a_changed_client_has_its_servers_taken_away_and_their_jobs_run() -> None:
    scope, db = _after_editing("web", stand_ins=["gateway"]), known(_shop()["db"])
    assert (_names(scope.drilled), _names(scope.dependencies)) == ({"web", "gateway"}, {"db", "cache"})
    assert _names(scope.started - scope.drilled) == {"db", "cache", "migrate", "other", "other-db"}
    hitting = [
        each
        for each in ("kill", "delete", "outage", "hang", "failover", "read-only", "cold-start", "memory")
        if scope.hits(each, db)
    ]
    assert (hitting, scope.probes_connections) == (
        ["delete", "outage", "hang", "failover", "read-only", "cold-start"],
        False,
    )
    assert _after_editing("web", drills=("kill",)).hits("kill", db)


def test_a_stand_in_needs_only_what_step_4_connects_it_to() -> None:
    scope = _after_editing("web", stand_ins=["gateway", "web", "other"])
    assert _names(scope.started - scope.drilled) == {"db", "cache", "migrate", "other"}
    assert (scope.dependencies, _names(scope.started - scope.resolving)) == (frozenset(), {"other"})


def test_an_unchanged_client_meets_its_other_servers_faults_only_if_it_has_failed_before() -> None:
    scope = _after_editing("cache")
    assert (_names(scope.drilled), scope.dependencies) == ({"cache", "web"}, frozenset())
    assert _names(_after_editing("cache", [NO_RECONNECT.failed(subject(_shop()["web"]), "")]).dependencies) == {"db"}


def test_a_changed_job_changes_the_server_that_it_prepares() -> None:
    assert _names(_after_editing("migrate").drilled) == {"migrate", "db", "web"}


def test_what_was_undecided_runs_again_but_not_what_a_stand_in_hides() -> None:
    web = subject(_shop()["web"])
    busy = NO_RECONNECT.unknown(web, "", shortage="the CPU", not_checked=NotChecked.NO_ACCESS)
    for undecided in (NO_RECONNECT.unknown(web, ""), busy):
        assert _names(_after_editing("", [undecided]).drilled) == {"web"}
    assert not _after_editing("", [NOT_STARTED.unknown(web, "", not_checked=NotChecked.NO_ACCESS)]).needs_cluster
    assert _after_editing("", [AS_WRITTEN.unknown("", "")]).probes_connections


def test_a_workload_that_did_not_start_is_probed_from_all_others_once_it_is_edited() -> None:
    failed = [NOT_STARTED.failed(subject(_shop()["other"]), "")]
    assert [_after_editing(name, failed).probes_connections for name in ("other", "cache")] == [True, False]


def test_another_server_is_measured_if_the_one_that_stood_for_it_has_changed() -> None:
    was, now = _shop(), _shop()
    now["db"]["spec"]["template"]["spec"]["containers"][0]["resources"] = {"limits": {"cpu": "1"}}
    rates = [SLOW_SERVER.passed(subject(was[name]), "") for name in ("db", "cache")]
    scope = _scope(_digests(was.values(), {}), _digests(now.values(), {}), rates, steps=tuple(Step))
    assert _names(scope.rated) == {"db", "other-db"}
    assert _names(_after_editing("db", rates, steps=tuple(Step)).rated) == {"db"}


def test_the_load_test_runs_again_if_something_behind_its_url_has_changed() -> None:
    more: Object = {"steps": tuple(Step), "loaded": known(service("web", 80))}
    assert [_after_editing(name, **more).loads_url for name in ("cache", "other-db")] == [True, False]


def test_an_object_of_an_unknown_kind_affects_its_namespace_and_an_unused_one_is_only_applied() -> None:
    was = _digests(_shop().values(), {})
    limits, unused = (_digests([*_shop().values(), made(kind, "new")], {}) for kind in ("LimitRange", "ConfigMap"))
    assert _scope(was, limits).drilled == was.relations.workloads.keys()
    assert (_scope(was, unused).needs_cluster, _scope(was, unused).started) == (True, frozenset())


def test_generated_and_random_values_are_no_change_but_written_ones_are() -> None:
    def stable(written: str, made_up: str) -> object:
        secret = made("Secret", "s", stringData={"written": written, "sealed": made_up, "random": made_up})
        secret["metadata"]["annotations"] = {GENERATED: "sealed"}
        again = copy.deepcopy(secret)
        again["stringData"]["random"] = "another"
        return stable_objects({known(secret): secret}, {known(secret): again})

    assert stable("a", "1") == stable("a", "2") != stable("b", "1")


def test_sims_digest_follows_its_files_and_not_their_caches(tmp_path: Path) -> None:
    (tmp_path / "rule.py").write_text("1")
    first = package_digest(tmp_path)
    (tmp_path / "__pycache__").mkdir()
    (tmp_path / "__pycache__/rule.pyc").write_text("1")
    assert package_digest(tmp_path) == first
    (tmp_path / "rule.py").write_text("2")
    assert package_digest(tmp_path) != first


def test_a_cron_job_runs_again_when_it_or_its_server_changes() -> None:
    def with_backup(objects: dict[str, Object], image: str = "shop/backup:1") -> Digests:
        return _digests([*objects.values(), cron_job("backup", image, env=env(DB_HOST="db"))], {})

    was, with_new_db = with_backup(_shop()), _shop() | {"db": deployment("db", "mysql:8.4")}
    edited = _scope(was, with_backup(_shop(), "shop/backup:2"))

    assert not _scope(was, with_backup(_shop())).needs_cluster
    assert (_names(edited.drilled), _names(edited.started)) == ({"backup"}, {"backup", "db", "migrate"})
    assert not edited.dependencies
    assert "backup" in _names(_scope(was, with_backup(with_new_db)).drilled)
    assert _scope(was, _digests(_shop().values(), {})).needs_cluster  # or its results would be carried over
