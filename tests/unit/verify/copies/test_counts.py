"""How many copies a deployment gets, and which drills a shard."""

from __future__ import annotations

import random
from dataclasses import replace

import pytest

from sim.backends.kubernetes.inspection.machine_share import Footprint
from sim.support.shard_choice import ShardChoice
from sim.verify.drills.copy_count import copies_for
from sim.verify.drills.drill import Target
from sim.verify.drills.faults import delete, drain
from sim.verify.drills.plan import Planned
from sim.verify.drills.shards import plan_of_shard
from sim.verify.drills.table import DRILLS
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of

_GIB = 2**30
_SHOP = Footprint(
    cpu_s=38,
    memory_bytes=2 * _GIB,
    image_bytes=_GIB,
    cores=2,
    free_memory_bytes=20 * _GIB,
    free_disk_bytes=60 * _GIB,
    max_clusters=None,
)
(_WEB,) = inventory_of(deployment("web")).workloads


@pytest.mark.parametrize(
    ("footprint", "run", "count"),
    [
        pytest.param({}, {}, 3, id="a small shop on two cores"),
        pytest.param({"cpu_s": 70}, {}, 2, id="the same shop after a reboot, with nothing in the page cache"),
        pytest.param({"cores": 16, "free_memory_bytes": 60 * _GIB}, {}, 6, id="on a large machine"),
        pytest.param({"cpu_s": 200}, {}, 1, id="a platform that fills the machine"),
        pytest.param({"free_memory_bytes": 9 * _GIB}, {}, 1, id="little memory"),
        pytest.param({"free_disk_bytes": 5 * _GIB}, {}, 1, id="little disk"),
        pytest.param({"max_clusters": 0}, {}, 1, id="few inotify instances"),
        pytest.param({}, {"lost_share": 0.6}, 1, id="a busy machine"),
        pytest.param({}, {"drills_s": 60}, 1, id="few drills"),
    ],
)
def test_the_number_of_copies(footprint, run, count):
    assert copies_for(replace(_SHOP, **footprint), **{"drills_s": 400, "lost_share": 0.0} | run) == count


def _split(turns, count):
    planned = [
        Planned(drill, [Target(_WEB, (), turn=turn) for turn in range(turns[drill.name])], ()) for drill in DRILLS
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
