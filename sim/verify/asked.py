"""Lists, before a run, all that it is asked about: each source, workload, journey and objective."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.units.finding import Unit
from sim.result import LIVE_STEPS, Place, Step
from sim.support.object_id import ObjectId
from sim.support.redaction import GATE
from sim.support.settings.objectives import ANY, keys_for
from sim.support.wording import counted
from sim.verdict import EntryKind
from sim.verify.checks.entries import Asked, objective_handle
from sim.verify.context import Verification
from sim.verify.events.journey_names import journey_target
from sim.verify.images import wanted_image
from sim.verify.options import NO_DRILLS

_NARROWED_BY_WORKLOADS = frozenset({Step.SURVIVES, Step.FAST})


def asked_of(context: Verification, *, has_chosen_units: bool) -> tuple[Asked, ...]:
    """Lists all that needs evidence before the run may pass.

    ``context`` must have the steps of all shards, and must not be narrowed by ``--since`` yet.
    """
    if not context.steps:
        return ()
    live_steps = [step for step in context.steps if step in LIVE_STEPS]
    all_asked = [*_sources(context), *_workloads(context, live_steps), *_journeys(context), *_objectives(context)]
    if live_steps and not has_chosen_units:
        all_asked += _other_units(context.units, live_steps[0])
    return _without_duplicates(all_asked)


def _without_duplicates(all_asked: Sequence[Asked]) -> tuple[Asked, ...]:
    """Several units may share a source. Its first entry is kept, in the position of its last."""
    distinct = {}
    for asked in reversed(all_asked):
        distinct[asked.kind, asked.name] = asked
    return tuple(reversed(distinct.values()))


def without_secrets(all_asked: Sequence[Asked]) -> tuple[Asked, ...]:
    """Redacts the entries as results are redacted, so that they still match: their texts, but not their names."""
    redacted = []
    for asked in all_asked:
        measured = tuple(map(GATE.redact, asked.measured))
        redacted.append(replace(asked, why=GATE.redact(asked.why), fix=GATE.redact(asked.fix), measured=measured))
    return tuple(redacted)


def _sources(context: Verification) -> Iterator[Asked]:
    """Yields each source that could not be read and may have objects, and then each unit that was read."""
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
    """Yields the units with workloads that do not run, since the live steps deploy only the first unit.

    Another overlay of the same files is an alternative to that one, and needs no evidence.
    """
    deployed_files = _workload_files(units[0].inventory)
    for unit in units[1:]:
        other_files = _workload_files(unit.inventory) - deployed_files
        if other_files:
            files = counted(len(other_files), "file")
            yield Asked(
                kind=EntryKind.SOURCE,
                name=f"Unit {unit.name}",
                step=step,
                why=f"Its workloads in {files} did not run: sim has deployed {units[0].name}.",
                fix="Verify each with --unit, or name what is deployed together: sim docs deployments",
            )


def _workload_files(inventory: Inventory) -> set[str]:
    return {inventory.locate(workload.id).file for workload in _workloads_in(inventory)}


def _workloads_in(inventory: Inventory) -> list[Workload]:
    return [*inventory.workloads, *(server.workload for server in inventory.operated)]


def _workloads(context: Verification, live_steps: Sequence[Step]) -> Iterator[Asked]:
    """Yields each workload. Without a live step, reading it is all the evidence that it needs."""
    inventory, options = context.units[0].inventory, context.options
    if not live_steps:
        for workload in _workloads_in(inventory):
            yield Asked(kind=EntryKind.WORKLOAD, name=str(workload.id), step=context.steps[0], is_read=True)
        return
    is_narrowed = bool(options.workloads) and _NARROWED_BY_WORKLOADS.issuperset(live_steps)
    cron_jobs = _cron_jobs_to_run(context)
    for workload in _workloads_in(inventory):
        asked = Asked(
            kind=EntryKind.WORKLOAD,
            name=str(workload.id),
            step=live_steps[0],
            why="It did not run.",
            place=inventory.locate(workload.id),
        )
        stand_ins = _chosen_stand_ins(workload, options.images)
        is_left_out = workload.id in options.left_out.objects
        if workload.id.kind == "CronJob":
            is_left_out = workload.id not in cron_jobs or bool(stand_ins)
            yield replace(asked, step=Step.SURVIVES, is_scheduled=True, is_left_out=is_left_out)
        else:
            yield replace(
                asked,
                chosen_stand_ins=stand_ins,
                fix=_how_to_run(workload, inventory),
                is_left_out=is_left_out or (is_narrowed and workload.id not in options.workloads),
                needs_a_drill=_has_all_drills(context) and not workload.runs_to_completion,
            )


def _cron_jobs_to_run(context: Verification) -> set[ObjectId]:
    """The CronJobs that this run, or any of its shards, runs."""
    if context.options.why_no_cron_jobs:
        return set()
    of_all_shards = replace(context, options=replace(context.options, shard=None))
    return {cron_job.id for cron_job in of_all_shards.cron_jobs}


def _chosen_stand_ins(workload: Workload, images: Mapping[str, str]) -> tuple[str, ...]:
    """The names of the containers for which the user has chosen the stand-in's image."""
    from sim.cluster.drilled import is_stand_in  # noqa: PLC0415 - only a live step needs it

    wanted = {container.name: wanted_image(workload, container, images) for container in workload.containers}
    return tuple(name for name, image in wanted.items() if is_stand_in(image))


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
            is_left_out=_misses_the_named_workloads(context, journey.name),
            needs_a_drill=_has_all_drills(context) or options.drills == (NO_DRILLS,),
        )


def _misses_the_named_workloads(context: Verification, journey_name: str) -> bool:
    """Whether the journey is outside the part, or passes none of the workloads that ``--workload`` names."""
    options = context.options
    if journey_name in options.left_out.journeys:
        return True
    if not options.workloads:
        return False
    from sim.verify.observers.journeys.path import paths_of  # noqa: PLC0415 - only a live step needs it

    journeys = [journey for journey in options.project.journeys or options.journeys if journey.name == journey_name]
    return any(path.workloads.isdisjoint(options.workloads) for path in paths_of(journeys, context.inventory))


def _objectives(context: Verification) -> Iterator[Asked]:
    """Yields each objective of ``sim.toml``, with the servers, Services or journey that it can be measured on."""
    inventory, options = context.units[0].inventory, context.options
    all_servers = [server.workload.id for server in inventory.stateful]
    journey_names = {journey.name for journey in options.project.journeys}
    sends_no_load = NO_DRILLS in options.drills or options.load.max_rate_per_s == 0
    left_out = {*map(str, options.left_out.objects), *map(str, options.left_out.services)}
    left_out.update(f"journey {name}" for name in options.left_out.journeys)
    for key in options.objectives:
        servers = _named_by(key, all_servers)
        measured = [str(server) for server in servers]
        behind_services: set[ObjectId] = set()
        for service in inventory.services:
            if _named_by(key, [service.id]):
                measured.append(str(service.id))
                behind_services.update(workload.id for workload in service.workloads)
        if key in journey_names:
            measured.append(f"journey {key}")
            misses_the_workloads = _misses_the_named_workloads(context, key)
        else:
            misses_the_workloads = bool(options.workloads) and behind_services.isdisjoint(options.workloads)
        needs_http_load = bool(measured) and not servers
        is_outside_the_part = bool(measured) and left_out.issuperset(measured)
        why, fix = _why_not_measured(key, measured)
        yield Asked(
            kind=EntryKind.OBJECTIVE,
            name=f"Objective {key}",
            step=Step.FAST,
            why=why,
            fix=fix,
            measured=tuple(map(objective_handle, measured)),
            is_left_out=is_outside_the_part or (needs_http_load and (sends_no_load or misses_the_workloads)),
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
