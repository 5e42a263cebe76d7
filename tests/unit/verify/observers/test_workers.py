"""Which clients count as rejected, and which are expected back after a drill. The servers' answers are scripted."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

import pytest

from sim.cluster.resources import PODS
from sim.history import only
from sim.servers.discovered.usage_access import ClientSession, Rejection, Rejections, Waits
from sim.servers.redis import ledger
from sim.verify.events import operations as ops
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.observers.clients import needs_of
from sim.verify.observers.reconnection import Reconnecting
from sim.verify.observers.turn_observer import Disturbance
from sim.verify.observers.workers import watch_workers
from tests.unit.samples.verifications.verify_cluster_sample import Sample, pod_of
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, env, service

_ADDRESS = "10.0.0.9"
_RUNNING = [{"name": "main", "restartCount": 0, "started": True, "state": {"running": {}}}]
_WORKER = deployment("worker", env=env(REDIS_HOST="store"))
_IDLE = ClientSession(address=_ADDRESS, port=1, idle_s=30.0)
_POLLING, _CONSUMING = replace(_IDLE, idle_s=0.0), replace(_IDLE, waits=Waits.JOBS)
_SUBSCRIBED = replace(_IDLE, waits=Waits.NOTIFICATIONS)
_PING_WITHOUT_PASSWORD = {"exec": {"command": ["redis-cli", "-h", "store", "ping"]}}


class _Shop:
    """A worker and its Redis, which has the ``sessions`` and has rejected logins at the times ``rejected_s``."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *more: Object, worker: Object = _WORKER, **status: Any) -> None:
        self.sample = Sample(shared=False)
        self.platform = self.sample.run(worker, deployment("store", "redis:7"), service("store", 6379), *more)
        self.sample.put(PODS, pod_of(worker, 0, podIP=_ADDRESS, containerStatuses=_RUNNING, **status))
        self.sample.answer = self._replace_pod
        self.sessions: Callable[[], Sequence[ClientSession]] = list
        self.rejected_s: Sequence[float] = ()
        assert ledger.LEDGER.usage
        usage = replace(
            ledger.LEDGER.usage, sessions=lambda _: self.sessions(), rejections=self._rejected, overhear=None
        )
        monkeypatch.setattr(ledger, "LEDGER", replace(ledger.LEDGER, usage=usage))

    def _rejected(self, _pod: object) -> Rejections:
        now_s = self.sample.time.at_s
        return Rejections([Rejection(str(at_s), _ADDRESS, now_s - at_s) for at_s in self.rejected_s if at_s <= now_s])

    def _replace_pod(self, method: str, _path: str, _body: object) -> bytes:
        if method == "DELETE":
            self.sample.store(PODS).update("DELETED", self.sample.pod("worker-0"))
            self.sample.put(PODS, pod_of(_WORKER, 1, podIP=_ADDRESS, containerStatuses=_RUNNING))
            self.sessions = lambda: [replace(_CONSUMING, port=3)]
        return b""

    def recorded(self, *operations: str) -> list[str]:
        return [each.op for each in self.platform.recorder.history if each.op in operations]

    def drill(self, after: Sequence[ClientSession], from_s: float = 0.0) -> list[str]:
        platform, needs = self.platform, needs_of(self.platform)
        workers = watch_workers(platform, platform.recorder, needs)
        turn = Disturbance(platform.recorder, DrillFacts(""), [platform.real_servers()[0].workload])
        with workers.during(turn):
            workers.before_fault(turn)
        ended_s = self.sample.time.at_s
        self.sessions = lambda: after if self.sample.time.at_s >= ended_s + from_s else []
        Reconnecting(platform, needs, workers).await_programs(platform.recorder, platform.workloads, (), (), Counter())
        workers.after_fault(turn, ())
        return self.recorded(ops.STUCK, ops.RECONNECTED)[:1]


@pytest.mark.parametrize(
    ("rejected_s", "is_reported", "max_wait_s"),
    [
        (range(100), True, 11),
        (range(-60, 100), True, 5),
        (range(0, 100, 10), True, 21),
        ([-14, -12, -8, 0, 16, 48], True, 17),
        ([], False, 0),
        ([-20], False, 0),
        ([0], False, 13),
        (range(-30, -10), False, 0),
        (range(-30, 2), False, 5),
    ],
)
def test_only_failed_logins_that_go_on_are_reported(
    monkeypatch: pytest.MonkeyPatch, rejected_s: Sequence[float], is_reported: bool, max_wait_s: float
) -> None:
    shop = _Shop(monkeypatch)
    shop.rejected_s = rejected_s
    watch_workers(shop.platform, shop.platform.recorder, needs_of(shop.platform))
    assert bool(shop.recorded(ops.LOGIN_REJECTED)) is is_reported
    assert shop.sample.time.at_s - 1 <= max_wait_s


def test_the_logins_of_a_probe_do_not_count(monkeypatch: pytest.MonkeyPatch) -> None:
    shop = _Shop(
        monkeypatch, worker=deployment("worker", env=env(REDIS_HOST="store"), readinessProbe=_PING_WITHOUT_PASSWORD)
    )
    shop.rejected_s = range(-60, 100)
    watch_workers(shop.platform, shop.platform.recorder, needs_of(shop.platform))
    assert not shop.recorded(ops.LOGIN_REJECTED)


def test_what_an_earlier_pod_did_from_the_same_address_does_not_count(monkeypatch: pytest.MonkeyPatch) -> None:
    shop = _Shop(monkeypatch, startTime=datetime.now(UTC).isoformat())
    shop.sessions = lambda: [replace(_CONSUMING, age_s=90.0)]
    watch_workers(shop.platform, shop.platform.recorder, needs_of(shop.platform))
    assert not shop.recorded(ops.CONNECTED)


@pytest.mark.parametrize(
    ("before", "after", "from_s", "expected"),
    [
        (_CONSUMING, [replace(_CONSUMING, port=2)], 40, [ops.RECONNECTED]),
        (_CONSUMING, [_CONSUMING], 0, []),
        (_CONSUMING, [], 0, [ops.STUCK]),
        (_CONSUMING, [replace(_IDLE, port=2)], 0, [ops.STUCK]),
        (replace(_CONSUMING, heartbeat_s=60), [replace(_CONSUMING, port=2)], 125, [ops.RECONNECTED]),
        (_SUBSCRIBED, [], 0, [ops.STUCK]),
        (_POLLING, [replace(_POLLING, port=2)], 5, [ops.RECONNECTED]),
        (_POLLING, [], 0, [ops.STUCK]),
        (_POLLING, [replace(_IDLE, idle_s=500.0)], 0, [ops.STUCK]),
        (_IDLE, [], 0, []),
    ],
)
def test_a_worker_is_expected_to_do_again_what_it_did_by_itself(
    monkeypatch: pytest.MonkeyPatch,
    before: ClientSession,
    after: list[ClientSession],
    from_s: float,
    expected: list[str],
) -> None:
    shop = _Shop(monkeypatch)
    shop.sessions = lambda: [before]
    assert shop.drill(after, from_s) == expected
    assert all(stuck.outcome == "OK" for stuck in only(shop.platform.recorder.history, ops.STUCK))
    assert shop.recorded(ops.CONNECTED) == [ops.CONNECTED]


@pytest.mark.parametrize(("before", "expected"), [(_POLLING, []), (_SUBSCRIBED, []), (_CONSUMING, [ops.STUCK])])
def test_a_program_with_a_service_may_wait_for_its_next_request(
    monkeypatch: pytest.MonkeyPatch, before: ClientSession, expected: list[str]
) -> None:
    shop = _Shop(monkeypatch, service("worker", 80))
    shop.sessions = lambda: [before]
    assert shop.drill([]) == expected


def test_a_client_with_a_new_connection_for_each_command_is_not_waited_for(monkeypatch: pytest.MonkeyPatch) -> None:
    shop = _Shop(monkeypatch)
    shop.sessions = lambda: [replace(_POLLING, port=int(shop.sample.time.at_s))]
    assert shop.drill([]) == []
