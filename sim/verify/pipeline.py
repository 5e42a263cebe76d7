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
from sim.result import LIVE_STEPS, Result, Step, StepRun, all_results, has_live_step, unfinished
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
from sim.verify.saved.inputs import Inputs
from sim.verify.saved.model import NamedValues, OldSide, Saved
from sim.verify.saved.writing import save
from sim.verify.sharding import describe_shard, steps_of_shard
from sim.verify.sources import Sources
from sim.verify.steps.results import unfinished_run
from sim.verify.steps.table import run_steps

if TYPE_CHECKING:
    from sim.verify.checks.judge import VerifyEvidence
    from sim.verify.checks.outcome import Changes
    from sim.verify.incremental.tracker import Tracker
    from sim.verify.upgrade.baseline import Baseline, Comparison, OldResults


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
    """What the steps have found. All of it is redacted. ``old`` is None without ``--against``, or after Ctrl-C."""

    runs: Sequence[StepRun]
    old: OldSide | None
    interrupted: bool


def verify(context: Verification, request: VerifyRequest, on_report: Callable[[Report], None] | None) -> Report:
    """Runs the steps and returns their report, free of secrets. After Ctrl-C it has what was found until then.

    ``on_report`` gets the report so far whenever there may be more in it. That lacks the old side of ``--against``,
    which is verified last.
    """
    prepared = _prepare(context, request, on_report)
    outcome = _run(prepared)
    report = _conclude(prepared, outcome, saves=request.saves)
    if request.fix and not report.interrupted:
        from sim.verify.fixes.fix import with_fixes  # noqa: PLC0415 - only --fix needs its libraries

        return with_fixes(report, prepared.context, request.sources)
    return report


def _prepare(context: Verification, request: VerifyRequest, on_report: Callable[[Report], None] | None) -> _Prepared:
    """Narrows the run for ``--shard`` and ``--since``, reads the old side, and sets the hooks. Raises BadInput."""
    guessed = {unit.name: Guessed.of(unit) for unit in context.units}
    asked = asked_of(context, has_chosen_units=bool(request.sources.units))
    saved = Saved(
        heading=_heading(context, request),
        steps=(),
        acceptances=request.acceptances,
        today=_today(),
        old=None,
        guessed=guessed,
        asked=asked,
    )
    context, saved = _narrowed_to_shard(context, saved)
    tracker = _tracker(context, request)
    if tracker:
        context, saved = _narrowed_to_changes(context, saved, tracker)
    hooks = context.hooks
    if on_report:
        # While the run lasts, what has no evidence yet is not reported as unverified.
        hooks = replace(hooks, on_results=_reporting_hook(replace(saved, asked=None), on_report))
    comparison = None
    if request.baseline:
        from sim.verify.upgrade.baseline import Comparison  # noqa: PLC0415 - only --against needs it

        comparison = Comparison.of(context, request.baseline)
        hooks = comparison.hooks(hooks)
    return _Prepared(replace(context, hooks=hooks), saved, tracker, comparison)


def _narrowed_to_shard(context: Verification, saved: Saved) -> tuple[Verification, Saved]:
    """With ``--shard``, keeps only that shard's steps, and says in the heading which shard it is."""
    shard = context.options.shard
    if not shard:
        return context, saved
    heading = replace(saved.heading, shards=describe_shard(context, shard))
    return replace(context, steps=steps_of_shard(context.steps, shard)), replace(saved, heading=heading)


def _narrowed_to_changes(context: Verification, saved: Saved, tracker: Tracker) -> tuple[Verification, Saved]:
    """With ``--since``, keeps only the workloads that have changed, and carries the others' results over."""
    context = replace(context, hooks=replace(context.hooks, on_images_supplied=tracker.note_images))
    narrowed = tracker.narrow()
    if not narrowed:
        return context, saved
    context = narrowed.applied_to(context)
    context.state.replacements += narrowed.replacements
    heading = replace(saved.heading, since=narrowed.since)
    return context, replace(saved, heading=heading, carried=narrowed.carried)


def _run(prepared: _Prepared) -> _Outcome:
    """Runs the steps, then those of the old side. However that ends, no secret stays in the report's folder."""
    context, comparison = prepared.context, prepared.comparison
    runs: list[StepRun] = []
    old = None
    interrupted = False
    try:
        try:
            runs.extend(run_steps(context))  # after Ctrl-C, the list has those before it
            old_runs = comparison.run_old_side() if comparison else ()
        finally:
            if comparison:
                comparison.upgrade.finish()
                runs = [comparison.upgrade.added_to(run) for run in runs]
        if comparison:
            old = _old_side(prepared, comparison, runs if old_runs is None else old_runs, _redacted(runs))
    except KeyboardInterrupt:
        interrupted = True
        runs += [unfinished_run(step, "Interrupted.") for step in context.steps[len(runs) :]]
    finally:
        safeguard_folder(context.folder)
    return _Outcome(_redacted(runs), old, interrupted)


def _redacted(runs: Iterable[StepRun]) -> list[StepRun]:
    return [replace(run, results=tuple(redacted_results(run.results))) for run in runs]


def _old_side(
    prepared: _Prepared, comparison: Comparison, old_runs: Sequence[StepRun], runs: Sequence[StepRun]
) -> OldSide:
    """The results of what ``--against`` names, once all that seems worse has been measured again."""
    context = prepared.context
    evidence = context.state.evidence() if context.state.evidence else None
    is_whole = all(unit.manifests.is_whole for unit in context.units)

    def side(old: OldResults) -> OldSide:
        by_chance, partial_steps = tuple(sorted(old.by_chance)), tuple(sorted(old.partial_steps))
        return OldSide(comparison.baseline.name, tuple(old.results), is_whole, by_chance, partial_steps)

    def changes_with(old: OldResults) -> Changes:
        against = replace(prepared.saved, old=side(old)).report(runs, evidence).against
        assert against  # noqa: S101 - it has an old side
        return against.changes

    old = comparison.old_results(old_runs, runs, changes_with)
    for rule, subject in dict.fromkeys(key[:2] for key in sorted(old.by_chance)):
        context.note(f"{rule} of {subject} was seen once, and not in two more runs, so it does not count as worse")
    return side(old)


def _conclude(prepared: _Prepared, outcome: _Outcome, *, saves: bool) -> Report:
    """Saves what ``sim judge`` and ``--since`` need, and returns the report. Raises RigError."""
    context = prepared.context
    today = _today()
    evidence = context.state.evidence() if context.state.evidence else None
    notes = list(_notes(prepared, outcome, evidence, today))
    inputs, why_no_inputs = _inputs(prepared, outcome)
    stored_runs = outcome.runs
    if evidence:
        stored_runs = [_without_derived_results(run) for run in outcome.runs]
    saved = replace(
        prepared.saved,
        heading=_final_heading(prepared, outcome, notes, evidence),
        steps=tuple(stored_runs),
        asked=without_secrets(prepared.saved.asked or ()),
        today=today,
        old=outcome.old,
        inputs=inputs,
        why_no_inputs=GATE.redact(why_no_inputs),
        named_values=() if outcome.interrupted else _named_values(prepared, outcome, evidence),
    )
    try:
        if saves:
            save(context.folder, saved, evidence, context.topology_text)
    except OSError as error:
        raise RigError(
            f"the report could not be written to {context.folder} ({error.strerror}).", next_step="free some disk space"
        ) from error
    return with_redacted_paths(saved.report(outcome.runs, evidence))


def _named_values(prepared: _Prepared, outcome: _Outcome, evidence: VerifyEvidence | None) -> tuple[NamedValues, ...]:
    """The values of charts that the findings are about."""
    runs = prepared.saved.joined(outcome.runs, evidence)
    if not any(result.needs_chart_values for result in all_results(runs)):
        return ()
    from sim.verify.fixes.named_values import named_values  # noqa: PLC0415 - only a finding in a chart needs it

    return named_values(prepared.context.units, runs)


def _inputs(prepared: _Prepared, outcome: _Outcome) -> tuple[Inputs | None, str]:
    """The inputs with which a later ``--since`` compares its own, or else why there are none."""
    if prepared.tracker and not outcome.interrupted:
        return prepared.tracker.inputs()
    if prepared.context.options.shard:
        return None, "that run was divided into shards"
    return None, "that run had no live step"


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


def _reporting_hook(saved: Saved, on_report: Callable[[Report], None]) -> Callable[[Step, Iterable[Result]], None]:
    """Returns the hook that gives ``on_report`` a redacted report of all results so far."""
    runs: dict[Step, StepRun] = {}

    def on_results(step: Step, results: Iterable[Result]) -> None:
        so_far = list(results)  # producing them may reveal secrets, which must be known before any is redacted
        runs[step] = StepRun(step, tuple(redacted_results(so_far)))
        on_report(saved.report(list(runs.values()), None))

    return on_results


def _notes(prepared: _Prepared, outcome: _Outcome, evidence: VerifyEvidence | None, today: date) -> Iterator[str]:
    """Yields the notes on the manifests, the run, the accepted findings and the old side."""
    context = prepared.context
    for unit in context.units:
        yield from unit.manifests.notes
    yield from context.supplies.unused.values()
    yield from context.state.notes
    yield from _notes_on_acceptances(prepared, outcome, evidence, today)
    if prepared.comparison and not outcome.interrupted:
        yield from prepared.comparison.notes()


def _notes_on_acceptances(
    prepared: _Prepared, outcome: _Outcome, evidence: VerifyEvidence | None, today: date
) -> Iterable[str]:
    """Says which entries of ``sim-accepted.yaml`` have expired, or match no result."""
    context, saved = prepared.context, prepared.saved
    if not saved.acceptances:
        return ()
    options = context.options
    has_all_drills = not any(
        (options.drills, options.shard, options.minutes, options.workloads, options.left_out.objects)
    )
    ran_everything = len(context.steps) == len(Step) and not outcome.interrupted and has_all_drills
    runs = saved.joined(outcome.runs, evidence)
    cause_of = cause_keys(replace(saved.heading, steps=tuple(settled(runs))))
    results = []
    if not (options.workloads or options.left_out.objects):  # an entry may be for a workload that was left out
        final_runs, _ = saved.decided(runs, evidence)
        unknown = [result for result in all_results(final_runs) if result.status is Status.UNKNOWN]
        results = [*all_results(runs), *unknown]
    return notes_on(
        saved.acceptances, results, today, all_steps=ran_everything, all_drills=has_all_drills, cause_of=cause_of
    )


def _final_heading(
    prepared: _Prepared, outcome: _Outcome, notes: Iterable[str], evidence: VerifyEvidence | None
) -> Report:
    """The heading with what the run has added to it, redacted."""
    context, heading, redact = prepared.context, prepared.saved.heading, GATE.redact
    state = context.state
    written = context.units[0].inventory
    deployed = state.deployed_inventories[0] if state.deployed_inventories else context.inventory
    replacements = [replace(replacement, reason=redact(replacement.reason)) for replacement in state.replacements]
    return replace(
        heading,
        objects=len(written.objects),
        workloads=len(written.workloads),
        workload_rows=workload_rows(deployed),
        supplied=tuple(replace(row, detail=redact(row.detail)) for row in heading.supplied),
        servers=server_rows(evidence.inventory if evidence else written),
        replacements=tuple(replacements),
        notes=tuple(map(redact, dict.fromkeys(notes))),
        interrupted=outcome.interrupted,
        target=state.target,
        timeline=state.stopwatch.spans() if evidence else (),
        since=replace(heading.since, why_all=redact(heading.since.why_all)) if heading.since else None,
        command=replace(heading.command, text=redact(heading.command.text), url=redact(heading.command.url)),
    )


def _without_derived_results(run: StepRun) -> StepRun:
    """The run without the results that ``sim judge`` derives from the history again."""
    if run.step not in LIVE_STEPS:
        return run
    return replace(run, results=tuple(result for result in run.results if result.rule == unfinished(run.step)))


def _today() -> date:
    return datetime.now().astimezone().date()
