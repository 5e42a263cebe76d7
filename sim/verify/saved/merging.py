"""Makes one verification of the folders of ``--shard``. The clusters of further shards become further copies."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from pathlib import Path

from sim.errors import BadInput
from sim.history import Observation
from sim.result import LIVE_STEPS, Origin, Result, Step, StepRun, unfinished
from sim.support.stored_files import TOPOLOGY_FILE, read_text
from sim.support.wording import listed, some
from sim.verdict import Status
from sim.verify.checks.judge import VerifyEvidence
from sim.verify.checks.outcome import counted_status, no_evidence
from sim.verify.checks.survives.attempts import is_worse_failure
from sim.verify.events import operations as ops
from sim.verify.events.copies import FIRST_COPY
from sim.verify.events.drills import DrillsPlanned, DrillSubject
from sim.verify.events.event import COPY, copy_of
from sim.verify.report.model import Report, Shards
from sim.verify.report.time_spent import PhaseSpan
from sim.verify.saved.folder import judged_again, read_folder
from sim.verify.saved.model import Saved


@dataclass(frozen=True, slots=True)
class _Shard:
    folder: Path
    shards: Shards
    saved: Saved
    runs: Sequence[StepRun]
    evidence: VerifyEvidence | None

    @property
    def number(self) -> int:
        return self.shards.numbers[0]

    @property
    def history(self) -> Sequence[Observation]:
        return self.evidence.history if self.evidence else ()


@dataclass(frozen=True, slots=True)
class Merged:
    saved: Saved
    evidence: VerifyEvidence | None
    topology_text: str

    def runs(self) -> list[StepRun]:
        return [judged_again(run, self.saved, self.evidence) for run in self.saved.steps]

    def report(self) -> Report:
        return self.saved.report(self.runs(), self.evidence)

    def with_results(self, results: Sequence[Result]) -> Merged:
        steps = []
        for run in self.saved.steps:
            added = [result for result in results if result.rule.step is run.step]
            steps.append(replace(run, results=(*run.results, *added)))
        return replace(self, saved=replace(self.saved, steps=tuple(steps)))


def merge_folders(folders: Sequence[Path], *, strict: bool = False) -> Merged:
    """What a missing shard would have shown is UNKNOWN. Raises BadInput for folders that do not belong together."""
    shards = sorted(map(_read_shard, folders), key=lambda shard: (shard.evidence is None, shard.number))
    _require_one_verification(shards)
    first = shards[0]
    all_shards = replace(first.shards, numbers=tuple(sorted(shard.number for shard in shards)), is_merged=True)
    history, timeline = _as_copies(shards)
    heading = replace(
        first.saved.heading,
        shards=all_shards,
        strict=strict or any(shard.saved.heading.strict for shard in shards),
        notes=tuple(dict.fromkeys(chain.from_iterable(shard.saved.heading.notes for shard in shards))),
        interrupted=False,
        timeline=timeline,
    )
    saved = replace(
        first.saved,
        heading=heading,
        steps=tuple(_step_of_all(step, shards) for step in all_shards.steps),
        named_values=tuple(chain.from_iterable(shard.saved.named_values for shard in shards)),
    )
    evidence = first.evidence and VerifyEvidence.from_history(
        history, first.evidence.inventory, first.evidence.topology
    )
    topology_text = read_text(first.folder / TOPOLOGY_FILE) if evidence and heading.topology else ""
    merged = Merged(saved, evidence, topology_text).with_results(list(_missing_drills(shards, all_shards)))
    return merged.with_results(list(_seen_only_by(shards[1:], merged.runs())))


def _read_shard(folder: Path) -> _Shard:
    saved, runs, evidence = read_folder(folder)
    shards = saved.heading.shards
    if shards is None or shards.is_merged:
        raise BadInput(f"{folder} is a whole verification, so it cannot be merged.", next_step=f"sim judge {folder}")
    return _Shard(folder, shards, saved, runs, evidence)


def _require_one_verification(shards: Sequence[_Shard]) -> None:
    first = shards[0]
    folders: dict[int, Path] = {}
    for shard in shards:
        differences = [
            name for name, digest in first.shards.digests.items() if shard.shards.digests.get(name) != digest
        ]
        if shard.shards.count != first.shards.count:
            differences.append("number of shards")
        if differences:
            raise BadInput(
                f"{first.folder} and {shard.folder} are shards of different verifications.",
                evidence=f"they differ in their {listed(differences)}",
                next_step="run every shard at the same commit, with the same options",
            )
        if shard.number in folders:
            what = f"{folders[shard.number]} and {shard.folder} are both shard {shard.number}."
            raise BadInput(what, next_step="name one of them")
        folders[shard.number] = shard.folder


def _as_copies(shards: Sequence[_Shard]) -> tuple[list[Observation], tuple[PhaseSpan, ...]]:
    """Returns all histories and timelines, with the copies numbered on. Each shard's times count from its own start."""
    first, *others = shards
    subjects = DrillSubject.all_in(chain.from_iterable(shard.history for shard in shards))
    history = [_with_drills_of_all(seen, subjects) for seen in first.history]
    timeline = list(first.saved.heading.timeline)
    for shard in others:
        earlier = max([FIRST_COPY, *map(copy_of, history), *(span.copy for span in timeline)])
        history += (replace(seen, detail={**seen.detail, COPY: earlier + copy_of(seen)}) for seen in shard.history)
        timeline += (replace(span, copy=earlier + (span.copy or FIRST_COPY)) for span in shard.saved.heading.timeline)
    return history, tuple(timeline)


def _with_drills_of_all(seen: Observation, subjects: Sequence[DrillSubject]) -> Observation:
    """Returns the observation as a run with all drills would have recorded it."""
    if seen.op == ops.PLANNED:
        return replace(seen, detail={**seen.detail, "of_this_shard": seen.detail["drills"]})
    if seen.op != ops.SUBJECT:
        return seen
    own = [subject for subject in subjects if subject.target == seen.target]
    drills = list(chain.from_iterable(subject.own_drills for subject in own))
    return replace(
        seen, detail={**seen.detail, "no_drill": all(subject.no_drill for subject in own), "own_drills": drills}
    )


def _step_of_all(step: Step, shards: Sequence[_Shard]) -> StepRun:
    """The stored results of that step: of a live one, why it did not finish on any shard."""
    runs: dict[int, StepRun] = {}
    for shard in shards:
        runs.update((shard.number, run) for run in shard.saved.steps if run.step is step)
    if not runs:
        return StepRun(step, (_unknown(step, "Shard 1, which runs this step, is missing."),))
    if step not in LIVE_STEPS:
        return next(iter(runs.values()))
    errors: list[Result] = []
    for number, run in runs.items():
        errors += (replace(error, message=f"Shard {number}: {error.message}") for error in run.results)
    return StepRun(step, tuple(errors), max(run.duration_s for run in runs.values()))


def _missing_drills(shards: Sequence[_Shard], all_shards: Shards) -> Iterator[Result]:
    plans = DrillsPlanned.all_in(chain.from_iterable(shard.history for shard in shards))
    taken = list(chain.from_iterable(plan.of_this_shard for plan in plans))
    planned = dict.fromkeys(chain.from_iterable(plan.drills for plan in plans))
    not_once = [drill for drill in planned if taken.count(drill) != 1]
    if missing := [f"{number}/{all_shards.count}" for number in all_shards.missing]:
        what = f"Shard {missing[0]} is missing" if len(missing) == 1 else f"The shards {some(missing)} are missing"
        yield _unknown(Step.SURVIVES, f"{what}, with these drills: {listed(not_once)}." if not_once else f"{what}.")
    elif not_once:
        message = f"The shards have planned different drills, so these did not run exactly once: {listed(not_once)}."
        yield _unknown(Step.SURVIVES, message)


def _seen_only_by(further: Sequence[_Shard], merged: Sequence[StepRun]) -> Iterator[Result]:
    """Yields the findings and UNKNOWNs of further shards that the merged history lacks, such as a failed start."""
    known: dict[tuple[str, str], list[Result]] = defaultdict(list)
    for result in chain.from_iterable(run.results for run in merged):
        known[result.key[:2]].append(result)
    for shard in further:
        for result in chain.from_iterable(run.results for run in shard.runs):
            if _adds_to(result, known[result.key[:2]]):
                known[result.key[:2]].append(result)
                yield replace(
                    result,
                    message=str(result.message),
                    evidence=(*map(str, result.evidence), f"on shard {shard.number}"),
                )


def _adds_to(result: Result, known: Sequence[Result]) -> bool:
    """Whether it is worse than all ``known`` results of its rule and subject."""
    if result.status is Status.FAIL:
        return all(is_worse_failure(result, than=other) for other in known)
    is_about_its_step = result.rule.name in {unfinished(result.rule.step).name, no_evidence(result.rule.step).name}
    if is_about_its_step or counted_status(result, strict=False) is not Status.UNKNOWN:
        return False
    return all(counted_status(other, strict=False) in {None, Status.PASS} for other in known)


def _unknown(step: Step, message: str) -> Result:
    return unfinished(step).unknown("", message, fix="Run each shard, and name all their folders.", origin=Origin.SIM)
