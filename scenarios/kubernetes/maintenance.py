"""Drains the node that has the orders' database while customers buy, and gives it back."""

from __future__ import annotations

import copy
from dataclasses import replace

from sim.cluster.resources import DEPLOYMENTS, PODS, STATEFUL_SETS, Object, name_of, namespace_of
from sim.history import History
from sim.scenario import ScenarioContext
from sim.support.waiting import poll

from .budgets import cordoned, drain
from .checks.shopping import DRAIN, EMPTY_DIR
from .pods import ready_pods, selector_of, wait_for_rollout
from .shopping import ROLLED_OUT_S, Shop, live_deployment, open_shop, put_back, set_spec

_ORDERS = "orders"
_POLL_S = 2.0


def drain_while_buying(context: ScenarioContext) -> None:
    service = context.topology.services[_ORDERS]
    database = live_deployment(context, context.topology.databases[str(service.database)].deployment)
    with open_shop(context) as shop:
        with shop.phase(DRAIN) as seen:
            seen.update(_drain_and_give_back(context, ready_pods(context, database)[0]["spec"]["nodeName"]))
        shop.see_ledger()
        _see_ledger_without_volume(shop, database, live_deployment(context, service.name))


def _drain_and_give_back(context: ScenarioContext, node: str) -> Object:
    """A pod whose volume is in that node's zone may have to wait until the node is back."""
    before = _pods_on(context, node)
    with cordoned(context, [node]):
        emptied, complaints = drain(context, [node], ROLLED_OUT_S)
        evicted = sorted(before - _pods_on(context, node))
    gap = poll(
        lambda: _short_of_pods(context),
        context.clock,
        deadline_s=ROLLED_OUT_S,
        satisfied=lambda gap: not gap,
        poll_s=_POLL_S,
    )
    return {"node": node, "emptied": emptied, "message": complaints[-300:], "evicted": evicted, "gap": gap}


def _pods_on(context: ScenarioContext, node: str) -> set[str]:
    return set(map(name_of, context.cluster.api.items(PODS, fieldSelector=f"spec.nodeName={node}")))


def _short_of_pods(context: ScenarioContext) -> str:
    workloads = [each for kind in (DEPLOYMENTS, STATEFUL_SETS) for each in context.cluster.api.items(kind)]
    short = [name_of(each) for each in workloads if each["status"].get("readyReplicas", 0) < each["spec"]["replicas"]]
    return f"short of ready pods: {', '.join(short)}" if short else ""


def _see_ledger_without_volume(shop: Shop, database: Object, service: Object) -> None:
    """The control: the database's pod is replaced once more, with an emptyDir. Its claim is kept, and put back."""
    context, template = shop.context, copy.deepcopy(database["spec"]["template"])
    template["spec"]["volumes"] = [
        {"name": volume["name"], "emptyDir": {}} if "persistentVolumeClaim" in volume else volume
        for volume in template["spec"]["volumes"]
    ]
    aside = replace(context, history=History())
    with put_back(context, database):
        set_spec(context, database, template=template)
        wait_for_rollout(context, database, ROLLED_OUT_S)
        # A service creates its tables when it starts.
        selector = {"labelSelector": selector_of(service)}
        context.cluster.api.request("DELETE", PODS.path(namespace_of(service)), parameters=selector)
        wait_for_rollout(context, service, ROLLED_OUT_S)
        replace(shop, sale=replace(shop.sale, context=aside)).see_ledger()
    wait_for_rollout(context, service, ROLLED_OUT_S)
    for seen in aside.history:
        context.history.append(replace(seen, detail={**seen.detail, "control": EMPTY_DIR}))
