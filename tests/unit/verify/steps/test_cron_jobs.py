"""Which CronJobs a run is asked about, and on which clusters none may run."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from sim.clock import SystemClock
from sim.history import History
from sim.result import Step
from sim.support.shard_choice import ShardChoice
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.context import Hooks, RunState, Verification
from sim.verify.deployment.deploy import deployed
from sim.verify.events.cron_jobs import CronJobSkipped
from sim.verify.options import LiveOptions
from sim.verify.scope import Scope
from sim.verify.steps.cron_jobs import run_cron_jobs
from sim.verify.supplied.model import Supplies
from tests.unit.samples.verifications.verify_live_sample import cron_job, deployment, inventory_of, known

_WEB, _BACKUP, _REPORT, _SUSPENDED = deployment("web"), cron_job("backup"), cron_job("report"), cron_job("suspended")
_SUSPENDED["spec"]["suspend"] = True
_INVENTORY = inventory_of(_WEB, _BACKUP, _REPORT, _SUSPENDED)


def _verification(step: Step = Step.SURVIVES, scope: Scope | None = None, **options: Any) -> Verification:
    unit: Any = SimpleNamespace(inventory=_INVENTORY)
    return Verification(
        units=[unit],
        steps=(step,),
        folder=Path(),
        options=LiveOptions(**options),
        server=None,
        scope=scope,
        topology=None,
        environment="production",
        documented=lambda _: None,
        hooks=Hooks(on_progress=lambda _: None),
        state=RunState(supplies=[(unit, Supplies())]),
    )


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, ["backup", "report"]),
        ({"step": Step.STARTS}, []),
        ({"drills": ("kill",)}, []),
        ({"drills": ("kill", "cronjobs")}, ["backup", "report"]),
        ({"workloads": frozenset({known(_WEB)})}, []),
        ({"workloads": frozenset({known(_BACKUP)})}, ["backup"]),
        ({"shard": ShardChoice.parse("1/2")}, ["backup", "report"]),
        ({"shard": ShardChoice.parse("2/2")}, []),
        ({"scope": Scope(drilled=frozenset({known(_REPORT)}))}, ["report"]),
    ],
)
def test_the_options_choose_among_those_that_are_not_suspended(options: dict[str, Any], expected: list[str]) -> None:
    assert [chosen.name for chosen in _verification(**options).cron_jobs] == expected


@pytest.mark.parametrize("options", [{"shared": object()}, {"deploy": object()}, {"reuse": True}, {"stack": "shop"}])
def test_none_runs_where_the_data_may_be_the_users(options: dict[str, Any]) -> None:
    """Any use of this cluster would raise an error."""
    context = _verification(**options)
    recorder = Recorder(History(), SystemClock(), 0.0)
    unusable: Any = SimpleNamespace(endpoint=None)
    context.state.opened[deployed] = Deployed(
        unusable, unusable, unusable, recorder, _INVENTORY, {}, context.say, context.note
    )

    run_cron_jobs(context, ())

    assert len(CronJobSkipped.all_in(recorder.history)) == 2
