"""The checks of the cluster drills, on histories that must fail, must pass, and prove nothing."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import asdict
from typing import Any

import pytest

from sim.checks import operations as ledger_ops
from sim.checks.outages import HEAL, INJECT
from sim.history import Observation
from sim.result import Result
from sim.servers.discovered.clustering import Queue
from sim.verify.checks.survives.data.failover import judge_failover
from sim.verify.checks.survives.data.partition import judge_partition
from sim.verify.checks.survives.data.queues import judge_queues
from sim.verify.checks.survives.data.replica_writes import judge_replica_writes
from sim.verify.checks.survives.full_stop import judge_full_stop
from sim.verify.drills.drill import Drill
from sim.verify.drills.faults import full_stop, partition
from sim.verify.events import operations as ops
from sim.verify.events.common import DEADLOCK
from tests.unit.samples.cluster_manifests import broker, redis, sentinels
from tests.unit.samples.verifications.verify_live_sample import inventory_of, seen

INVENTORY = inventory_of(*redis(), *sentinels(), *broker())
MAIN, BROKER = "StatefulSet shop/main", "StatefulSet shop/broker"
_BUSY = 0.9


def verdicts(results: Iterable[Result]) -> list[tuple[str, str]]:
    return [(each.rule.name, each.severity.value if each.status == "FAIL" else each.status.value) for each in results]


def drilled(drill: Drill, target: str, *, took_place: bool = True, **cause: Any) -> list[Observation]:
    facts = {"evidence": "it was hit", "facts": asdict(drill.facts), "name": drill.name}
    healed = {"message": "", "definite": False, "name": drill.name, **cause}
    return [
        seen(ledger_ops.FAULT, target, ok=took_place, at_s=10, part=drill.name, phase=INJECT, **facts),
        seen(ledger_ops.FAULT, target, ok=not cause, at_s=20, part=drill.name, phase=HEAL, **healed),
    ]


@pytest.mark.parametrize(
    "check", [judge_failover, judge_full_stop, judge_partition, judge_queues, judge_replica_writes]
)
def test_no_evidence_withdraws_no_prediction(check: Any) -> None:
    refused = [*drilled(full_stop.DRILL, BROKER, took_place=False), *drilled(partition.DRILL, BROKER, took_place=False)]
    assert not list(check([], INVENTORY))
    assert not list(check(refused, INVENTORY))


@pytest.mark.parametrize(
    ("replicas", "writes", "verdict"),
    [
        (["copy-0"], (9, 11, 0), "error"),
        (["copy-0"], (20, 0, 11), "error"),
        (["copy-0"], None, "error"),
        (["copy-0"], (0, 0, 0), "UNKNOWN"),
        ([], (20, 0, 0), "PASS"),
        ([], (0, 0, 0), "UNKNOWN"),
    ],
)
def test_writes_through_a_service(replicas: list[str], writes: tuple[int, ...] | None, verdict: str) -> None:
    detail: dict[str, Any] = {"server": MAIN, "clients": ["HOST of web"], "replicas": replicas}
    if writes:
        detail |= dict(zip(("acknowledged", "refused", "astray"), writes, strict=True)) | {"sent": 20, "message": ""}
    history = [seen(ops.WRITTEN_THROUGH, "Service shop/both", part=ops.SURVIVES, **detail)]
    assert verdicts(judge_replica_writes(history, INVENTORY)) == [("writes-reach-replicas", verdict)]


@pytest.mark.parametrize(
    ("own", "verdict"),
    [
        ({"ok": True, "successor": "copy-0"}, "PASS"),
        ({"message": "NOQUORUM", "waited_s": 14, "outside_share": _BUSY}, "error"),
        ({}, "error"),
        ({"outside_share": _BUSY}, "UNKNOWN"),
        ({"allowed_s": 430}, "UNKNOWN"),
    ],
)
def test_a_failover_is_missing_only_once_it_is_impossible_or_overdue(own: dict[str, Any], verdict: str) -> None:
    detail: dict[str, Any] = {"ok": False, "primary": "main-0", "monitor": "Sentinel", "watcher": "", "fix": ""}
    detail |= {"waited_s": 60, "allowed_s": 59, "message": "", **own}
    assert verdicts(judge_failover([seen(ops.FAILOVER, MAIN, **detail)], INVENTORY)) == [("no-failover", verdict)]


@pytest.mark.parametrize(
    ("queue", "pods", "expected"),
    [
        (
            Queue("q", "/", "classic", is_durable=True, is_replicated=False, nodes=("a",)),
            3,
            [("queue-on-one-node", "error")],
        ),
        (Queue("q", "/", "classic", is_durable=True, is_replicated=False, nodes=("a",)), 1, []),
        (
            Queue("q", "/", "classic", is_durable=False, is_replicated=False, nodes=("a",)),
            1,
            [("queue-not-durable", "warning")],
        ),
        (
            Queue("q", "/", "quorum", is_durable=True, is_replicated=True, nodes=("a", "b", "c")),
            3,
            [("queue-on-one-node", "PASS")],
        ),
        (
            Queue(
                "q",
                "/",
                "classic",
                is_durable=True,
                is_replicated=True,
                nodes=("a", "b"),
                replication={"ha-mode": "exactly"},
            ),
            3,
            [("queue-on-one-node", "PASS")],
        ),
        (
            Queue("q", "/", "quorum", is_durable=True, is_replicated=True, nodes=("a",)),
            3,
            [("queue-on-one-node", "PASS"), ("queue-under-replicated", "warning")],
        ),
    ],
)
def test_queues_are_judged_as_the_broker_has_them(queue: Queue, pods: int, expected: list[tuple[str, str]]) -> None:
    found = list(judge_queues([seen(ops.QUEUES, BROKER, pods=pods, queues=[asdict(queue)])], INVENTORY))
    assert verdicts(found) == expected
    assert all(each.aspect == "q" for each in found)


def test_queues_that_were_not_read_are_not_checked() -> None:
    (found,) = judge_queues([seen(ops.QUEUES, BROKER, ok=False, message="no API")], INVENTORY)
    assert (found.status, bool(found.not_checked)) == ("UNKNOWN", True)


@pytest.mark.parametrize(
    ("cause", "held", "expected", "fix"),
    [
        ({}, (0, ""), ("restart-deadlock", "PASS"), ""),
        ({"reason": DEADLOCK, "outside_share": _BUSY}, (2, ""), ("restart-deadlock", "error"), "podManagementPolicy"),
        ({"reason": DEADLOCK}, (0, "pods"), ("restart-deadlock", "error"), "publishNotReadyAddresses"),
        ({"reason": "Unhealthy"}, (2, ""), ("restart-deadlock", "error"), "podManagementPolicy"),
        ({"reason": "Unhealthy", "outside_share": _BUSY}, (2, ""), ("does-not-recover", "UNKNOWN"), ""),
        ({"reason": "Unhealthy"}, (0, ""), ("does-not-recover", "error"), ""),
        ({"reason": "OOMKilled"}, (2, ""), ("does-not-recover", "error"), ""),
    ],
)
def test_a_deadlock_is_told_from_a_slow_start_and_from_a_crash(
    cause: dict[str, Any], held: tuple[int, str], expected: tuple[str, str], fix: str
) -> None:
    drill = full_stop.DRILL
    waiting = seen(ops.HELD_BACK, BROKER, part=drill.name, unready=["b-0"], uncreated=held[0], unpublished=held[1])
    found = list(judge_full_stop([*drilled(drill, BROKER, **cause), waiting], INVENTORY))
    assert verdicts(found) == [expected]
    assert fix in found[0].fix


@pytest.mark.parametrize(
    ("own", "verdict"),
    [
        ({"ok": True}, "PASS"),
        ({}, "error"),
        ({"setting": "cluster_partition_handling is ignore", "outside_share": _BUSY}, "error"),
        ({"outside_share": _BUSY}, "UNKNOWN"),
    ],
)
def test_a_lasting_split_is_an_error_unless_the_machine_may_be_to_blame(own: dict[str, Any], verdict: str) -> None:
    detail: dict[str, Any] = {"ok": False, "part": "partition", "waited_s": 120, "message": "", "setting": "", **own}
    history = [*drilled(partition.DRILL, BROKER), seen(ops.REJOINED, BROKER, **detail)]
    (found,) = judge_partition(history, INVENTORY)
    assert verdicts([found]) == [("split-brain", verdict)]
    assert detail["setting"] in found.message


@pytest.mark.parametrize(
    ("target", "kept", "verdict"),
    [(MAIN, 30, "PASS"), (MAIN, 29, "warning"), (BROKER, 29, "critical"), (BROKER, None, "UNKNOWN")],
)
def test_writes_that_healing_discards_are_lost_however_recent(target: str, kept: int | None, verdict: str) -> None:
    part, ids = "partition", [f"entry-{each}" for each in range(30)]
    history = [
        seen(ledger_ops.CONTROL_WRITE, target, part=ops.SURVIVES, id="control"),
        seen(ledger_ops.CONTROL_INVENTORY, target, part=ops.SURVIVES, whole=[], broken=[]),
        *(
            seen(ledger_ops.WRITE, target, at_s=at_s, part=part, id=each, latency_s=0.0)
            for at_s, each in enumerate(ids)
        ),
        *drilled(partition.DRILL, target),
        seen(ledger_ops.LOAD, target, part=part, of=ledger_ops.WRITE, attempted=30),
        seen(ledger_ops.INVENTORY, target, ok=bool(kept), part=part, whole=ids[:kept], broken=[], rig_error=True),
    ]
    assert verdicts(judge_partition(history, INVENTORY)) == [("writes-lost", verdict)]


@pytest.mark.parametrize(("part", "is_after_failover"), [(ops.SURVIVES, False), ("delete", True)])
def test_writes_that_reach_a_replica_after_a_drill_name_the_failover(part: str, is_after_failover: bool) -> None:
    detail: dict[str, Any] = {"server": MAIN, "clients": ["HOST of web"], "replicas": ["main-0"]}
    (result,) = judge_replica_writes([seen(ops.WRITTEN_THROUGH, "Service shop/both", part=part, **detail)], INVENTORY)
    assert verdicts([result]) == [("writes-reach-replicas", "error")]
    assert result.message.startswith("After a failover (delete)") is is_after_failover
