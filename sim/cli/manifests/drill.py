"""``sim drill`` on a stack of manifests: one drill of ``sim verify``, shown live, with its runbook."""

from __future__ import annotations

import secrets
from collections.abc import Sequence
from contextlib import ExitStack, chdir, closing
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import click

from sim.acceptance import acceptances_of
from sim.checks.operations import FAULT
from sim.cli.runs.drill_view import LiveView, PlainView
from sim.cli.terminal.consent import require_consent
from sim.cli.terminal.progress import console, is_live
from sim.cli.terminal.spinner import say
from sim.cli.verify.output import print_report, showing_progress
from sim.cli.verify.plan import project_of
from sim.develop.attaching import describe_to
from sim.develop.opening import data_at_risk, open_manifests, predicted_risks_of
from sim.develop.stack import ManifestStack
from sim.develop.starting import verification_of
from sim.errors import EXIT_PASS, EXIT_PLATFORM_FAILED, EXIT_UNKNOWN, BadInput
from sim.faults.fault import INJECT
from sim.history import Observation, Outcome, read_history
from sim.report.folders import new_run_directory
from sim.report.runbook_files import HTML_FILE, MARKDOWN_FILE, as_html, as_markdown
from sim.result import Step
from sim.stacks.inventory import meant_manifests
from sim.stacks.saved import active_faults, cluster_state
from sim.support.gated_output import write_gated
from sim.support.stored_files import HISTORY_FILE
from sim.support.wrapping import wrapped
from sim.verdict import Status
from sim.verify.cluster.recorder import FAULT_BEGINS
from sim.verify.context import Hooks
from sim.verify.drills.drill import Drill
from sim.verify.drills.table import ALL_DRILLS
from sim.verify.options import LiveOptions
from sim.verify.pipeline import VerifyRequest, verify
from sim.verify.report import write
from sim.verify.report.formats.runbook import as_operation, drill_runbook
from sim.verify.report.model import Report
from sim.verify.report.repeat_command import RepeatCommand
from sim.verify.sources import Sources

_DRILLS = {drill.option: drill for drill in ALL_DRILLS if drill.option != "upgrade"}
_OF_ANY_LENGTH = ("outage", "hang", "freeze", "429", "503")
_EXIT_CODES = {Status.PASS: EXIT_PASS, Status.FAIL: EXIT_PLATFORM_FAILED, Status.UNKNOWN: EXIT_UNKNOWN}


def is_drill(name: str) -> bool:
    return name in {*_DRILLS, "pause"}


def list_drills(stack_id: str) -> None:
    for name, drill in _DRILLS.items():
        click.echo(wrapped(drill.does, f"{name:<15}", " " * 15))
    click.echo(f"\nsim drill DRILL runs one on stack {stack_id}; workloads may follow the name.")
    click.echo("sim drill --exercise causes an incident for a person to repair: sim docs on-call")


def require_drillable(stack_id: str, action: str, names: Sequence[str] = (), *, yes: bool) -> ManifestStack:
    """Returns the stack, if it runs manifests, has no fault, and its owner agrees. Raises BadInput."""
    if not meant_manifests(stack_id):
        raise BadInput(f"No stack {stack_id!r} runs your manifests.", next_step="sim ls, or sim up PATH")
    stack = open_manifests(stack_id)
    hit = list(map(stack.workload_called, names or stack.workloads.by_name))
    if active_faults.load(stack_id):
        raise BadInput(f"Stack {stack_id} has an active fault.", next_step="sim fault heal --all")
    if cluster_state.developed_in(stack_id):
        pods = [pod for workload in hit for pod in stack.workloads.pod_names(workload)]
        known = dict.fromkeys([*predicted_risks_of(stack, "kill", pods), *data_at_risk(stack, "delete", pods)])
        require_consent(action, [*known, "a loss that a drill finds is real, and the journeys' writes stay"], yes=yes)
    return stack


def run_drill(
    stack_id: str,
    name: str,
    workloads: Sequence[str],
    *,
    lasting_s: float | None,
    seed: int | None,
    reports: Path,
    yes: bool,
) -> int:
    """Returns the exit code."""
    if not is_drill(name):
        raise BadInput(
            f"Stack {stack_id} runs your manifests, and has no drill {name!r}.", next_step=", ".join(_DRILLS)
        )
    drill = _DRILLS["hang" if name == "pause" else name]
    if lasting_s and drill.option not in _OF_ANY_LENGTH:
        what = f"The fault of {name} has its own length."
        raise BadInput(what, next_step=f"omit --for, or one of {', '.join(_OF_ANY_LENGTH)}")
    stack = require_drillable(stack_id, f"The drill {name}", workloads, yes=yes)
    if (sources := stack.deployment.sources) is None or not sources.base.is_dir():
        raise BadInput(f"The files of stack {stack_id} are not known.", next_step=f"sim up PATH --stack {stack_id}")
    folder = new_run_directory(reports, datetime.now(UTC))
    absolute = folder.resolve()
    with chdir(sources.base):
        project, left_out = project_of(sources.folder), stack.deployment.left_out
        options = LiveOptions(
            seed=secrets.randbelow(2**31) if seed is None else seed,
            stack=stack_id,
            reuse=True,
            jobs=1,
            complete=True,
            fault_duration_s=lasting_s,
            drills=(drill.option,),
            workloads=frozenset(stack.workload_called(workload).id for workload in workloads),
            supply=project.supply,
            left_out=left_out,
            urls=left_out.remaining_urls(project.urls),
            journeys=left_out.remaining_journeys(project.journeys),
        )
        report = _verify_live(stack, sources, drill, options, absolute)
    write.write_report(report, folder)
    history = list(read_history(folder / HISTORY_FILE)) if (folder / HISTORY_FILE).exists() else []
    title = f"Runbook: {drill.name}"
    sections = drill_runbook(report, drill.name, history)
    write_gated(folder / MARKDOWN_FILE, as_markdown(title, sections))
    write_gated(folder / HTML_FILE, as_html(title, sections))
    print_report(report, folder / write.PAGE_FILE, everything=False, command=sources.command())
    click.echo(f"Runbook: {folder / MARKDOWN_FILE}")
    if report.interrupted:
        raise KeyboardInterrupt
    return _EXIT_CODES[report.status]


def _verify_live(stack: ManifestStack, sources: Sources, drill: Drill, options: LiveOptions, folder: Path) -> Report:
    request = VerifyRequest(
        sources=sources,
        command=RepeatCommand(sources.command()),
        strict=False,
        why_no_topology="one drill",
        acceptances=acceptances_of(None, project_of(sources.folder)),
        baseline=None,
        since=None,
        tracks_inputs=False,
        fix=False,
    )
    with ExitStack() as preparing:
        progress = preparing.enter_context(showing_progress())
        target = console()
        view = LiveView(target, before_drawing=preparing.close) if is_live(target) else PlainView(say)

        def see(observation: Observation) -> None:
            shown = _as_shown(observation, of_journeys=bool(options.journeys))
            if shown and observation.scenario == drill.name:
                view.see(shown)

        attach = partial(describe_to, saved=stack.deployment, stack_id=stack.id)
        hooks = Hooks(on_progress=progress, attach=attach, on_observation=see)
        context = verification_of(sources, sources.read(), Step.SURVIVES, options, hooks, folder)
        with closing(view):
            return verify(context, request, on_report=lambda _so_far: None)


def _as_shown(observation: Observation, *, of_journeys: bool) -> Observation | None:
    """A fault is recorded only once it is over, so its announcement stands for it."""
    if observation.op == FAULT_BEGINS:
        return replace(
            observation, op=FAULT, detail={"name": observation.scenario, "phase": INJECT, "evidence": "begun"}
        )
    if (observation.op, observation.detail.get("phase"), observation.outcome) == (FAULT, INJECT, Outcome.OK):
        return None
    return as_operation(observation, of_journeys=of_journeys)
