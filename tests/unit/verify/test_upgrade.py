"""How the new side is applied over the old one."""

from __future__ import annotations

import copy

from sim.manifests.read.updates import immutable_changes, merge_patch
from sim.verify.upgrade.logins import accounts_in_use, accounts_of
from sim.verify.upgrade.release import as_released, generated_keys, mark_hidden_changes
from tests.unit.samples.verifications.verify_live_sample import (
    Object,
    deployment,
    env,
    inventory_of,
    known,
    made,
    service,
)


def job(name: str, image: str = "shop/app:1", hook: str = "") -> Object:
    found = made("Job", name, "batch/v1", spec=deployment(name, image)["spec"])
    found["metadata"]["annotations"] = {"helm.sh/hook": hook} if hook else {}
    return found


def test_the_patch_removes_what_the_old_side_set_and_names_nothing_else() -> None:
    old = {"data": {"kept": "1", "dropped": "2"}, "spec": {"ports": [1], "replicas": 2}}
    new = {"data": {"kept": "1"}, "spec": {"ports": [2], "replicas": 2, "strategy": {"type": "Recreate"}}}

    assert merge_patch(old, new) == {
        "data": {"dropped": None},
        "spec": {"ports": [2], "strategy": {"type": "Recreate", "rollingUpdate": None}},
    }


def test_a_job_may_change_only_as_a_hook() -> None:
    assert immutable_changes("Job", job("a"), job("a", "shop/app:2")) == ["spec.template"]
    assert immutable_changes("Job", job("a"), job("a", "shop/app:2", "pre-upgrade")) == []


def test_a_generated_password_is_kept_and_a_changed_one_is_not() -> None:
    old, again, new = (
        inventory_of(made("Secret", "db", stringData={"generated": generated, "written": written}))
        for generated, written in (("a", "one"), ("b", "one"), ("c", "two"))
    )

    (secret,) = as_released(old, new, list(generated_keys(old.objects, again.objects))).objects.values()

    assert secret["stringData"] == {"generated": "a", "written": "two"}


def test_only_the_hooks_of_an_upgrade_run() -> None:
    new = inventory_of(job("seed", hook="post-install"), job("migrate", hook="pre-upgrade"))

    assert [each.name for each in as_released(inventory_of(), new, []).workloads] == ["migrate"]


def test_a_new_image_replaces_the_pods_although_one_stand_in_runs_for_both() -> None:
    old, new = ([deployment("web", image), deployment("same")] for image in ("shop/app:1", "shop/app:2"))
    adapted = {known(each): copy.deepcopy(each) for each in old}

    mark_hidden_changes(inventory_of(*old), inventory_of(*new), adapted)

    assert [adapted[known(each)] == each for each in old] == [False, True]


def test_a_client_that_keeps_its_pods_keeps_its_old_password() -> None:
    def accounts(password: str) -> Object:
        web = deployment("web", env=env(REDIS_HOST="cache", REDIS_PASSWORD=password))
        shop = inventory_of(
            web, deployment("cache", "redis:7", args=["--requirepass", password]), service("cache", 6379)
        )
        return accounts_of(shop.servers[0], shop)

    def stale(*replaced: Object) -> list[str | None]:
        found = accounts_in_use(accounts("one"), accounts("two"), list(map(known, replaced)))
        return [each.texts[1] for _, each in found if each.is_stale]

    assert (stale(), stale(deployment("web"))) == (["one"], [])
