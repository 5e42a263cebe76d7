"""A rolling update, and failed ones that are undone, while customers buy."""

from __future__ import annotations

import copy
from collections.abc import Mapping
from http import HTTPStatus

from sim.checks import operations as ops
from sim.cluster.resources import Object, name_of, namespace_of
from sim.history import only
from sim.scenario import ScenarioContext
from sim.support.waiting import poll

from ..platform.selling import until
from .checks.shopping import ALL_AT_ONCE, FAILED_ROLLOUT, RECREATE, UPDATE
from .pods import condition_of, container_of, kubectl, pods_of, rollout_gap
from .scratch import POLL_S
from .shopping import ROLLED_OUT_S, SETTLED_S, live_deployment, open_shop, put_back, set_spec

_ORDERS = "orders"
_PROGRESS_DEADLINE_S = 30
_ALL_AT_ONCE = {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": "100%", "maxSurge": 0}}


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


def roll_out_crash(context: ScenarioContext) -> None:
    """A service ends at once when a setting is invalid."""
    _fail_rollout(context, {"DB_PORT": "none"})


def roll_out_unready(context: ScenarioContext) -> None:
    """No database listens on the pod's own loopback, so the service runs and is never ready."""
    _fail_rollout(context, {"DB_HOST": "127.0.0.1"})


def _fail_rollout(context: ScenarioContext, settings: Mapping[str, str]) -> None:
    orders = live_deployment(context, context.topology.services[_ORDERS].name)
    broken = copy.deepcopy(orders)
    others = [each for each in container_of(broken)["env"] if each["name"] not in settings]
    container_of(broken)["env"] = [*others, *({"name": name, "value": value} for name, value in settings.items())]
    template = broken["spec"]["template"]
    with open_shop(context) as shop:
        with put_back(context, orders):
            with shop.phase(FAILED_ROLLOUT) as seen:
                set_spec(context, orders, template=template, progressDeadlineSeconds=_PROGRESS_DEADLINE_S)
                seen["stalled"] = until(context, lambda: _is_stalled(context, orders), SETTLED_S, POLL_S)
                seen.update(_undo(context, orders))
            with shop.phase(FAILED_ROLLOUT, ALL_AT_ONCE) as seen:
                before = _server_errors(context)
                set_spec(context, orders, template=template, strategy=_ALL_AT_ONCE)
                until(context, lambda: _server_errors(context) > before, SETTLED_S, POLL_S)
                seen.update(_undo(context, orders))
        shop.see_ledger()


def _undo(context: ScenarioContext, deployment: Object) -> Object:
    _rollout(context, "undo", deployment)
    gap, template = _gap(context, deployment), live_deployment(context, name_of(deployment))["spec"]["template"]
    return {"gap": gap, "undone": template == deployment["spec"]["template"]}


def _server_errors(context: ScenarioContext) -> int:
    checkouts = only(context.history.of(context.scenario), ops.CHECKOUT)
    return sum(o.detail["status"] >= HTTPStatus.INTERNAL_SERVER_ERROR for o in checkouts)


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
