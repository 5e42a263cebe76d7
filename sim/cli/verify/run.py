"""Runs ``sim verify``: makes the plan, verifies the manifests, and writes and prints the report."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

import click

from sim.cli.output_file import write_output
from sim.cli.terminal.spinner import say
from sim.cli.verify.baseline import baseline_of
from sim.cli.verify.command_lines import next_command
from sim.cli.verify.options import VerifyOptions
from sim.cli.verify.output import kept_cluster_text, print_report, reporting_news, showing_progress
from sim.cli.verify.plan import Plan, make_plan, with_project_defaults
from sim.errors import EXIT_PASS, EXIT_PLATFORM_FAILED, EXIT_UNKNOWN
from sim.report.folders import new_run_directory, point_latest
from sim.result import has_live_step
from sim.verdict import Status
from sim.verify.context import Hooks, RunState, Verification
from sim.verify.images import notes_on_unmatched
from sim.verify.options import NO_DRILLS, LiveOptions
from sim.verify.pipeline import VerifyRequest, verify
from sim.verify.report import write
from sim.verify.report.formats.document import JSON_FILE
from sim.verify.report.model import Report
from sim.verify.stopwatch import Stopwatch, read_clock

if TYPE_CHECKING:
    from sim.verify.upgrade.baseline import Baseline


EXIT_CODES = {Status.PASS: EXIT_PASS, Status.FAIL: EXIT_PLATFORM_FAILED, Status.UNKNOWN: EXIT_UNKNOWN}
Progress = Callable[[str], None]


@dataclass(frozen=True, slots=True)
class _Finished:
    """A verification whose report is written. ``files``: the text of each by its name."""

    report: Report
    folder: Path
    files: Mapping[str, str]
    kept_cluster: str


def run_verify(options: VerifyOptions) -> int:
    """Does all that the command does, and returns its exit code."""
    options = with_project_defaults(options)
    plan = make_plan(options)
    if options.stack:
        _prepare_stack(options.stack, yes=options.yes)
    with showing_progress(is_long=True) as progress:
        live = _with_chosen_cluster(options, plan, progress)
        if live is None:
            return EXIT_PASS
        finished = _run(options, replace(plan, live=live), progress)
    _present(options, plan, finished)
    if finished.report.interrupted:
        raise KeyboardInterrupt
    return EXIT_CODES[finished.report.status]


def _prepare_stack(stack: str, *, yes: bool) -> None:
    """Asks for consent to drill a developer's stack, and drops the files that were copied into its pods."""
    from sim.cli.manifests.copied_files import drop_copied_files  # noqa: PLC0415
    from sim.cli.manifests.drill import require_drillable  # noqa: PLC0415 - slow to load

    require_drillable(stack, "Applying these manifests and drilling them", yes=yes)
    drop_copied_files(stack, yes=yes)


def _with_chosen_cluster(options: VerifyOptions, plan: Plan, progress: Progress) -> LiveOptions | None:
    """Adds to the live options what sim may do in the user's cluster, if the command line names one.

    Returns None if ``--print-role`` or ``--dry-run`` has printed its answer, so that nothing is left to run.
    """
    if options.deploy:
        from sim.cli.verify.deploy import site_for  # noqa: PLC0415 - slow to load

        site = site_for(options, plan.inventory, progress)
        return replace(plan.live, deploy=site) if site else None
    if options.is_for_users_cluster:
        from sim.cli.verify.on_context import authorization_for  # noqa: PLC0415 - slow to load

        authorization = authorization_for(options, plan.inventory, plan.steps, plan.live)
        return replace(plan.live, shared=authorization) if authorization else None
    return plan.live


def _run(options: VerifyOptions, plan: Plan, progress: Progress) -> _Finished:
    """Verifies the manifests, and writes the report into a new folder."""
    deploys = plan.live.capabilities.deploys_workloads
    with (
        baseline_of(options.against, plan.sources, deploys=deploys, is_complete=options.complete) as baseline,
        _report_folder(options.reports) as folder,
    ):
        context = verification_of(options, plan, folder, progress)
        request = request_of(options, plan, baseline)
        report = verify(context, request, reporting_news(is_comparing=baseline is not None))
        return _Finished(report, folder, write.write_report(report, folder), context.state.kept_cluster)


def _present(options: VerifyOptions, plan: Plan, finished: _Finished) -> None:
    """Prints the report and what can be done next, and writes the copies that were asked for."""
    point_latest(options.reports, finished.folder)
    if options.as_json:
        click.echo(finished.files[JSON_FILE], nl=False)
    else:
        page = finished.folder / write.PAGE_FILE
        command = next_command(plan.sources, options)
        print_report(finished.report, page, everything=options.everything, command=command)
    if plan.kind_advice:
        say(f"\n{plan.kind_advice}")
    elif finished.kept_cluster and not options.stack:
        say(f"\n{kept_cluster_text(finished.kept_cluster, plan.inventory, finished.report)}")
    for form, path in options.copies.items():
        file_name, _ = write.WRITERS[form]
        write_output(path, finished.files[file_name])


def request_of(options: VerifyOptions, plan: Plan, baseline: Baseline | None) -> VerifyRequest:
    """What the pipeline needs to know beyond the steps' own input."""
    return VerifyRequest(
        sources=plan.sources,
        command=plan.command,
        strict=options.strict,
        why_no_topology=plan.compared.why_not,
        acceptances=plan.acceptances,
        baseline=baseline,
        since=plan.since,
        tracks_inputs=not plan.kind_advice,
        fix=options.fix,
    )


def verification_of(options: VerifyOptions, plan: Plan, folder: Path, progress: Progress) -> Verification:
    """The input of the steps, with an empty state."""
    compared = plan.compared
    local_command = plan.sources.command()
    if compared.topology is None:
        local_command += " --no-topology"
    live = plan.live
    if options.stack:
        from sim.develop.starting import with_last_builds  # noqa: PLC0415 - slow to load

        live = with_last_builds(live)
    stopwatch = Stopwatch() if has_live_step(plan.steps) else Stopwatch(read_clock)
    return Verification(
        units=plan.units,
        steps=plan.steps,
        folder=folder,
        options=live,
        server=False if plan.kind_advice else options.server,
        local_command=local_command,
        topology=compared.topology,
        topology_text=compared.text,
        environment=compared.environment,
        documented=compared.documented,
        hooks=_hooks(options, plan, progress),
        state=RunState(notes=list(_notes_on(plan)), stopwatch=stopwatch),
    )


def _hooks(options: VerifyOptions, plan: Plan, progress: Progress) -> Hooks:
    """The hooks that show progress and, for a cluster that stays, save it as a stack."""
    hooks = Hooks(on_progress=progress)
    if not options.keep and not options.reuse:
        return hooks
    from sim.develop.starting import keeping_hooks  # noqa: PLC0415 - slow to load

    return keeping_hooks(hooks, plan.sources, consent=lambda _risks: None, options=plan.live)


def _notes_on(plan: Plan) -> Iterator[str]:
    """Says where the live steps run, and what they leave out."""
    live, left_out = plan.live, plan.live.left_out
    if left_out.names:
        yield f"steps 3 to 6 left out what {', '.join(plan.sources.part)} can do without: {', '.join(left_out.names)}"
    if requests := [*(f"journey {name}" for name in left_out.journeys), *left_out.urls]:
        yield f"left out with their workloads: {', '.join(requests)}"
    yield from plan.notes
    if live.shared:
        yield f"on {live.shared.consent}"
    if live.deploy:
        yield f"deployed to context {live.deploy.context}"
    for image, build in live.obtaining.builds.items():
        if build.target:
            yield f"--build takes {image} from the target {build.target} of {build.dockerfile}"
    yield from notes_on_unmatched(plan.units[0].inventory, live.images)
    if NO_DRILLS in live.drills:
        yield "step 5 only tried the journeys: no fault was injected"
    elif live.drills:
        yield f"step 5 ran only these drills: {', '.join(live.drills)}"
    if live.workloads:
        yield f"step 5 drilled only these workloads: {', '.join(sorted(workload.name for workload in live.workloads))}"


@contextmanager
def _report_folder(reports: Path) -> Iterator[Path]:
    """A new folder for this run, which is removed again if nothing is written to it."""
    folder = new_run_directory(reports, datetime.now(UTC))
    try:
        yield folder
    finally:
        with suppress(OSError):
            folder.rmdir()
