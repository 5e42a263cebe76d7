"""The steps, drills and workloads that the options of ``sim verify`` name. An unknown name raises BadInput."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from sim.cli.options import split_names
from sim.cli.verify.options import VerifyOptions
from sim.errors import BadInput
from sim.manifests.discover.clusters import clusters_of
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.workload_names import names_of, shortest_name
from sim.manifests.pods import may_lead_to_pods
from sim.result import Step
from sim.support.object_id import ObjectId
from sim.support.problems import suggest
from sim.verify.events.operations import CRON_JOBS, OF_OLD_CLUSTER
from sim.verify.options import NO_DRILLS

if TYPE_CHECKING:
    from sim.verify.drills.drill import Drill

_LISTED = 20
_STEPS_BY_NAME = {name: step for step in Step for name in (step.value, str(step.number))}


def chosen_steps(options: VerifyOptions) -> tuple[Step, ...]:
    """Returns the steps that ``--steps``, ``--skip`` and ``--no-topology`` leave. Raises BadInput if none is left."""
    usual = {Step.STARTS, Step.SURVIVES} if NO_DRILLS in split_names(*options.drills) else set(Step)
    left = (_named_steps(options.steps) or usual) - _named_steps(options.skip)
    if options.no_topology:
        left.discard(Step.DOCUMENTED)
    if not left:
        raise BadInput("No step is left to run.", next_step="other --steps or --skip; step 2 needs a topology")
    return tuple(step for step in Step if step in left)


def _named_steps(values: Sequence[str]) -> set[Step]:
    names = split_names(*values)
    for name in names:
        if name not in _STEPS_BY_NAME:
            steps = ", ".join(f"{step.number} or {step}" for step in Step)
            raise BadInput(
                f"There is no step {name!r}{suggest(name, _STEPS_BY_NAME)}.",
                next_step=f"{steps}; for workloads, --part",
            )
    return {_STEPS_BY_NAME[name] for name in names}


def chosen_drills(options: VerifyOptions, steps: Sequence[Step]) -> tuple[str, ...]:
    """Returns the drills that ``--drills`` names; empty for all."""
    if not options.drills:
        return ()
    from sim.verify.drills.table import ALL_DRILLS  # noqa: PLC0415 - slow to load

    names = tuple(dict.fromkeys("hang" if name == "pause" else name for name in split_names(*options.drills)))
    if Step.SURVIVES not in steps:
        raise BadInput("--drills is for step 5, which is skipped.", next_step="add it to --steps, or omit --drills")
    if NO_DRILLS in names:
        if len(names) > 1 or options.fix or options.against or options.shard or options.since:
            what = "--drills none only tries the journeys."
            raise BadInput(what, next_step="omit other drills, --fix, --against, --shard and --since")
        return names
    drills = {drill.option: drill for drill in ALL_DRILLS}
    for name in names or ("",):  # an empty value must not select all
        _require_drill(name, drills, options)
    for name in sorted(OF_OLD_CLUSTER.intersection(names)) if not options.against else ():
        raise BadInput(f"The drill {name} needs an old version.", next_step="--against REVISION, or --against PATH")
    return names


def _require_drill(name: str, drills: Mapping[str, Drill], options: VerifyOptions) -> None:
    """Checks that there is such a drill, and that it may run on the chosen cluster. Raises BadInput."""
    if name == CRON_JOBS:  # the report says where they cannot run
        return
    if name not in drills:
        known = [*drills, CRON_JOBS]
        raise BadInput(f"There is no drill {name!r}{suggest(name, known)}.", next_step=", ".join(known))
    if options.is_for_users_cluster and not options.deploy and drills[name].permissions is None:
        harmless = (option for option, drill in drills.items() if drill.permissions)
        raise BadInput(
            f"The drill {name} runs only on sim's own cluster: it could harm yours.",
            next_step=f"omit --context, or choose among {', '.join(harmless)}",
        )


def chosen_workloads(options: VerifyOptions, steps: Sequence[Step], inventory: Inventory) -> frozenset[ObjectId]:
    """Returns the workloads that ``--workload`` names, with the monitors of a server, such as its Sentinels.

    Empty for all.
    """
    if not options.workloads:
        return frozenset()
    if Step.SURVIVES not in steps:
        raise BadInput("--workload is for step 5, which is skipped.", next_step="add it to --steps")
    drillable = [workload.id for workload in inventory.workloads if not workload.runs_to_completion]
    drillable += [cron_job.id for cron_job in inventory.scheduled]
    drillable += [
        resource for resource in inventory.objects if may_lead_to_pods(resource) and resource not in drillable
    ]
    chosen: set[ObjectId] = set()
    for name in split_names(*options.workloads) or ("",):  # an empty value must not select all
        chosen.update(_workloads_called(name, drillable))
    clusters = (cluster for cluster in clusters_of(inventory) if cluster.server.workload.id in chosen)
    monitors = {watcher.workload.id for cluster in clusters for watcher in cluster.watchers}
    return frozenset(chosen | monitors)


def _workloads_called(name: str, drillable: Sequence[ObjectId]) -> list[ObjectId]:
    if meant := [workload for workload in drillable if name in names_of(workload)]:
        return meant
    names = [shortest_name(workload, drillable) for workload in drillable]
    raise BadInput(
        f"There is no workload {name!r} to drill{suggest(name, names)}.", next_step=", ".join(names[:_LISTED])
    )
