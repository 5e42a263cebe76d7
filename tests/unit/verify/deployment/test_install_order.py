"""Programs start in the order that their hooks and sync waves give them."""

from __future__ import annotations

from typing import Any

from sim.verify.deployment.install_order import stages_of
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, env, inventory_of, made, service

HOOK, WEIGHT = "helm.sh/hook", "helm.sh/hook-weight"
PHASE, WAVE = "argocd.argoproj.io/hook", "argocd.argoproj.io/sync-wave"


def annotated(manifest: Object, annotations: Object) -> Object:
    manifest["metadata"]["annotations"] = annotations
    return manifest


def job(name: str, annotations: Object, namespace: str = "shop", **container: Any) -> Object:
    pod = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "shop/app:1", **container}]}
    return annotated(made("Job", name, "batch/v1", namespace, spec={"template": {"spec": pod}}), annotations)


def order_of(*objects: Object) -> list[tuple[str, str]]:
    """For each stage: whom it awaits, and whom it then applies."""
    inventory = inventory_of(*objects)
    return [
        tuple(" ".join(sorted(program.name for program in part)) for part in (stage.awaited, stage.programs))
        for stage in stages_of(inventory.workloads, inventory)
    ]


def test_without_hooks_and_waves_everything_starts_at_once() -> None:
    assert order_of(deployment("web"), job("migrate", {})) == [("", "migrate web")]


def test_pre_install_hooks_run_one_by_one_by_weight_and_name_before_the_application() -> None:
    hooks = [job(name, {HOOK: "pre-install", WEIGHT: weight}) for name, weight in (("b", "2"), ("c", "-1"), ("a", "2"))]
    assert order_of(deployment("web"), *hooks) == [("", "c"), ("c", "a"), ("a c", "b"), ("a b c", "web")]


def test_a_post_install_hook_does_not_wait_for_an_application_that_may_wait_for_it() -> None:
    assert order_of(deployment("web"), job("migrate", {HOOK: "post-install,pre-upgrade"})) == [("", "migrate web")]


def test_a_post_install_hook_waits_for_the_application_that_it_calls() -> None:
    seed = job("seed", {HOOK: "post-install"}, env=env(SHOP_URL="http://web:80"))
    assert order_of(deployment("web"), service("web", 80), seed) == [("", "web"), ("web", "seed")]


def test_argo_cd_orders_by_phase_and_then_by_wave() -> None:
    objects = [
        job("smoke", {PHASE: "PostSync", WAVE: "-5"}),
        annotated(deployment("web"), {WAVE: "1"}),
        deployment("api"),
        job("migrate", {PHASE: "PreSync", WAVE: "9"}),
    ]
    assert [programs for _, programs in order_of(*objects)] == ["migrate", "api", "web", "smoke"]


def test_a_hook_holds_back_neither_what_it_needs_nor_another_namespace() -> None:
    register = job("register", {HOOK: "pre-install"}, env=env(AUTH_URL="http://auth:80"))
    elsewhere = job("elsewhere", {HOOK: "pre-install"}, "blog")
    stages = order_of(deployment("auth"), service("auth", 80), deployment("web"), register, elsewhere)
    assert stages == [("", "auth elsewhere register"), ("register", "web")]
