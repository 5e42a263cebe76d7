"""Where the scheduler puts the gateway's pods, and how soon those of a lost node or zone are replaced."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection

from sim.checks import operations as ops
from sim.cluster.resources import NODES, Object, name_of
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.support.waiting import poll, wait_until

from .budgets import cordoned
from .checks.availability import CREATED, DEFAULT_TOLERATION, DEFAULT_TOLERATION_S, ONE_ZONE, UPDATED
from .pods import condition_of, kubectl, largest_environment, ready_pods, small, start, twin, wait_for_rollout
from .scratch import DEADLINE_S, POLL_S, Scratch, scratch

_UPDATES = 3
_UNREACHABLE = "node.kubernetes.io/unreachable"
_TAINT_EVERY_S = 10.0
"""The node controller taints one node of a zone in this time (``--node-eviction-rate``)."""
_TO_START_S = 30.0


def _gateway(place: Scratch) -> Object:
    place.open([place.namespace])
    return small(place.context, place.named("Deployment", place.context.topology.gateway.name))


def see_spread(context: ScenarioContext) -> None:
    with scratch(context, largest_environment(context.topology)) as place:
        deployment, zones = _gateway(place), context.cluster.nodes
        start(place, [deployment])
        _record_spread(context, deployment, CREATED)
        for _ in range(_UPDATES):
            kubectl(context, "rollout", "restart", "--namespace", place.namespace, f"deployment/{name_of(deployment)}")
            wait_for_rollout(context, deployment)
            _record_spread(context, deployment, UPDATED)
        control = twin(deployment, "in-one-zone")
        with cordoned(context, (node for node, zone in zones.items() if zone != min(zones.values()))):
            start(place, [control])
        _record_spread(context, control, CREATED, ONE_ZONE)


def _record_spread(context: ScenarioContext, deployment: Object, phase: str, control: str = "") -> None:
    zones = context.cluster.nodes
    counted = Counter(zones[pod["spec"]["nodeName"]] for pod in ready_pods(context, deployment))
    pods = {zone: counted[zone] for zone in sorted(set(zones.values()))}
    context.record(ops.POD_SPREAD, name_of(deployment), Outcome.OK, control=control, phase=phase, pods=pods)


def lose_node(context: ScenarioContext) -> None:
    _lose(context, whole_zone=False)


def lose_zone(context: ScenarioContext) -> None:
    _lose(context, whole_zone=True)


def _lose(context: ScenarioContext, *, whole_zone: bool) -> None:
    with scratch(context, largest_environment(context.topology)) as place:
        deployment, zones = _gateway(place), context.cluster.nodes
        start(place, [deployment])
        node = min(pod["spec"]["nodeName"] for pod in ready_pods(context, deployment))
        lost = [name for name in zones if name == node or (whole_zone and zones[name] == zones[node])]
        control = _patient(deployment)
        with cordoned(context, set(zones) - {node}):
            start(place, [control])
        with context.cluster.powered_off(*lost):
            _follow_loss(context, deployment, control, lost)
        wait_until(
            lambda: next((name for name in lost if not _takes_pods(context, name)), None),
            "The nodes are back",
            context.clock,
            deadline_s=DEADLINE_S,
            poll_s=POLL_S,
            next_step="sim cluster status",
        )


def _patient(deployment: Object) -> Object:
    """One pod with the toleration that it would get in a cluster with Kubernetes' defaults."""
    found = twin(deployment, "default-toleration")
    toleration = {"key": _UNREACHABLE, "operator": "Exists", "effect": "NoExecute"}
    found["spec"]["replicas"] = 1
    found["spec"]["template"]["spec"]["tolerations"] = [toleration | {"tolerationSeconds": DEFAULT_TOLERATION_S}]
    return found


def _follow_loss(context: ScenarioContext, deployment: Object, control: Object, lost: Collection[str]) -> None:
    clock, began_s = context.clock, context.clock.now_s()
    tolerations = ready_pods(context, deployment)[0]["spec"]["tolerations"]
    toleration_s = next(each["tolerationSeconds"] for each in tolerations if each.get("key") == _UNREACHABLE)
    allowed_s = toleration_s + _TAINT_EVERY_S * (len(lost) - 1) + _TO_START_S
    watched = {"": deployment, DEFAULT_TOLERATION: control}
    survivors = {name: _ready_elsewhere(context, each, lost) for name, each in watched.items()}
    noticed_s = began_s + wait_until(
        lambda: next((name for name in lost if _takes_pods(context, name)), None),
        "The control plane has detected the loss",
        clock,
        deadline_s=DEADLINE_S,
        poll_s=POLL_S,
        next_step="sim cluster status",
    )
    for name, each in watched.items():
        replicas = each["spec"]["replicas"]
        replaced = poll(
            lambda each=each: _ready_elsewhere(context, each, lost) >= each["spec"]["replicas"],  # type: ignore[misc]
            clock,
            deadline_s=noticed_s + allowed_s - clock.now_s(),
            poll_s=POLL_S,
        )
        context.record(
            ops.NODE_LOSS,
            name_of(each),
            Outcome.OK,
            control=name,
            nodes=list(lost),
            replicas=replicas,
            survivors=survivors[name],
            noticed_s=round(noticed_s - began_s, 1),
            replaced_s=round(clock.now_s() - noticed_s, 1) if replaced else None,
            allowed_s=allowed_s,
            toleration_s=DEFAULT_TOLERATION_S if name else toleration_s,
        )


def _ready_elsewhere(context: ScenarioContext, deployment: Object, lost: Collection[str]) -> int:
    return sum(pod["spec"]["nodeName"] not in lost for pod in ready_pods(context, deployment))


def _takes_pods(context: ScenarioContext, name: str) -> bool:
    node = context.cluster.api.get(NODES, "", name)
    return node is not None and condition_of(node, "Ready").get("status") == "True" and not node["spec"].get("taints")
