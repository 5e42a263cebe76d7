"""The drills ``power-loss`` and ``memory``: whom they suit, and a host that has no disk for the first."""

from __future__ import annotations

from itertools import count
from types import SimpleNamespace

import pytest

from sim.clock import SystemClock
from sim.errors import RigError, Unreachable
from sim.servers.ledger_store import Fullness
from sim.stacks.power_loss import NoDiskError
from sim.verify.drills.drill import Attempt, DrillTarget
from sim.verify.drills.faults import memory, power_loss
from tests.unit.samples.stores_sample import on_pvc, server_of
from tests.unit.samples.verifications.verify_live_sample import deployment

_LOG = ["--appendonly", "yes"]


def _limited(size):
    return {"resources": {"limits": {"memory": size}}}


@pytest.mark.parametrize(
    ("workload", "drills"),
    [
        (on_pvc("mysql:8.0", "/var/lib/mysql", **_limited("512Mi")), ["power-loss"]),
        (deployment("db", "mysql:8.0"), []),
        (on_pvc("redis:7", "/data", args=_LOG, **_limited("1Gi")), ["memory", "power-loss"]),
        (on_pvc("redis:7", "/data", args=_LOG, **_limited("2Gi")), ["power-loss"]),
        (on_pvc("redis:7", "/data"), []),
    ],
)
def test_they_run_only_where_they_can_tell_something(workload, drills):
    server = server_of(workload)
    survey = SimpleNamespace(server_of=lambda _: server)
    assert [each.option for each in (memory.DRILL, power_loss.DRILL) if each.suits(survey, server.workload)] == drills


@pytest.mark.parametrize(("error", "left_out"), [(NoDiskError("no loop device"), True), (RigError("It broke."), False)])
def test_only_a_host_without_loop_devices_leaves_it_out(error, left_out):
    server, closed = server_of(on_pvc("mysql:8.0", "/var/lib/mysql")), []

    def refuse():
        raise error

    cluster = SimpleNamespace()
    cluster.disks_of = lambda *_: SimpleNamespace(move_onto_disks=refuse, close=lambda: closed.append(True))
    view = SimpleNamespace(ready_pods=lambda _: [], is_complete=lambda _: True)
    platform = SimpleNamespace(cluster=cluster, view=view, real_servers=lambda: [server], wait_for=lambda *_: {})
    attempt = Attempt(platform, SimpleNamespace(clock=SystemClock()), [DrillTarget(server.workload, ())], lambda: None)

    power_loss.DRILL.prepare(attempt)
    hit = power_loss.DRILL.inject(attempt)[server.workload.id]

    assert (hit.refusal.strip(), hit.left_out, hit.is_over(), closed) == (error.what, left_out, True, [True])


@pytest.mark.parametrize(("failing", "written_bytes", "is_silent"), [(1, 30, False), (2, 10, True)])
def test_only_the_first_connection_of_a_filler_is_tried_again(failing, written_bytes, is_silent):
    calls = count(1)

    def add():
        if next(calls) == failing:
            raise Unreachable("cache gave no answer.")
        return Fullness(10, 0, 0)

    attempt = SimpleNamespace(recorder=SimpleNamespace(clock=SystemClock()))
    filling = memory._fill(attempt, SimpleNamespace(add=add, clear=lambda: None), most_bytes=30)
    assert (filling.written_bytes, bool(filling.silence)) == (written_bytes, is_silent)
