"""One verification from beginning to end: the steps, the old side, accepted findings, redaction."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime
from typing import TYPE_CHECKING

from sim.errors import BadInput, RigError
from sim.result import Origin, Result, Step, StepRun, unfinished
from sim.verify.checks.acceptance import Acceptance, notes_on
from sim.verify.checks.judge import LIVE_STEPS
from sim.verify.checks.predicted.confirmation import settled
from sim.verify.context import Verification
from sim.verify.events import operations as ops
from sim.verify.redaction import Redactor
from sim.verify.report.causes import cause_keys
from sim.verify.report.model import Report, server_rows, unit_rows
from sim.verify.report.pictures.workloads import workload_rows
from sim.verify.saved.folder import OldSide, Saved, save
from sim.verify.sources import Sources
from sim.verify.steps.table import run_steps
from sim.verify.upgrade.sides import Upgrade

if TYPE_CHECKING:
    from sim.verify.incremental.tracker import Tracking

_OLD_FOLDER = "old"


@dataclass(frozen=True, slots=True)
class Baseline:
    """The old side: manifests that are verified too, or the steps of an earlier report."""

    name: str
    given: Sources | Sequence[StepRun]


def verify(
    context: Verification,
    heading: Report,
    acceptances: Sequence[Acceptance],
    baseline: Baseline | None,
    tell: Callable[[Report], None] | None = None,
    *,
    tracking: Tracking | None = None,
) -> Report:
    """``heading`` with what the steps found, free of secrets. After Ctrl-C it has what was found until then.

    ``tell`` gets the report so far whenever there may be more in it. Not against an old side: that is verified last.
    """
    heading = replace(heading, units=unit_rows(context.units), servers=server_rows(context.inventory))
    narrowed = tracking.narrow() if tracking else None
    heading = replace(heading, since=narrowed.since if narrowed else None)
    saved = Saved(heading, (), tuple(acceptances), _today(), None, carried=narrowed.carried if narrowed else None)
    context.replacements += narrowed.replacements if narrowed else ()
    if tell and not baseline:
        context.found = _telling(context, saved, tell)
    sources = baseline.given if baseline and isinstance(baseline.given, Sources) else None
    old = _old_context(context, sources) if sources else None
    upgrade = Upgrade(context, old, sources) if baseline else None
    if upgrade:
        context.predictions = upgrade.predictions
    runs: list[StepRun] = []
    before: Sequence[StepRun] = ()
    interrupted = False
    try:
        # After Ctrl-C, the list has those before it.
        runs.extend(run_steps(context, upgrade.on_new_side) if upgrade else run_steps(context))
        before = _old_runs(context, runs, baseline, upgrade) if baseline and upgrade else ()
    except KeyboardInterrupt:
        interrupted = True
        runs += [_not_run(step, "Interrupted.") for step in context.steps[len(runs) :]]
    finally:
        runs = [upgrade.added_to(run) for run in runs] if upgrade else runs
        sides = [context, old] if old else [context]
        redactor = Redactor.of(
            [unit.inventory for each in sides for unit in each.units],
            {secret for each in sides for secret in each.secrets},
        )
        redactor.clean_folder(context.folder)
    runs = [replace(run, results=tuple(redactor.results(run.results))) for run in runs]
    today, old_side = _today(), None
    notes = [*(note for each in context.units for note in each.manifests.notes), *context.notes]
    all_steps = len(context.steps) == len(Step) and not interrupted and not context.options.drills
    evidence = context.evidence() if context.evidence else None
    joined = saved.joined(runs, evidence)
    cause_of = cause_keys(replace(heading, steps=tuple(settled(joined))))
    notes += notes_on(acceptances, _results(joined), today, all_steps=all_steps, cause_of=cause_of)
    if baseline and not interrupted:
        old_side = OldSide(
            baseline.name,
            tuple(redactor.results(_results(settled(before)))),
            all(each.manifests.is_whole for each in context.units),
        )
        notes += (
            f"{baseline.name} could not be read completely: {each.message}"
            for unit in (old.units if old else ())
            if not unit.manifests.is_whole
            for each in unit.manifests.failures
        )
    heading = replace(
        heading,
        objects=len(context.inventory.objects),
        workloads=len(context.inventory.workloads),
        workload_rows=workload_rows(context.inventory),
        replacements=tuple(replace(each, reason=redactor.text(each.reason)) for each in context.replacements),
        notes=tuple(map(redactor.text, dict.fromkeys(notes))),
        interrupted=interrupted,
        since=heading.since and replace(heading.since, why_all=redactor.text(heading.since.why_all)),
        command=replace(
            heading.command, text=redactor.text(heading.command.text), url=redactor.text(heading.command.url)
        ),
    )
    stored = tuple(map(_not_from_history, runs) if evidence else runs)
    inputs, why_not = tracking.inputs() if tracking and not interrupted else (None, "that run had no live step")
    saved = replace(saved, heading=heading, steps=stored, today=today, old=old_side)
    saved = replace(saved, inputs=inputs, why_no_inputs=redactor.text(why_not))
    try:
        save(context.folder, saved, evidence, context.topology_text, redactor.text)
    except OSError as error:
        raise RigError(
            f"the report could not be written to {context.folder} ({error.strerror}).", next_step="free some disk space"
        ) from error
    return saved.report(runs, evidence)


def _telling(
    context: Verification, saved: Saved, tell: Callable[[Report], None]
) -> Callable[[Step, Iterable[Result]], None]:
    runs: dict[Step, StepRun] = {}

    def found(step: Step, results: Iterable[Result]) -> None:
        listed = list(results)
        redactor = Redactor.of([each.inventory for each in context.units], context.secrets)
        runs[step] = StepRun(step, tuple(redactor.results(listed)))
        tell(saved.report(list(runs.values()), None))

    return found


def _today() -> date:
    return datetime.now().astimezone().date()


def _not_from_history(run: StepRun) -> StepRun:
    if run.step not in LIVE_STEPS:
        return run
    return replace(run, results=tuple(each for each in run.results if each.rule == unfinished(run.step)))


def _not_run(step: Step, why: str) -> StepRun:
    return StepRun(step, (unfinished(step).unknown("", why, origin=Origin.SIM),))


def _results(runs: Sequence[StepRun]) -> list[Result]:
    return [each for run in runs for each in run.results]


def _old_context(context: Verification, sources: Sources) -> Verification:
    try:
        units = sources.read_like(context.units)
    except BadInput as error:
        raise BadInput(f"--against: {error.what}", next_step=error.next_step) from error
    return Verification(
        units,
        context.topology,
        context.environment,
        context.steps,
        context.folder / _OLD_FOLDER,
        lambda text: context.say(f"old version: {text}"),
        replace(
            context.options.for_another_side(),
            obtaining=context.options.obtaining.moved(context.units[0].base, sources.base),
        ),
        secrets=sources.secrets(units),
        documented=lambda unit: context.documented(context.units[0] if unit is units[0] else unit),
        server=context.server,
    )


def _old_runs(
    context: Verification, runs: Sequence[StepRun], baseline: Baseline, upgrade: Upgrade
) -> Sequence[StepRun]:
    old = upgrade.old
    if old is None:
        stored = {run.step: run for run in baseline.given} if not isinstance(baseline.given, Sources) else {}
        return [stored.get(step) or _not_run(step, "Not run.") for step in context.steps]
    if not old.inventory.objects and not old.manifests.unread:
        return ()
    was, now = ([(unit.inventory.objects, unit.manifests.is_whole) for unit in each.units] for each in (old, context))
    is_read = all(is_whole for _, is_whole in now) and not (old.manifests.conflicts or context.manifests.conflicts)
    if was == now and is_read and not context.options.obtaining.builds:
        return runs  # the same objects: a second cluster could differ only by chance
    old.folder.mkdir()
    if context.options.drills == (ops.UPGRADE,):
        old.steps = tuple(step for step in old.steps if step is not Step.SURVIVES)
    return list(run_steps(old, upgrade.on_old_side))
