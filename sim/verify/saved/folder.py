"""What a verification keeps in its folder for ``sim judge``, and judging it again without engine or manifests."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from datetime import date
from functools import cache
from pathlib import Path
from typing import Any

import msgspec

from sim.acceptance import Acceptance
from sim.errors import BadInput
from sim.history import read_history
from sim.manifests.units.guesses import Guessed, without_guessed_errors
from sim.nesting import parse_stored_json
from sim.result import Result, StepRun, unfinished
from sim.support.gated_output import write_gated
from sim.support.redaction import GATE
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE, read_text
from sim.topology.load import parse_topology
from sim.verdict import Entry, Status
from sim.verify.checks.acceptance import with_acceptances
from sim.verify.checks.against import compare_results
from sim.verify.checks.coverage import Covered, coverage_of, covered_in, summed
from sim.verify.checks.entries import Asked, closed, with_accepted
from sim.verify.checks.judge import LIVE_STEPS, VerifyEvidence, judge_step
from sim.verify.checks.outcome import Coverage
from sim.verify.checks.predicted.confirmation import settled
from sim.verify.checks.repeats import Repeat, repeats_in
from sim.verify.checks.survives.journeys.judge import transcripts_in
from sim.verify.earlier_releases import with_facts, with_reasons
from sim.verify.report.causes import cause_keys
from sim.verify.report.formats.document import JSON_FILE, stored_steps
from sim.verify.report.journey_drafts import drafts_in
from sim.verify.report.model import Against, Report
from sim.verify.report.pictures.measured import measured_in
from sim.verify.report.supplied import settling_lines, with_users
from sim.verify.saved.carried import Carried
from sim.verify.saved.earlier_verdicts import as_recorded, with_removed_rules
from sim.verify.saved.inputs import Inputs
from sim.verify.saved.inventory import Places, from_document, to_document
from sim.verify.stored_keys import with_field_names, with_stored_keys

EVIDENCE_FILE = "evidence.json"
_SCHEMA = 1
_SIMS_OWN_WORDS = frozenset(
    {"phase", "of", "id", "whole", "broken", "facts", "drill", "fidelity", "reach", "resolved", "before", "after"}
    | {"option", "kind", "software", "group", "protocol", "source", "parts", "places"}
    | {"change", "run", "closed_as", "kept_because", "drills", "of_this_shard", "not_checked"}
)
"""Keys whose values never come from a Secret. Redacting one, because a password is the same word, would garble it."""


@dataclass(frozen=True, slots=True)
class OldSide:
    """What ``--against`` compared with. Without ``new_is_whole``, parts of the new side could not be read."""

    name: str
    results: tuple[Result, ...]
    new_is_whole: bool


@dataclass(frozen=True, slots=True)
class Saved:
    """What a verification stores beside its history, so that its report can be made again.

    ``heading`` is the report without steps. ``steps`` have the results that do not follow from the history:
    all of steps 1 and 2, which read the manifests themselves, why a later step did not finish, and in a merged report
    what went wrong only on a further shard before its drills.
    ``inputs`` let a later run build on this one, and ``carried`` is what this one has taken from an earlier one.
    """

    heading: Report
    steps: tuple[StepRun, ...]
    acceptances: tuple[Acceptance, ...]
    today: date
    old: OldSide | None
    inputs: Inputs | None = None
    why_no_inputs: str = ""
    carried: Carried | None = None
    guessed: Mapping[str, Guessed | None] = field(default_factory=dict)
    """By unit."""
    asked: tuple[Asked, ...] | None = None
    """None while the run lasts, and in the report of a release before 0.8."""

    def joined(self, runs: Sequence[StepRun], evidence: VerifyEvidence | None) -> Sequence[StepRun]:
        """The steps, with the results that are carried over."""
        return self.carried.joined(runs, self._coverage(evidence)) if self.carried else runs

    def covered(self, evidence: VerifyEvidence | None) -> dict[str, Covered]:
        """How far each workload was tested, in this run or in the one that its results are carried over from."""
        covered: dict[str, Covered] = {}
        if evidence:
            covered.update(covered_in(evidence.observations, evidence.inventory))
        if self.carried:
            covered.update(self.carried.covered)
        return covered

    def repeats(self, evidence: VerifyEvidence | None, results: Sequence[Result]) -> tuple[Repeat, ...]:
        """How to repeat each measured finding, also those that are carried over."""
        repeats: list[Repeat] = []
        if self.carried:
            repeats += self.carried.repeats
        if evidence:
            repeats += repeats_in(evidence, _without_carried(results))
        return tuple(repeats)

    def report(self, runs: Sequence[StepRun], evidence: VerifyEvidence | None) -> Report:
        """The report of these steps, with accepted findings, the comparison, the coverage and the pictures' data."""
        joined = self.joined(runs, evidence)
        results = [result for run in self._with_acceptances(settled(joined)) for result in run.results]
        steps, entries = self.decided(joined, evidence)
        measured = (
            measured_in(evidence.observations, evidence.inventory, _without_carried(results)) if evidence else None
        )
        return replace(
            self._with_supplies(evidence),
            steps=steps,
            entries=entries,
            against=self._compare_with_old(results, steps),
            measured=measured,
            coverage=self._coverage(evidence),
            repeats=self.repeats(evidence, results),
            transcripts=transcripts_in(evidence.observations) if evidence else {},
            journey_drafts=drafts_in(evidence.observations) if evidence else "",
        )

    def decided(
        self, joined: Sequence[StepRun], evidence: VerifyEvidence | None
    ) -> tuple[tuple[StepRun, ...], tuple[Entry, ...]]:
        """The steps and the entries as the verdict counts them."""
        steps = self._with_acceptances(settled(joined))
        steps = tuple(replace(run, results=tuple(without_guessed_errors(run.results, self.guessed))) for run in steps)
        if self.asked is None:
            return steps, ()
        runs, entries = closed(self._asked_of_this_shard(self.asked), steps, self.covered(evidence))
        steps = self._with_acceptances(runs)  # now also the UNKNOWNs that guesses and entries have added
        return steps, with_accepted(entries, (result for run in steps for result in run.results))

    def _asked_of_this_shard(self, asked: Sequence[Asked]) -> Sequence[Asked]:
        """Each has only some of the drills, and only the first runs the CronJobs."""
        shards = self.heading.shards
        if shards is None or shards.is_merged:
            return asked
        return [
            replace(one, needs_a_drill=False, is_left_out=one.is_left_out or (one.is_scheduled and 1 in shards.missing))
            for one in asked
        ]

    def _with_supplies(self, evidence: VerifyEvidence | None) -> Report:
        """The heading with what the run has shown of them. One that carries results over has not seen every user."""
        heading = self.heading
        if evidence is None or not heading.supplied:
            return heading
        seen = evidence.observations, evidence.inventory
        rows = heading.supplied if self.carried else with_users(heading.supplied, *seen)
        return replace(heading, supplied=rows, supply_draft=settling_lines(*seen))

    def _with_acceptances(self, runs: Sequence[StepRun]) -> tuple[StepRun, ...]:
        if not self.acceptances:
            return tuple(runs)
        cause_of = cause_keys(replace(self.heading, steps=tuple(runs)))
        return tuple(
            replace(run, results=with_acceptances(run.results, self.acceptances, self.today, cause_of)) for run in runs
        )

    def _compare_with_old(self, results: Sequence[Result], steps: Sequence[StepRun]) -> Against | None:
        if not self.old:
            return None
        changes = compare_results(self.old.results, results, new_is_whole=self.old.new_is_whole)
        judged = without_guessed_errors(changes.worse, self.guessed)
        worse = tuple(result for result in judged if result.status is Status.FAIL)
        guessed = (result for result in judged if result.status is Status.UNKNOWN)
        # That an entry was as open before proves nothing about the change.
        of_entries = [result for run in steps for result in run.results if result.entry and result.is_undecided]
        reported = {(result.key, result.place) for result in of_entries}
        reported |= {(result.key, result.place) for run in steps for result in run.results if result.accepted}
        others = [result for result in (*changes.undecided, *guessed) if (result.key, result.place) not in reported]
        return Against(self.old.name, replace(changes, worse=worse, undecided=(*of_entries, *others)))

    def _coverage(self, evidence: VerifyEvidence | None) -> Coverage | None:
        if self.carried:
            return summed(self.covered(evidence))
        return coverage_of(evidence.observations, evidence.inventory) if evidence else None


def _without_carried(results: Sequence[Result]) -> list[Result]:
    return [result for result in results if not result.carried_from]


def save(folder: Path, saved: Saved, evidence: VerifyEvidence | None, topology: str) -> None:
    """Writes the files that ``judge_folder`` reads, without secrets."""
    redact = cache(GATE.redact)
    inventory = None
    if evidence is not None:
        _write_history(folder / HISTORY_FILE, evidence, redact)
        locator = evidence.inventory.locator
        places = locator if isinstance(locator, Places) else Places()
        inventory = _redacted(to_document(evidence.inventory, places), redact)
        if topology:
            (folder / TOPOLOGY_FILE).write_text(topology, encoding="utf-8")
    fields = with_stored_keys(msgspec.to_builtins(saved))
    document = {"schema": _SCHEMA, "has_facts": True, "saved": fields, "inventory": inventory}
    write_gated(folder / EVIDENCE_FILE, json.dumps(document) + "\n")


def _write_history(path: Path, evidence: VerifyEvidence, redact: Callable[[str], str]) -> None:
    """Writes the history again, redacted value by value: a Secret's ``8080`` must not be cut out of a time."""
    with path.open("wb") as file:
        for observation in evidence.history:
            detail = _redacted(dict(observation.detail), redact)
            file.write(replace(observation, detail=detail).line() + b"\n")


def save_fixes(folder: Path, report: Report) -> None:
    """Adds what ``--fix`` found to a saved verification. Raises OSError."""
    document = json.loads((folder / EVIDENCE_FILE).read_bytes())
    added = {"fixes": report.fixes, "notes": report.notes, "patch_root": report.patch_root}
    document["saved"]["heading"] |= msgspec.to_builtins(added)
    write_gated(folder / EVIDENCE_FILE, json.dumps(document) + "\n")


def _redacted(value: Any, redact: Callable[[str], str]) -> Any:
    if isinstance(value, dict):
        return {key: item if key in _SIMS_OWN_WORDS else _redacted(item, redact) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_redacted(item, redact) for item in value]
    return redact(value) if isinstance(value, str) else value


def judge_folder(folder: Path, *, strict: bool = False) -> Report:
    """Judges a saved verification again, and changes nothing in its folder. Raises BadInput."""
    saved, runs, evidence = read_folder(folder)
    with _damage_as_bad_input(folder):
        saved = replace(saved, heading=replace(saved.heading, strict=strict or saved.heading.strict))
        return saved.report(runs, evidence)


def read_folder(folder: Path) -> tuple[Saved, list[StepRun], VerifyEvidence | None]:
    """What was saved, the steps judged again without what they carried over, and the evidence. Raises BadInput."""
    file = folder / EVIDENCE_FILE
    if not file.is_file():
        raise BadInput(
            f"{folder} is a report of 'sim verify' without {EVIDENCE_FILE}, so it cannot be evaluated again.",
            evidence="sim 0.3 and earlier did not store what they had read of the manifests",
            next_step=f"run sim verify again; its index.html and sim verify PATH --against {folder} still work",
        )
    with _damage_as_bad_input(folder):
        document = parse_stored_json(file.read_bytes(), file)
        if document["schema"] != _SCHEMA:
            raise BadInput(f"{file} was written by a newer sim.", next_step="run sim judge from that version")
        saved = msgspec.convert(with_field_names(with_reasons(document["saved"])), Saved)
        if not document.get("has_facts"):
            saved = _with_facts(saved)
        evidence = _evidence(folder, document["inventory"], saved) if document["inventory"] else None
        runs = [judged_again(run, saved, evidence) for run in saved.steps]
        if (folder / JSON_FILE).is_file():
            recorded = stored_steps(folder / JSON_FILE)
            runs = with_removed_rules(runs, recorded)
            if saved.asked is None:
                runs = as_recorded(runs, recorded)
        return saved, runs, evidence


def _with_facts(saved: Saved) -> Saved:
    """What a release up to 0.4 has stored, with the facts that the sentences of its results state."""
    steps = tuple(replace(run, results=tuple(map(with_facts, run.results))) for run in saved.steps)
    saved = replace(saved, steps=steps)
    if saved.old:
        saved = replace(saved, old=replace(saved.old, results=tuple(map(with_facts, saved.old.results))))
    if saved.carried:
        results = tuple(map(with_facts, saved.carried.results))
        saved = replace(saved, carried=replace(saved.carried, results=results))
    return saved


@contextmanager
def _damage_as_bad_input(folder: Path) -> Iterator[None]:
    """Turns the errors that a damaged file causes into BadInput."""
    try:
        yield
    except (OSError, ValueError, LookupError, TypeError, AttributeError, StopIteration, RuntimeError) as error:
        raise BadInput(
            f"{folder} cannot be evaluated: one of its files is damaged or missing.",
            evidence=f"{type(error).__name__}: {error}",
            next_step="run sim verify again",
        ) from error


def _evidence(folder: Path, inventory: dict[str, Any], saved: Saved) -> VerifyEvidence:
    file = folder / TOPOLOGY_FILE
    topology = parse_topology(read_text(file), str(file)) if saved.heading.topology else None
    return VerifyEvidence.from_history(read_history(folder / HISTORY_FILE), from_document(inventory), topology)


def judged_again(run: StepRun, saved: Saved, evidence: VerifyEvidence | None) -> StepRun:
    """The step with the results that follow from the history. See ``Saved`` for those that are stored."""
    if evidence is None or run.step not in LIVE_STEPS:
        return run
    steps = [saved_run.step for saved_run in saved.steps]
    is_finished = all(result.rule.name != unfinished(run.step).name for result in run.results)
    from_history = judge_step(run.step, steps, evidence, finished=is_finished)
    return replace(run, results=(*from_history, *run.results))
