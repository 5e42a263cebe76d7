"""A rolling update, and a failed one that is undone, while customers buy."""

from __future__ import annotations

import copy

from sim.kubernetes.resources import Object, name_of, namespace_of
from sim.scenario import ScenarioContext
from sim.waiting import poll

from .checks.shopping import ALL_AT_ONCE, FAILED_ROLLOUT, RECREATE, UPDATE
from .pods import condition_of, container_of, kubectl, pods_of, rollout_gap
from .scratch import POLL_S
from .shopping import ROLLED_OUT_S, SETTLED_S, live_deployment, open_shop, put_back, set_spec

_ORDERS = "orders"
_PROGRESS_DEADLINE_S = 30


def roll_update(context: ScenarioContext) -> None:
    orders = live_deployment(context, context.topology.services[_ORDERS].name)
    gateway = live_deployment(context, context.topology.gateway.name)
    with open_shop(context) as shop:
        with put_back(context, orders):
            with shop.phase(UPDATE) as seen:
                old = _uids(context, orders, gateway)
                set_spec(context, orders, template=_slow_to_start(context, orders, "2"))
                _rollout(context, "restart", gateway)
                seen["gap"] = _gap(context, orders) or _gap(context, gateway)
                seen.update(old_pods=len(old), old_pods_left=len(old & _uids(context, orders, gateway)))
            with shop.phase(UPDATE, RECREATE) as seen:
                set_spec(context, orders, strategy={"type": "Recreate"}, template=_slow_to_start(context, orders, "3"))
                seen["gap"] = _gap(context, orders)
        shop.see_ledger()


def fail_rollout(context: ScenarioContext) -> None:
    orders = live_deployment(context, context.topology.services[_ORDERS].name)
    all_at_once = {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": "100%", "maxSurge": 0}}
    with open_shop(context) as shop:
        with put_back(context, orders):
            for control, strategy in (("", orders["spec"]["strategy"]), (ALL_AT_ONCE, all_at_once)):
                with shop.phase(FAILED_ROLLOUT, control) as seen:
                    seen.update(_fail_and_undo(context, orders, strategy))
        shop.see_ledger()


def _fail_and_undo(context: ScenarioContext, orders: Object, strategy: Object) -> Object:
    broken = copy.deepcopy(orders)
    container = container_of(broken)
    # The pod's own loopback, where no database listens.
    container["env"] = [
        {"name": "DB_HOST", "value": "127.0.0.1"} if each["name"] == "DB_HOST" else each for each in container["env"]
    ]
    template = broken["spec"]["template"]
    set_spec(context, orders, template=template, strategy=strategy, progressDeadlineSeconds=_PROGRESS_DEADLINE_S)
    stalled = poll(lambda: _is_stalled(context, orders), context.clock, deadline_s=SETTLED_S, poll_s=POLL_S)
    _rollout(context, "undo", orders)
    gap = _gap(context, orders)
    undone = live_deployment(context, name_of(orders))["spec"]["template"] == orders["spec"]["template"]
    return {"stalled": stalled, "undone": undone, "gap": gap}


def _is_stalled(context: ScenarioContext, deployment: Object) -> bool:
    live = live_deployment(context, name_of(deployment))
    current = live["status"]["observedGeneration"] == live["metadata"]["generation"]
    return bool(current and condition_of(live, "Progressing").get("reason") == "ProgressDeadlineExceeded")


def _slow_to_start(context: ScenarioContext, deployment: Object, version: str) -> Object:
    """A template whose pods take longer to start than the gateway waits for an answer, on any machine."""
    template: Object = copy.deepcopy(deployment["spec"]["template"])
    delay = {key: container_of(deployment)[key] for key in ("image", "resources", "securityContext")}
    command = ["sleep", f"{2 * context.topology.gateway.request_timeout_s:.0f}"]
    template["spec"].setdefault("initContainers", []).append({"name": "slow-start", "command": command, **delay})
    template["metadata"].setdefault("annotations", {})["sim.local/version"] = version
    return template


def _rollout(context: ScenarioContext, verb: str, deployment: Object) -> None:
    kubectl(context, "rollout", verb, "--namespace", namespace_of(deployment), f"deployment/{name_of(deployment)}")


def _uids(context: ScenarioContext, *deployments: Object) -> set[str]:
    return {pod["metadata"]["uid"] for deployment in deployments for pod in pods_of(context, deployment)}


def _gap(context: ScenarioContext, deployment: Object) -> str:
    """Wait for the rollout; what it lacks at the deadline, or nothing."""
    return poll(
        lambda: rollout_gap(context, deployment) or "",
        context.clock,
        deadline_s=ROLLED_OUT_S,
        satisfied=lambda gap: not gap,
        poll_s=2 * POLL_S,
    )
