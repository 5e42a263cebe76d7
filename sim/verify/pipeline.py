"""One verification from beginning to end: prepare it, run its steps, conclude with a report, and try the fixes."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime
from pathlib import Path
from typing import TYPE_CHECKING

from sim.acceptance import Acceptance
from sim.errors import RigError
from sim.manifests.units.draft import draft_of
from sim.manifests.units.guesses import Guessed
from sim.report.redacted_results import redacted_results
from sim.result import LIVE_STEPS, Result, Step, StepRun, has_live_step, unfinished
from sim.support.gated_output import safeguard_folder
from sim.support.redaction import GATE
from sim.verdict import Status
from sim.verify.asked import asked_of, without_secrets
from sim.verify.checks.acceptance import notes_on
from sim.verify.checks.predicted.confirmation import settled
from sim.verify.context import Verification
from sim.verify.report.causes import cause_keys
from sim.verify.report.model import Report
from sim.verify.report.pictures.workloads import workload_rows
from sim.verify.report.redacted_paths import with_redacted_paths
from sim.verify.report.repeat_command import RepeatCommand
from sim.verify.report.rows import server_rows, unit_rows
from sim.verify.saved.model import OldSide, Saved
from sim.verify.saved.writing import save
from sim.verify.sharding import describe_shard, steps_of_shard
from sim.verify.sources import Sources
from sim.verify.steps.results import unfinished_run
from sim.verify.steps.table import run_steps

if TYPE_CHECKING:
    from sim.verify.checks.judge import VerifyEvidence
    from sim.verify.incremental.tracker import Tracker
    from sim.verify.upgrade.baseline import Baseline, Comparison


@dataclass(frozen=True, slots=True, kw_only=True)
class VerifyRequest:
    """What the user has asked for beyond the steps, which see none of it."""

    sources: Sources
    command: RepeatCommand
    strict: bool
    why_no_topology: str
    acceptances: tuple[Acceptance, ...]
    baseline: Baseline | None
    """What ``--against`` names."""
    since: Path | None
    """The folder of the report that ``--since`` names."""
    tracks_inputs: bool
    """False on a machine where sim's nodes cannot run: no later run could build on this one."""
    fix: bool
    saves: bool = True
    """Whether the folder gets what ``sim judge`` needs."""


@dataclass(frozen=True, slots=True)
class _Prepared:
    """A verification that is ready to run. ``saved`` is what is known of its report before the first step."""

    context: Verification
    saved: Saved
    tracker: Tracker | None
    comparison: Comparison | None


@dataclass(frozen=True, slots=True)
class _Outcome:
    """What the steps have found. ``runs`` are redacted already, and ``old_runs`` are those of the old side."""

    runs: Sequence[StepRun]
    old_runs: Sequence[StepRun]
    interrupted: bool


def verify(context: Verification, request: VerifyRequest, tell: Callable[[Report], None] | None) -> Report:
    """Runs the steps and returns their report, free of secrets. After Ctrl-C it has what was found until then.

    ``tell`` gets the report so far whenever there may be more in it. It lacks the old side, which is verified last.
    """
    prepared = _prepare(context, request, tell)
    outcome = _run(prepared)
    report = _conclude(prepared, outcome, saves=request.saves)
    if request.fix and not report.interrupted:
        from sim.verify.fixes.fix import with_fixes  # noqa: PLC0415 - only --fix needs its libraries

        return with_fixes(report, prepared.context, request.sources)
    return report


def _prepare(context: Verification, request: VerifyRequest, tell: Callable[[Report], None] | None) -> _Prepared:
    """Narrows the run for ``--since``, reads the old side for ``--against``, and sets the hooks. Raises BadInput."""
    guessed = {unit.name: Guessed.of(unit) for unit in context.units}
    asked = asked_of(context, has_chosen_units=bool(request.sources.units))
    saved = Saved(_heading(context, request), (), request.acceptances, _today(), old=None, guessed=guessed, asked=asked)
    if shard := context.options.shard:
        shards = describe_shard(context, shard)
        saved = replace(saved, heading=replace(saved.heading, shards=shards))
        context = replace(context, steps=steps_of_shard(context.steps, shard))
    tracker = _tracker(context, request)
    if tracker:
        context = replace(context, hooks=replace(context.hooks, on_images_supplied=tracker.note_images))
        if narrowed := tracker.narrow():
            context = narrowed.applied_to(context)
            context.state.replacements += narrowed.replacements
            saved = replace(saved, heading=replace(saved.heading, since=narrowed.since), carried=narrowed.carried)
    hooks = context.hooks
    if tell:
        hooks = replace(hooks, on_results=_reporting_hook(replace(saved, asked=None), tell))
    comparison = None
    if request.baseline:
        from sim.verify.upgrade.baseline import Comparison  # noqa: PLC0415 - only --against needs it

        comparison = Comparison.of(context, request.baseline)
        upgrade = comparison.upgrade
        hooks = replace(hooks, predict_upgrade=upgrade.predictions, after_last_step=upgrade.run_control)
    return _Prepared(replace(context, hooks=hooks), saved, tracker, comparison)


def _run(prepared: _Prepared) -> _Outcome:
    """Runs the steps, then those of the old side. However that ends, no secret stays in the report's folder."""
    context, comparison = prepared.context, prepared.comparison
    runs: list[StepRun] = []
    old_runs: Sequence[StepRun] = ()
    interrupted = False
    try:
        runs.extend(run_steps(context))  # after Ctrl-C, the list has those before it
        if comparison:
            old_runs = comparison.old_runs(runs)
    except KeyboardInterrupt:
        interrupted = True
        runs += [unfinished_run(step, "Interrupted.") for step in context.steps[len(runs) :]]
    finally:
        if comparison:
            runs = [comparison.upgrade.added_to(run) for run in runs]
        safeguard_folder(context.folder)
    redacted = [replace(run, results=tuple(redacted_results(run.results))) for run in runs]
    return _Outcome(redacted, old_runs, interrupted)


def _conclude(prepared: _Prepared, outcome: _Outcome, *, saves: bool) -> Report:
    """Saves what ``sim judge`` and ``--since`` need, and returns the report. Raises RigError."""
    context = prepared.context
    today = _today()
    evidence = context.state.evidence() if context.state.evidence else None
    notes = list(_notes(prepared, outcome, evidence, today))
    inputs = None
    why_no_inputs = "that run was divided into shards" if context.options.shard else "that run had no live step"
    if prepared.tracker and not outcome.interrupted:
        inputs, why_no_inputs = prepared.tracker.inputs()
    saved = replace(
        prepared.saved,
        heading=_final_heading(prepared, outcome, notes, evidence),
        steps=tuple(map(_without_derived_results, outcome.runs) if evidence else outcome.runs),
        asked=without_secrets(prepared.saved.asked or ()),
        today=today,
        old=_old_side(prepared, outcome),
        inputs=inputs,
        why_no_inputs=GATE.redact(why_no_inputs),
    )
    try:
        if saves:
            save(context.folder, saved, evidence, context.topology_text)
    except OSError as error:
        raise RigError(
            f"the report could not be written to {context.folder} ({error.strerror}).", next_step="free some disk space"
        ) from error
    return with_redacted_paths(saved.report(outcome.runs, evidence))


def _heading(context: Verification, request: VerifyRequest) -> Report:
    """What a report says before any step has run."""
    settings = context.options.project.file
    folder = settings.parent if settings else request.sources.base
    return Report(
        paths=request.sources.arguments,
        started_at=datetime.now(UTC).isoformat(timespec="seconds"),
        topology=context.topology.name if context.topology else "",
        environment=context.environment,
        seed=context.options.seed,
        strict=request.strict,
        why_no_topology=request.why_no_topology,
        command=request.command,
        units=unit_rows(context.units),
        servers=server_rows(context.inventory),
        supplied=context.supplies.rows,
        deployments_draft=draft_of(context.units, folder) if context.units[0].is_found else "",
    )


def _tracker(context: Verification, request: VerifyRequest) -> Tracker | None:
    """What records the inputs of the live steps; None if none of them runs."""
    if not request.tracks_inputs or context.options.shard:
        return None
    if not has_live_step(context.steps):
        if request.since:
            context.note("--since changes nothing for steps 1 and 2: they always run in full")
        return None
    from sim.verify.incremental.tracker import Tracker  # noqa: PLC0415 - slow to load

    return Tracker(context, request.sources, request.since)


def _reporting_hook(saved: Saved, tell: Callable[[Report], None]) -> Callable[[Step, Iterable[Result]], None]:
    """The hook that gives ``tell`` a redacted report of all results so far."""
    runs: dict[Step, StepRun] = {}

    def on_results(step: Step, results: Iterable[Result]) -> None:
        so_far = list(results)
        runs[step] = StepRun(step, tuple(redacted_results(so_far)))
        tell(saved.report(list(runs.values()), None))

    return on_results


def _notes(prepared: _Prepared, outcome: _Outcome, evidence: VerifyEvidence | None, today: date) -> Iterator[str]:
    """The notes on the manifests, the run, the accepted findings and the old side."""
    context, saved = prepared.context, prepared.saved
    for unit in context.units:
        yield from unit.manifests.notes
    yield from context.supplies.unused.values()
    yield from context.state.notes
    has_all_drills = not (context.options.drills or context.options.shard or context.options.workloads)
    ran_everything = len(context.steps) == len(Step) and not outcome.interrupted and has_all_drills
    runs = saved.joined(outcome.runs, evidence)
    cause_of = cause_keys(replace(saved.heading, steps=tuple(settled(runs))))
    final_runs, _ = saved.decided(runs, evidence) if saved.acceptances else ((), ())
    unknown = [result for result in _results(final_runs) if result.status is Status.UNKNOWN]
    results = [] if context.options.workloads else [*_results(runs), *unknown]  # an entry may be for one of the others
    yield from notes_on(saved.acceptances, results, today, all_steps=ran_everything, cause_of=cause_of)
    if prepared.comparison and not outcome.interrupted:
        yield from prepared.comparison.notes()


def _final_heading(
    prepared: _Prepared, outcome: _Outcome, notes: Iterable[str], evidence: VerifyEvidence | None
) -> Report:
    """The heading with what the run has added to it, redacted."""
    heading, inventory, redact = prepared.saved.heading, prepared.context.units[0].inventory, GATE.redact
    replacements = prepared.context.state.replacements
    return replace(
        heading,
        objects=len(inventory.objects),
        workloads=len(inventory.workloads),
        workload_rows=workload_rows(
            next(iter(prepared.context.state.deployed_inventories), prepared.context.inventory)
        ),
        supplied=tuple(replace(row, detail=redact(row.detail)) for row in heading.supplied),
        servers=server_rows(evidence.inventory if evidence else inventory),
        replacements=tuple(replace(replacement, reason=redact(replacement.reason)) for replacement in replacements),
        notes=tuple(map(redact, dict.fromkeys(notes))),
        interrupted=outcome.interrupted,
        target=prepared.context.state.target,
        timeline=prepared.context.state.stopwatch.spans() if evidence else (),
        since=replace(heading.since, why_all=redact(heading.since.why_all)) if heading.since else None,
        command=replace(heading.command, text=redact(heading.command.text), url=redact(heading.command.url)),
    )


def _old_side(prepared: _Prepared, outcome: _Outcome) -> OldSide | None:
    if prepared.comparison is None or outcome.interrupted:
        return None
    return OldSide(
        name=prepared.comparison.baseline.name,
        results=tuple(redacted_results(_results(settled(outcome.old_runs)))),
        new_is_whole=all(unit.manifests.is_whole for unit in prepared.context.units),
    )


def _without_derived_results(run: StepRun) -> StepRun:
    """The run without the results that ``sim judge`` derives from the history again."""
    if run.step not in LIVE_STEPS:
        return run
    return replace(run, results=tuple(result for result in run.results if result.rule == unfinished(run.step)))


def _results(runs: Sequence[StepRun]) -> list[Result]:
    return [result for run in runs for result in run.results]


def _today() -> date:
    return datetime.now().astimezone().date()
