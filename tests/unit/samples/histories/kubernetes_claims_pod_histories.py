"""Histories of the scenarios ``kubernetes/*`` whose pods run, and the changes that must keep them from passing."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from sim.scenarios.kubernetes.checks import autoscaler, availability, backups, policies, shopping
from sim.scenarios.kubernetes.checks.node_count import TINY_NODES

from sim.checks import operations as ops
from sim.history import Observation, Outcome
from tests.unit.samples.histories.kubernetes_claims_histories import FAILED, OK, UNSURE, Case, change, seen


def _policies() -> Case:
    def edges(*answers: str) -> list[dict[str, Any]]:
        return [{"edge": str(at), "allowed": at == 0, "answer": answer} for at, answer in enumerate(answers)]

    enforced, control = edges("open", "timed out", "timed out"), {"control": policies.NO_POLICIES}
    return Case(
        [
            *(seen(ops.POD_CONNECTIONS, phase=at, edges=enforced) for at in (policies.AT_START, policies.PUT_BACK)),
            seen(ops.POD_CONNECTIONS, edges=edges("open", "open", "open"), control=policies.NO_POLICIES),
        ],
        {
            "1 is denied": change({"phase": policies.PUT_BACK}, edges=edges("open", "open", "timed out")),
            "0 is allowed": change({"phase": policies.AT_START}, edges=edges("timed out", "timed out", "timed out")),
        },
        [change(control, edges=enforced), change(control, edges=edges("open", "open", "refused"))],
    )


def _drains() -> Case:
    in_turn, at_once = {"how": availability.IN_TURN}, {"how": availability.AT_ONCE}
    kept = {"min_available": 2, "ready_before": 3, "fewest_ready": 2, "emptied": True, "refusals": 1, "message": ""}
    details: list[dict[str, Any]] = [
        kept | in_turn,
        kept | at_once | {"emptied": False},
        kept | at_once | {"fewest_ready": 0, "refusals": 0, "control": availability.NO_BUDGET},
    ]
    return Case(
        [seen(ops.NODE_DRAIN, **detail) for detail in details],
        {
            "down to 1, below 2": change(in_turn, fewest_ready=1),
            "down to 0, below 2": change(at_once, fewest_ready=0),
            "could not be drained": change(in_turn, emptied=False, fewest_ready=3),
        },
        [change({"control": availability.NO_BUDGET}, fewest_ready=2)],
        {
            "not the PDB that blocked it": change(at_once, refusals=0),
            "no pod was evicted": change(at_once, fewest_ready=3),
            "no drain was seen": change(in_turn, UNSURE),
        },
    )


def _spread() -> Case:
    even = {"a": 2, "b": 1, "c": 1}
    return Case(
        [
            *(seen(ops.POD_SPREAD, phase=phase, pods=even) for phase in (availability.CREATED, availability.UPDATED)),
            seen(ops.POD_SPREAD, phase=availability.CREATED, pods={"a": 3, "b": 0}, control=availability.ONE_ZONE),
        ],
        {"2 in a, 1 in b, 0 in c": change({"phase": availability.UPDATED}, pods={"a": 2, "b": 1, "c": 0})},
        [change({"control": availability.ONE_ZONE}, pods=even)],
        {"nothing to spread": change({}, pods={"a": 3})},
    )


def _loss() -> Case:
    loss: dict[str, Any] = {"nodes": ["node-1"], "noticed_s": 22.0, "allowed_s": 35.0, "toleration_s": 5}
    control = availability.DEFAULT_TOLERATION
    return Case(
        [
            seen(ops.NODE_LOSS, replicas=3, survivors=2, replaced_s=7.0, **loss),
            seen(ops.NODE_LOSS, replicas=1, survivors=0, replaced_s=None, control=control, **loss),
        ],
        {"lost all its pods": change({}, survivors=0), "still lacked a pod 35 s": change({}, replaced_s=None)},
        [change({"control": control}, replaced_s=7.0)],
        {"had no pod on node-1": change({}, survivors=3)},
    )


def _autoscaler() -> Case:
    bounds: dict[str, Any] = {"min_replicas": 3, "max_replicas": 15, "targets": {"cpu": 70, "memory": 80}}

    def usage(pods: int, *percents: int) -> list[dict[str, list[int]]]:
        return [{"cpu": [percent] * pods, "memory": [5] * pods} for percent in percents]

    def plateau(phase: str, samples: object, control: str = "") -> Observation:
        requests = {"cpu": 100, "memory": 100}
        detail = {"phase": phase, "usage_milli": samples, "requests_milli": requests, "control": control}
        return seen(ops.SCALING_PLATEAU, "it", OK, 0.0, **detail, **bounds)

    step, loaded, idle = {"op": ops.SCALING_STEP}, {"phase": autoscaler.LOADED}, {"phase": autoscaler.IDLE}
    return Case(
        [
            seen(ops.SCALING_STEP, current=3, desired=5, percents={"cpu": 110, "memory": 5}, message="", **bounds),
            plateau(autoscaler.LOADED, usage(5, 40, 40, 66)),
            plateau(autoscaler.IDLE, usage(3, 0, 0)),
            plateau(autoscaler.LOADED, usage(3, 110, 105), autoscaler.NO_AUTOSCALER),
        ],
        {
            "from 3 to 6 pods, and the model to 5": change(step, desired=6),
            "5 pods stayed at 95 % CPU, where the model wants 7": change(loaded, usage_milli=usage(5, 95, 95, 70)),
            "5 pods stayed at 0 % CPU, where the model wants 3": change(idle, usage_milli=usage(5, 0, 0)),
        },
        [change({"control": autoscaler.NO_AUTOSCALER}, usage_milli=usage(3, 72, 72))],
        {
            "lacked a metric": change(step, percents={"memory": 5}),
            "the load was too low": change(step, desired=3, percents={"cpu": 72, "memory": 5}),
            "no steady state": change(loaded, UNSURE),
        },
    )


def _ledger(orders: Sequence[str], control: str = "") -> list[Observation]:
    moved = [{"kind": "sold", "reference": order} for order in orders]
    return [
        seen(ops.ORDERS, items=[{"order_id": order, "state": "confirmed"} for order in orders], control=control),
        seen(ops.DELIVERIES, items=[{"order_id": order} for order in orders], control=control),
        seen(ops.STOCK, phase="after", on_hand=7, reserved=0, movements=moved, control=control),
    ]


def _shopping(name: str, control: str, **done: Any) -> Case:
    """Each phase lasts ten seconds. The orders are called after the second in which they were accepted."""
    ended: dict[str, Any] = {"sells_after": True, "gap": "", **done}
    orders = ("1", "11", "12")
    phase, lost = {"target": name}, [{"order_id": order, "state": "confirmed"} for order in orders[1:]]
    return Case(
        [
            seen(ops.STOCK, phase="before", on_hand=10),
            *(seen(ops.CHECKOUT, t_s=float(order), order_id=order, status=201) for order in orders),
            *(seen(ops.CHECKOUT, f"at {t_s}", FAILED, t_s, status=409) for t_s in (2, 13)),
            seen(ops.CHECKOUT, "at 21", UNSURE, 21, status=504),
            seen(ops.SHOPPING_PHASE, shopping.CALM, t_s=9, began_s=0, sells_after=True),
            seen(ops.SHOPPING_PHASE, name, t_s=19, began_s=10, **ended),
            seen(ops.SHOPPING_PHASE, name, t_s=29, began_s=20, control=control, **ended),
            *_ledger(orders),
        ],
        {
            "no such order: 1": change({"op": ops.ORDERS}, items=lost),
            "no checkout succeeded": change(phase, sells_after=False),
            "0 ready": change(phase, gap="0 ready"),
            "1 of 3 checkouts failed (502)": change({"target": "at 13"}, UNSURE, status=502),
        },
        [change({"target": "at 21"}, FAILED, status=409)],
        {"already before": change({"target": "at 2"}, UNSURE, status=504)},
    )


def _failed_rollout() -> Case:
    case = _shopping(shopping.FAILED_ROLLOUT, shopping.ALL_AT_ONCE, stalled=True, undone=True)
    phase = {"target": shopping.FAILED_ROLLOUT}
    more = {"was not stopped": change(phase, stalled=False), "did not bring": change(phase, undone=False)}
    return replace(case, failing={**case.failing, **more})


def _drain_while_buying() -> Case:
    case = _shopping(shopping.DRAIN, "unused", node="node-1", emptied=True, evicted=["mysql"], message="")
    phase = {"target": shopping.DRAIN}
    failing = {words: each for words, each in case.failing.items() if "checkouts failed" not in words}
    return Case(
        [*change({"target": "at 13"}, UNSURE, status=502)(case.good), *_ledger((), shopping.EMPTY_DIR)],
        failing | {"could not be drained": change(phase, emptied=False)},
        [lambda _: [*case.good, *_ledger(("1", "11", "12"), shopping.EMPTY_DIR)]],
        {"no pod left": change(phase, evicted=[])},
    )


def _backups() -> Case:
    restored, control = {"written": [1, 2], "message": ""}, {"control": backups.DUMP_ALONE}
    return Case(
        [
            seen(ops.BACKUP, log="Saved"),
            seen(ops.RESTORE, "orders", found=[1], control=backups.DUMP_ALONE, written=[1, 2], message=""),
            seen(ops.RESTORE, "orders", OK, 0.0, found=[1, 2], **restored),
        ],
        {
            "lacks 1 of 2 rows": change({"op": ops.RESTORE}, found=[2]),
            "1 rows from after": change({"op": ops.RESTORE}, found=[1, 2, 3]),
            "could not be restored: ERROR": change({"op": ops.RESTORE}, FAILED, found=[], message="ERROR"),
            "failed: no dump": change({"op": ops.BACKUP}, FAILED, log="no dump"),
        },
        [change(control, found=[1, 2])],
        {"no rows": change({"op": ops.RESTORE}, written=[], found=[])},
    )


def _node_count() -> Case:
    def tried(per_zone: int, outcome: Outcome, control: str = "") -> Observation:
        size = {"per_zone": per_zone, "nodes": 3 * per_zone, "cpus": 4, "memory_gib": 16}
        found = {"pods": 60, "zones_lost": 3, "missing_at_maxima": 0, "why": "Insufficient cpu", "left_out": []}
        return seen(ops.NODE_COUNT, "production", outcome, 0.0, control=control, **size, **found)

    return Case(
        [tried(8, OK), tried(4, OK), tried(2, FAILED), tried(3, FAILED), tried(15, FAILED, TINY_NODES)],
        {"even 45 nodes are not enough": lambda _: [tried(8, FAILED), tried(15, FAILED)]},
        [change({"control": TINY_NODES}, OK)],
        {
            "has not ended": lambda _: [tried(8, FAILED)],
            "fewer nodes were not tried": lambda history: list(history[:2]),
            "no zone was lost": change({"per_zone": 4}, zones_lost=0),
            "not placed: Deployment web": change({"per_zone": 4}, left_out=["Deployment web"]),
        },
    )


WITH_PODS: Mapping[str, Case] = {
    "network-policies": _policies(),
    "drain-budget": _drains(),
    "backups": _backups(),
    "spread": _spread(),
    "autoscaler": _autoscaler(),
    "node-loss": _loss(),
    "zone-loss": _loss(),
    "node-count": _node_count(),
    "rolling-update": _shopping(shopping.UPDATE, shopping.RECREATE, old_pods=2, old_pods_left=0),
    "failed-rollout": _failed_rollout(),
    "unready-rollout": _failed_rollout(),
    "drain-while-buying": _drain_while_buying(),
}
