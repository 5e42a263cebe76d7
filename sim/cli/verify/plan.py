"""From the options of ``sim verify`` to what it will do. Bad input is refused here, before anything is started."""

from __future__ import annotations

import os
import secrets
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from sim.acceptance import Acceptance, acceptances_of
from sim.cli.options import named_images, split_names
from sim.cli.terminal.spinner import say, spinner
from sim.cli.verify.baseline import earlier_report
from sim.cli.verify.command_lines import command_for_another_cluster, deploying_command
from sim.cli.verify.contradictions import refuse_contradictions
from sim.cli.verify.images import image_options
from sim.cli.verify.options import VerifyOptions
from sim.cli.verify.output import say_units
from sim.cli.verify.selection import chosen_drills, chosen_steps, chosen_workloads
from sim.cli.verify.topology import Compared, compared_with
from sim.errors import BadInput
from sim.manifests.discover.inventory import Inventory
from sim.manifests.units.finding import Unit
from sim.result import Step, has_live_step
from sim.servers.stores import SUPPLIED_KINDS
from sim.support.settings.project import Project, find_project
from sim.support.shard_choice import ShardChoice
from sim.support.wording import some
from sim.verify.images import notes_on_unmatched, with_repositories
from sim.verify.options import NO_DRILLS, LiveOptions
from sim.verify.report.repeat_command import RepeatCommand
from sim.verify.sources import Sources


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """The manifests as they were read, and what will be done with them."""

    sources: Sources
    units: Sequence[Unit]
    steps: tuple[Step, ...]
    compared: Compared
    live: LiveOptions
    acceptances: tuple[Acceptance, ...]
    since: Path | None
    """The folder of the report that ``--since`` names."""
    command: RepeatCommand
    kind_advice: str
    """How to run the live steps with kind, if sim's nodes cannot run on this machine; else empty."""
    inventory: Inventory
    """That of the unit which the live steps are about, without what they leave out."""
    notes: Sequence[str] = ()


def with_project_defaults(options: VerifyOptions) -> VerifyOptions:
    """The options, with what ``sim.toml`` says where the command line says nothing. Raises BadInput."""
    options = replace(options, reuse=options.reuse or bool(options.stack))
    if options.pull is None and find_project().pull:
        options = replace(options, pull=True)
    return options


def make_plan(options: VerifyOptions, usual_stack: Callable[[Sources, Project], str] | None = None) -> Plan:
    """Checks the options, reads the manifests, and asks which images may be pulled. Raises BadInput.

    ``usual_stack`` names the stack that gets the manifests if the options name none.
    """
    # First all that needs no manifests, so that a mistake in the options shows at once.
    steps = chosen_steps(options)
    refuse_contradictions(options, steps)
    sources = _sources(options)
    project = project_of(sources.folder)
    sources = sources.for_target_of(project)
    acceptances = acceptances_of(options.accepted, project)
    since = earlier_report(options.since, options.against)
    live = _live_options(options, steps, project)
    if NO_DRILLS in live.drills and not live.journeys:
        raise BadInput("--drills none tries the journeys, and sim.toml has none.", next_step="sim docs journeys")

    with spinner("reading the manifests"):
        if Step.ACCEPTED in steps:
            live = with_target(live, sources, project)
        units = sources.read()
        _refuse_unusable(sources, units[0], options.url)
        if live.reuse:
            units = list(_with_values_of_kept_cluster(live.stack, sources, units))
        compared = compared_with(options, units, steps)
    if compared.topology is None:
        steps = tuple(step for step in steps if step is not Step.DOCUMENTED)
    say_units(units, steps)

    if sources.part and usual_stack and not live.stack:
        live = replace(live, stack=usual_stack(sources, project))
    live, staying = _with_part(live, sources, units[0], steps)
    notes = []
    if staying:
        sources = replace(sources, only=(*sources.part, *staying))  # or a Repeat command would lack them
        notes.append(f"the stack keeps what it has already: {some(staying)}. For a smaller one, name a new --stack")
    inventory = live.left_out.removed_from(units[0].inventory)
    live = _with_workloads_and_images(live, options, steps, inventory, units[0].inventory)
    live = replace(live, purpose=_purpose_of(sources))
    command = deploying_command(sources, options)
    kind_advice = ""
    if has_live_step(steps) and not options.is_for_users_cluster:
        from sim.cli.verify.elsewhere import kind_commands  # noqa: PLC0415 - slow to load

        kind_advice = kind_commands(command_for_another_cluster(sources))
        if not kind_advice:
            obtaining = image_options(options, sources.folder, units[0].inventory, project, live)
            live = replace(live, obtaining=obtaining)
    return Plan(
        sources=sources,
        units=units,
        steps=steps,
        compared=compared,
        live=live,
        acceptances=acceptances,
        since=since,
        command=command,
        kind_advice=kind_advice,
        inventory=inventory,
        notes=notes,
    )


def _purpose_of(sources: Sources) -> str:
    return f"{sources.base}: {sources.command()}"


def _with_values_of_kept_cluster(stack: str, sources: Sources, units: Sequence[Unit]) -> Sequence[Unit]:
    """Without them, sim could not tell an edit of a supplied Secret from its own new values, and would apply none."""
    from sim.cluster.own_cluster import kept_for  # noqa: PLC0415 - slow to load
    from sim.develop.generated_values import with_kept_values  # noqa: PLC0415 - slow to load

    name = stack or kept_for(_purpose_of(sources))
    return with_kept_values(name, sources, units) if name else units


def _with_part(live: LiveOptions, sources: Sources, unit: Unit, steps: Sequence[Step]) -> tuple[LiveOptions, list[str]]:
    """Leaves out what the named part does not need, and names what stays for the stack's sake. Raises BadInput."""
    if not (sources.part if has_live_step(steps) else sources.only):
        return live, []
    from sim.verify.part import with_part, workloads_called  # noqa: PLC0415 - slow to load

    if not has_live_step(steps):  # steps 1 and 2 are about all, but a misspelt name is still a mistake
        workloads_called(sources.part, unit.inventory)
        return live, []
    live, staying = with_part(live, unit, sources.part)
    if NO_DRILLS in live.drills and not live.journeys:
        raise BadInput("--drills none tries the journeys, and none enters this part.", next_step="another --part")
    return live, staying


def _with_workloads_and_images(
    live: LiveOptions, options: VerifyOptions, steps: Sequence[Step], inventory: Inventory, whole: Inventory
) -> LiveOptions:
    """Resolves the names of ``--workload`` in the part, and those of ``--image`` in the whole. Raises BadInput."""
    if live.runs_only_cron_jobs and not inventory.scheduled:
        raise BadInput("These manifests have no CronJob to run.", next_step="omit --drills cronjobs")
    workloads = chosen_workloads(options, steps, inventory)
    images = with_repositories(whole, live.images)
    if has_live_step(steps):
        for note in notes_on_unmatched(whole, images):
            say(note)  # the report has it too, but comes only after minutes
    return replace(live, workloads=workloads, images=images)


def plan_without_settings(sources: Sources, acceptances: tuple[Acceptance, ...] = ()) -> Plan:
    """Step 1 of manifests that ``sim.toml`` is not about, such as those that sim has rendered. Raises BadInput."""
    units = sources.read()
    _refuse_unusable(sources, units[0], "")
    return Plan(
        sources=sources,
        units=units,
        steps=(Step.ACCEPTED,),
        compared=Compared(),
        live=LiveOptions(),
        acceptances=acceptances,
        since=None,
        command=RepeatCommand(),
        kind_advice="",
        inventory=units[0].inventory,
    )


def project_of(path: Path) -> Project:
    """The settings that describe the manifests: those of the current folder, or else those beside ``path``.

    Consent, such as ``pull``, comes from the current folder's settings alone.
    """
    current = find_project()
    if current.file or not os.path.exists(path):  # noqa: PTH110 - unlike Path.exists, it never raises
        return current
    return find_project(path)


def _sources(options: VerifyOptions) -> Sources:
    sources = Sources(
        values=options.values,
        release=options.release,
        namespace=options.namespace,
        units=options.units,
        settings=options.settings,
        pull=bool(options.pull),
        may_download=options.pull is not False,
        only=_part_names(options),
    ).with_arguments(options.paths, find_project())
    if options.fix and sources.named.streams:
        raise BadInput("--fix edits files, and a pipe has none.", next_step="name the files: sim docs deployments")
    return sources


def _part_names(options: VerifyOptions) -> tuple[str, ...]:
    names = split_names(*options.part)
    if options.part and not names:  # an empty value must not select all
        raise BadInput("The part to start has no name.", next_step="comma-separated workloads, such as web,worker")
    return names


def _live_options(options: VerifyOptions, steps: Sequence[Step], project: Project) -> LiveOptions:
    """Returns the live options that are known before the manifests are read."""
    project.supply.require_kinds(SUPPLIED_KINDS)
    # A cluster that stays has the manifests' own probes.
    needs_real_probes = options.complete or options.keep or options.reuse or options.context_name
    return LiveOptions(
        seed=secrets.randbelow(2**31) if options.seed is None else options.seed,
        keep=options.keep,
        reuse=options.reuse,
        stack=options.stack,
        images=named_images(options.images),
        supply=project.supply,
        shortens_delays=not needs_real_probes,
        drills=chosen_drills(options, steps),
        complete=options.complete or bool(options.workloads),
        jobs=options.jobs,
        minutes=options.minutes,
        shard=None if options.shard is None else ShardChoice.parse(options.shard),
        urls=() if _leaves_out_a_setup(options, steps, project) else project.urls,
        journeys=project.journeys if Step.SURVIVES in steps else (),
        project=project,
        url=options.url,
        locustfile=options.locustfile,
        workers=options.workers or 0,
        objectives=project.objectives,
        load=project.load,
    )


def _leaves_out_a_setup(options: VerifyOptions, steps: Sequence[Step], project: Project) -> bool:
    """Whether a journey has a setup that this run will not send. The URLs may show what that setup creates.

    Step 5 sends the setups, and so does step 6 before its load.
    """
    is_narrowed = options.context_name or options.stack or options.since
    sends_load = Step.FAST in steps and project.load.max_rate_per_s != 0 and not is_narrowed
    sends_setups = Step.SURVIVES in steps or sends_load
    return any(journey.setup for journey in project.journeys) and not sends_setups


def _refuse_unusable(sources: Sources, unit: Unit, url: str) -> None:
    """Raises BadInput if the unit has no objects, or ``--url`` leads to none of its Services."""
    manifests = unit.manifests
    if not manifests.objects and not manifests.unread:
        raise BadInput(
            f"{', '.join(sources.arguments)}: no Kubernetes objects.",
            evidence="; ".join(manifests.notes),
            next_step="name a kustomization, a Helm chart, a folder of manifests or a file",
        )
    if url:
        from sim.verify.observers.http.http_load import target_of  # noqa: PLC0415 - slow to load

        target_of(url, unit.inventory)  # refused now, not after the drills


def with_target(live: LiveOptions, sources: Sources, project: Project) -> LiveOptions:
    """Adds the target cluster that the settings name, and the other deployments that share it. Raises BadInput."""
    settings = project.target_of(sources.named.name)
    if settings is None:
        return live
    from sim.manifests.target.reading import read_target  # noqa: PLC0415 - only a target needs it

    target = read_target(settings)
    neighbours = []
    for name, deployment in sources.named_deployments().items():
        if name != sources.named.name and project.target_of(name) == settings:
            project.deployments[name].require_files()
            # The command line's options are about the deployment that it names.
            without_options = replace(deployment, values=(), namespace="", units=(), settings=())
            neighbours.append(without_options.read()[0])
    return replace(live, target=target, beside=tuple(neighbours))
