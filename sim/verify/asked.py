"""Lists, before a run, all that it is asked about: each source, workload, journey and objective."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.cluster.drilled import is_stand_in
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.units.finding import Unit
from sim.result import Place, Step
from sim.support.object_id import ObjectId
from sim.support.redaction import GATE
from sim.support.settings.objectives import ANY, keys_for
from sim.support.wording import counted
from sim.verdict import EntryKind
from sim.verify.checks.entries import Asked, objective_handle
from sim.verify.checks.judge import LIVE_STEPS
from sim.verify.context import Verification
from sim.verify.events.journeys import journey_target
from sim.verify.images import wanted_image
from sim.verify.options import NO_DRILLS

_NARROWED_BY_WORKLOADS = frozenset({Step.SURVIVES, Step.FAST})


def asked_of(context: Verification, *, has_chosen_units: bool) -> tuple[Asked, ...]:
    """``context`` has the steps of all shards, and nothing that ``--since`` has narrowed yet."""
    if not context.steps:
        return ()
    live_steps = [step for step in context.steps if step in LIVE_STEPS]
    asked = [*_sources(context), *_workloads(context, live_steps), *_journeys(context), *_objectives(context)]
    if live_steps and not has_chosen_units:
        asked += _other_units(context.units, live_steps[0])
    distinct = {(one.kind, one.name): one for one in reversed(asked)}
    return tuple(reversed(distinct.values()))


def without_secrets(asked: Sequence[Asked]) -> tuple[Asked, ...]:
    """As the results are redacted: their texts, aspects and facts, but not their subjects."""
    return tuple(
        replace(one, why=GATE.redact(one.why), fix=GATE.redact(one.fix), measured=tuple(map(GATE.redact, one.measured)))
        for one in asked
    )


def _sources(context: Verification) -> Iterator[Asked]:
    step = context.steps[0]
    for unit in context.units:
        for unread in (*unit.manifests.failures, *unit.manifests.ignored):
            if unread.hides_objects:
                yield Asked(
                    kind=EntryKind.SOURCE,
                    name=unread.entry_name(unit.base),
                    step=step,
                    why=f"It was not read: {unread.message.removesuffix('.')}.",
                    fix=unread.next_step,
                    place=Place(unread.location.relative_to(unit.base), unread.location.line),
                )
    for unit in context.units:
        if unit.manifests.read:
            yield Asked(kind=EntryKind.SOURCE, name=f"Source {unit.name}", step=step, is_read=True)


def _other_units(units: Sequence[Unit], step: Step) -> Iterator[Asked]:
    """The live steps deploy only the first. Another overlay of the same files is an alternative to that."""
    deployed_files = _workload_files(units[0].inventory)
    for unit in units[1:]:
        if others := _workload_files(unit.inventory) - deployed_files:
            yield Asked(
                kind=EntryKind.SOURCE,
                name=f"Unit {unit.name}",
                step=step,
                why=f"Its workloads in {counted(len(others), 'file')} did not run: sim has deployed {units[0].name}.",
                fix="Verify each with --unit, or name what is deployed together: sim docs deployments",
            )


def _workload_files(inventory: Inventory) -> set[str]:
    return {inventory.locate(workload.id).file for workload in _workloads_in(inventory)}


def _workloads_in(inventory: Inventory) -> list[Workload]:
    return [*inventory.workloads, *(server.workload for server in inventory.operated)]


def _workloads(context: Verification, live_steps: Sequence[Step]) -> Iterator[Asked]:
    inventory, options = context.units[0].inventory, context.options
    is_narrowed = bool(options.workloads) and _NARROWED_BY_WORKLOADS.issuperset(live_steps)
    cron_jobs = set() if options.why_no_cron_jobs else {each.id for each in _of_all_shards(context).cron_jobs}
    for workload in _workloads_in(inventory):
        asked = Asked(kind=EntryKind.WORKLOAD, name=str(workload.id), step=context.steps[0], is_read=True)
        if not live_steps:
            yield asked
            continue
        place = inventory.locate(workload.id)
        asked = replace(asked, step=live_steps[0], is_read=False, why="It did not run.", place=place)
        stand_ins = [
            each.name for each in workload.containers if is_stand_in(wanted_image(workload, each, options.images))
        ]
        if workload.id.kind == "CronJob":
            is_left_out = workload.id not in cron_jobs or bool(stand_ins)
            yield replace(asked, step=Step.SURVIVES, is_scheduled=True, is_left_out=is_left_out)
            continue
        yield replace(
            asked,
            chosen_stand_ins=tuple(stand_ins),
            fix=_how_to_run(workload, inventory),
            is_left_out=is_narrowed and workload.id not in options.workloads,
            needs_a_drill=_has_all_drills(context) and not workload.runs_to_completion,
        )


def _of_all_shards(context: Verification) -> Verification:
    return replace(context, options=replace(context.options, shard=None))


def _how_to_run(workload: Workload, inventory: Inventory) -> str:
    if workload in inventory.workloads:
        return "--all lists what was skipped, and why."
    return "sim runs only some operators (sim docs operators). For another, verify it with an overlay, or accept it."


def _has_all_drills(context: Verification) -> bool:
    options = context.options
    return Step.SURVIVES in context.steps and not (options.drills or options.workloads)


def _journeys(context: Verification) -> Iterator[Asked]:
    options = context.options
    for journey in options.project.journeys or options.journeys:
        yield Asked(
            kind=EntryKind.JOURNEY,
            name=journey_target(journey.name),
            step=Step.SURVIVES,
            why="None of its writes was counted after a drill.",
            fix="Try it alone: --drills none",
            measured=(f"journey {journey.name}",),
            is_left_out=_is_beside_the_named_workloads(context, journey.name),
            needs_a_drill=_has_all_drills(context) or options.drills == (NO_DRILLS,),
        )


def _is_beside_the_named_workloads(context: Verification, journey_name: str) -> bool:
    options = context.options
    if not options.workloads:
        return False
    from sim.verify.observers.journeys.path import paths_of  # noqa: PLC0415 - only a live step needs it

    journeys = [journey for journey in options.project.journeys or options.journeys if journey.name == journey_name]
    return any(path.workloads.isdisjoint(options.workloads) for path in paths_of(journeys, context.inventory))


def _objectives(context: Verification) -> Iterator[Asked]:
    inventory, options = context.units[0].inventory, context.options
    servers = [server.workload.id for server in inventory.stateful]
    journeys = {journey.name for journey in options.project.journeys}
    sends_no_load = NO_DRILLS in options.drills or options.load.max_rate_per_s == 0
    for key in options.objectives:
        of_servers = _named_by(key, servers)
        services = [service for service in inventory.services if _named_by(key, [service.id])]
        measured = [*map(str, of_servers), *(str(service.id) for service in services)]
        reach = {workload.id for service in services for workload in service.workloads}
        is_beside = bool(options.workloads) and reach.isdisjoint(options.workloads)
        if key in journeys:
            measured.append(f"journey {key}")
            is_beside = _is_beside_the_named_workloads(context, key)
        why, fix = _why_not_measured(key, measured)
        yield Asked(
            kind=EntryKind.OBJECTIVE,
            name=f"Objective {key}",
            step=Step.FAST,
            why=why,
            fix=fix,
            measured=tuple(map(objective_handle, measured)),
            is_left_out=bool(measured) and not of_servers and (sends_no_load or is_beside),
        )


def _named_by(key: str, candidates: Sequence[ObjectId]) -> list[ObjectId]:
    return [candidate for candidate in candidates if key in keys_for(candidate.name, candidate.created_in)]


def _why_not_measured(key: str, measured: Sequence[str]) -> tuple[str, str]:
    if key == ANY:
        return "It applies to servers and to --url, and neither was measured.", "Name a Service or a journey instead."
    if not measured:
        return "It names no server, Service or journey.", "Correct its name under objectives in sim.toml."
    fix = "A Service needs a path under urls in sim.toml. Your own cluster or stack needs load.max_rate_per_s."
    return "Nothing was measured against it.", fix
