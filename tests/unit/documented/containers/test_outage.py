"""What a resume has to do, from the states of a stack's containers and its faults."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime

from sim.documented.containers.outage import Inspected, Outage, outage_of
from sim.engine import labels
from sim.stacks.undo import ActiveFault, UndoStep
from tests.unit.samples.topologies.plan_sample import plan

_PLAN = plan(only=("redis",))
_REDIS = ("redis",)
_RUNNING = Inspected("running", datetime(2025, 1, 1, tzinfo=UTC))
_EXITED = replace(_RUNNING, state="exited", has_exited_before=True)
_RESTARTED = Inspected("running", datetime(2025, 1, 2, tzinfo=UTC), has_exited_before=True)
_KILL = ActiveFault("kill", _REDIS, (UndoStep("start", "redis"),), "", by_hand=True)


def _outage(pause: Inspected, server: Inspected, *faults: ActiveFault, interrupted: bool = False) -> Outage:
    containers = {labels.pause_name("s", "redis"): pause, labels.container_name("s", "redis"): server}
    return outage_of("s", _PLAN, containers, faults, interrupted=interrupted)


def test_running_stack_has_no_outage_unless_a_resume_was_interrupted() -> None:
    assert not _outage(_RUNNING, _RUNNING)
    assert _outage(_RUNNING, _RUNNING, interrupted=True) == Outage(servers=_REDIS)


def test_exited_server_is_started_unless_a_fault_holds_it() -> None:
    assert _outage(_RUNNING, _EXITED) == Outage(servers=_REDIS)
    assert not _outage(_RUNNING, _EXITED, _KILL)
    assert _outage(_RUNNING, _EXITED, replace(_KILL, by_hand=False)).servers == _REDIS


def test_fault_ends_with_its_pod() -> None:
    assert _outage(_EXITED, _EXITED, _KILL) == Outage(pods=_REDIS, servers=_REDIS, stranded=_REDIS, faults=(_KILL,))


def test_server_that_is_older_than_its_pods_network_is_restarted() -> None:
    assert _outage(_RESTARTED, _RUNNING) == Outage(servers=_REDIS, stranded=_REDIS)
    assert not _outage(_RESTARTED, _RESTARTED)


def test_stack_without_containers_is_not_taken_for_healthy() -> None:
    assert outage_of("s", _PLAN, {}, ()).removed == ("sim-s-redis", "sim-s-redis-pause")
