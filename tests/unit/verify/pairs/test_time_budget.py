"""Which turns a pair has, and which of all turns run in the time of ``--minutes``."""

from sim.verify.drills.faults import pairs
from sim.verify.drills.learned import Learned
from sim.verify.drills.plan import plan, turns_of
from sim.verify.drills.schedule import Schedule, ScheduledTurn
from sim.verify.drills.survey import Survey
from sim.verify.drills.table import chosen_drills
from sim.verify.drills.time_budget import by_risk, drawn_pairs
from sim.verify.events.event import TrackId
from sim.verify.observers.clients import needs_of
from tests.unit.samples.verifications.verify_cluster_sample import Sample
from tests.unit.samples.verifications.verify_live_sample import deployment, env, service

_TRACK = TrackId(1, 0)
_SHOP = (
    *(each for name in ("cache", "store") for each in (deployment(name, "redis:7"), service(name, 6379))),
    deployment("web", env=env(CACHE_HOST="cache", REDIS_HOST="store")),
    deployment("worker", env=env(REDIS_HOST="store")),
)


def _planned(*drills, calls=()):
    platform = Sample(shared=False).run(*_SHOP)
    ids = {workload.name: workload.id for workload in platform.workloads}
    platform.seen_calls.update((ids[client], ids[server]) for client, server in calls)
    survey = Survey(platform.view, platform.inventory, platform.real_servers(), (), None, needs_of(platform))
    return plan(chosen_drills(drills), survey, platform.workloads), ids


def _named(turns):
    return [(drill.option, *(target.workload.name for target in targets)) for drill, targets in turns]


def _schedule(planned, left_s):
    schedule = Schedule(time_left_s=lambda: left_s)
    schedule.add(ScheduledTurn(*turn, 0, number) for number, turn in enumerate(turns_of(planned, ()), 1))
    return schedule


def test_a_pair_hits_a_dependency_with_its_clients_also_one_that_was_only_seen_to_call_it():
    planned, _ = _planned("outage+delete", calls=[("worker", "cache")])
    expected = [("outage+delete", name, "web", "worker") for name in ("cache", "store")]
    assert _named(turns_of(planned, ())) == expected


def test_it_leaves_out_a_client_of_which_nothing_has_worked_in_the_outage():
    planned, ids = _planned("outage+delete")
    learned = Learned({(ids["web"], ids["cache"]): False, (ids["worker"], ids["store"]): False})
    narrowed = [(drill, drill.narrow(learned, (), targets)) for drill, targets in turns_of(planned, ())]
    assert _named(narrowed) == [("outage+delete",), ("outage+delete", "store", "web")]


def test_a_changed_workload_goes_first_then_what_it_needs():
    planned, ids = _planned("freeze", "outage", "kill")
    assert _named(by_risk(turns_of(planned, ()), {ids["worker"]})) == [
        ("freeze", "web", "worker"),
        ("outage", "store"),
        ("kill", "cache", "store"),
        ("outage", "cache"),
    ]


def test_the_seed_decides_the_order_of_the_further_pairs():
    planned, _ = _planned(*(drill.option for drill in pairs.FURTHER))
    first, again, other = (_named(drawn_pairs(planned, seed)) for seed in (1, 1, 2))
    assert first == again != other
    assert len(set(first)) == len(pairs.FURTHER) * 3
    assert ("hang+kill", "store", "worker") in first


def test_a_turn_that_does_not_fit_is_left_and_a_shorter_one_runs():
    schedule = _schedule(_planned("kill", "hang", "freeze")[0], left_s=20)
    taken = [turn.drill.option for turn in iter(lambda: schedule.take(_TRACK), None)]
    assert (taken, [turn.drill.option for turn in schedule.left_for_time()]) == (["kill", "freeze"], ["hang", "hang"])


def test_the_first_turn_runs_even_without_time():
    schedule = _schedule(_planned("kill", "freeze")[0], left_s=-5)
    assert [schedule.take(_TRACK).drill.option, schedule.take(_TRACK)] == ["kill", None]


def test_a_fault_that_destroys_nothing_fills_the_wait_for_writes():
    schedule = _schedule(_planned("kill", "outage")[0], left_s=float("inf"))
    assert [schedule.take(_TRACK, has_a_gap=has_a_gap).drill.option for has_a_gap in (True, False)] == [
        "outage",
        "kill",
    ]
