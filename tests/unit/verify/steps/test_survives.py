"""Which workloads step 5 takes for running, and what it says meanwhile, on a cluster's objects in memory."""

from __future__ import annotations

from dataclasses import replace
from unittest.mock import MagicMock, Mock

import pytest

from sim.cluster.resources import PODS
from sim.errors import RigError
from sim.history import Outcome
from sim.verify.drills.drill import Attempt, DrillTarget
from sim.verify.drills.faults import kill
from sim.verify.drills.runner import DrillRunner
from sim.verify.drills.schedule import Schedule, ScheduledTurn
from sim.verify.drills.survey import Survey
from sim.verify.drills.track import Track
from sim.verify.events import operations as ops
from sim.verify.options import LiveOptions
from sim.verify.steps.drill_site import still_running
from sim.verify.steps.survives import notes_on_shapes
from tests.unit.samples.verifications.verify_cluster_sample import Sample, pod_of
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, seen

WEB = deployment("web")


def _runner(platform, running, clients):
    return DrillRunner(
        platform=platform,
        survey=Survey(platform.view, platform.inventory, (), (), None),
        ledgers=Mock(),
        journeys=Mock(working=(), has_pending_writes=False),
        clients=clients,
        running=running,
        restarts=MagicMock(),
        options=LiveOptions(),
    )


@pytest.mark.parametrize(
    ("start", "returns", "running", "waits"),
    [(Outcome.OK, True, ["web"], True), (Outcome.OK, False, [], True), (Outcome.FAILED, True, [], False)],
)
def test_a_workload_that_has_started_gets_time_to_be_ready_again(start, returns, running, waits):
    sample = Sample(shared=False)
    platform = sample.run(WEB)
    platform.recorder.history.append(seen(ops.START, WEB, ok=start is Outcome.OK, part=ops.STARTS))
    sample.put(PODS, pod_of(WEB, 0, conditions=[{"type": "Ready", "status": "False"}]))
    if returns:
        sample.time.then = lambda: sample.put(PODS, pod_of(WEB, 0))
    began_s = sample.time.now_s()

    assert [each.name for each in still_running(platform)] == running
    assert (sample.time.now_s() > began_s) is waits


def test_a_wait_says_what_is_awaited_and_its_limit_only_once_it_is_long():
    sample = Sample(shared=False)
    lines = []
    platform = replace(sample.run(WEB), say=lines.append)
    ready_at_s = sample.time.now_s() + 31

    platform.wait_for(platform.workloads, lambda _: sample.time.now_s() >= ready_at_s, "rollout", goal="to recover")

    assert list(dict.fromkeys(lines)) == [
        "rollout: waiting for web to recover",
        "rollout: waiting up to 90 s more for web to recover",
        "rollout: ready",
    ]


def test_drills_are_counted_without_gaps_and_keep_their_turns_in_the_history():
    lines = []
    platform = replace(Sample(shared=False).run(WEB, deployment("dropped-out")), say=lines.append)
    workloads = {workload.name: workload for workload in platform.workloads}
    names = enumerate(("web", "dropped-out", "web", "web"), 1)
    schedule = Schedule(
        turns=[ScheduledTurn(kill.DRILL, [DrillTarget(workloads[name], ())], 0, number) for number, name in names]
    )
    runner = _runner(platform, [workloads["web"]], Mock())
    attempts = Mock()

    Track(runner=runner, schedule=schedule, attempts=attempts, unconfirmed=list, after_turn=lambda: None).work()

    assert lines == [f"drill {count}, pod killed: web" for count in ("1 of 4", "2 of 3", "3 of 3")]
    assert [call.args[1] for call in attempts.run_until_decided.call_args_list] == [1, 3, 4]


@pytest.mark.parametrize(("exceeds_limit", "ending"), [(True, "too many requests"), (False, "injected")])
def test_no_fault_follows_if_the_error_limit_is_exceeded_while_a_backlog_is_built(monkeypatch, exceeds_limit, ending):
    monkeypatch.setattr("sim.verify.drills.runner.under_load", MagicMock())
    platform = Sample(shared=False).run(WEB)
    drill = replace(kill.DRILL, inject=Mock(side_effect=RigError("injected")))
    clients = MagicMock()
    watch = clients.watching.return_value.__enter__.return_value
    watch.fault_s = None

    def check():
        if exceeds_limit and watch.fault_begins.called:
            raise RigError("too many requests have failed")

    attempt = Attempt(platform, platform.recorder, [DrillTarget(platform.workloads[0], ())], check)
    with pytest.raises(RigError, match=ending):
        _runner(platform, list(platform.workloads), clients)._attempt(drill, attempt)


def test_the_note_on_shapes_tells_workloads_of_one_name_apart():
    cache, db = (workload.id for workload in inventory_of(deployment("cache"), deployment("db")).workloads)
    other_db = replace(db, namespace="books")

    notes = notes_on_shapes({other_db: db, cache: db}, [cache, db, other_db])

    assert list(notes) == ["shop/db was drilled for books/db, cache, of the same shape; --complete drills each"]
