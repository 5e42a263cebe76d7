"""How many copies a deployment gets, and which drills a shard."""

from __future__ import annotations

import random
from dataclasses import replace

import pytest

from sim.cluster.inspection.machine_share import Footprint
from sim.engine.host_facts import HostLoad
from sim.support.shard_choice import ShardChoice
from sim.verify.drills.copy_count import CoreWatch, copies_that_fit, copies_with_work
from sim.verify.drills.drill import DrillTarget
from sim.verify.drills.faults import delete, drain
from sim.verify.drills.plan import Planned
from sim.verify.drills.shards import plan_of_shard
from sim.verify.drills.table import DRILLS
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of

_GIB = 2**30
_SHOP = Footprint(
    memory_bytes=2 * _GIB, image_bytes=_GIB, free_memory_bytes=20 * _GIB, free_disk_bytes=60 * _GIB, max_clusters=None
)
(_WEB,) = inventory_of(deployment("web")).workloads


@pytest.mark.parametrize(
    ("footprint", "count"),
    [
        pytest.param({}, 3, id="a small shop"),
        pytest.param({"free_memory_bytes": 9 * _GIB}, 1, id="little memory"),
        pytest.param({"free_disk_bytes": 5 * _GIB}, 1, id="little disk"),
        pytest.param({"max_clusters": 0}, 1, id="few inotify instances"),
    ],
)
def test_the_copies_that_fit(footprint, count):
    assert copies_that_fit(replace(_SHOP, **footprint)) == count


@pytest.mark.parametrize(("drills_s", "start_s", "count"), [(60, 20, 1), (200, 20, 4), (200, 150, 1), (4000, 20, 6)])
def test_a_copy_needs_more_work_than_its_start_takes(drills_s, start_s, count):
    assert copies_with_work(drills_s, start_s) == count


@pytest.mark.parametrize(
    ("cores", "busy_cores", "copies", "watched_s", "room"),
    [
        pytest.param(2, 0.6, 1, 5, 1, id="drills that mostly wait"),
        pytest.param(2, 0.6, 1, 4, 0, id="too early to tell"),
        pytest.param(2, 0.5, 2, 10, 0, id="no more than there are cores"),
        pytest.param(4, 1.6, 2, 10, 1, id="two copies that mostly wait"),
        pytest.param(4, 2.6, 2, 10, 0, id="two that use the cores"),
        pytest.param(2, 1.5, 1, 5, 0, id="beside a busy loop"),
        pytest.param(16, 15.8, 1, 60, 0, id="a large machine that is saturated"),
        pytest.param(16, 2.0, 1, 5, 5, id="a large machine that is idle"),
    ],
)
def test_copies_are_added_by_what_the_cores_have_done_during_the_drills(cores, busy_cores, copies, watched_s, room):
    watch = CoreWatch()
    assert watch.room(HostLoad(cores, 0.0, 0.0, 1), 0.0, copies) == 0
    watch.begin_anew()  # a copy was starting
    assert watch.room(HostLoad(cores, 500.0, 0.0, 1), 100.0, copies) == 0
    assert watch.room(HostLoad(cores, 500 + busy_cores * watched_s, 0.0, 1), 100.0 + watched_s, copies) == room


def _split(turns, count):
    planned = [
        Planned(drill, [DrillTarget(_WEB, (), turn=turn) for turn in range(turns[drill.name])], ()) for drill in DRILLS
    ]
    shards = (plan_of_shard(planned, (), ShardChoice(number + 1, count)) for number in range(count))
    return [{entry.drill.name for entry in shard if entry.targets} for shard in shards]


@pytest.mark.parametrize("seed", range(20))
def test_each_drill_is_in_one_shard_wherever_the_pods_run(seed):
    chance = random.Random(seed)  # noqa: S311 - it must be repeatable
    turns = {drill.name: chance.randrange(4) for drill in DRILLS} | {drain.DRILL.name: 1, delete.DRILL.name: 1}
    count = chance.randint(1, 15)

    shards = _split(turns, count)

    assert all(sum(name in shard for shard in shards) == bool(turns[name]) for name in turns)
    assert shards == sorted(shards, key=lambda shard: not shard)
    assert _split(turns | {delete.DRILL.name: 3}, count) == shards
