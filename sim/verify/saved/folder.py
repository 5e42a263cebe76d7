"""Reads a saved verification, and judges it again without engine or manifests."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import msgspec

from sim.errors import BadInput
from sim.history import read_history
from sim.nesting import parse_stored_json
from sim.result import LIVE_STEPS, StepRun, unfinished
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE, read_text
from sim.topology.load import parse_topology
from sim.verify.checks.judge import VerifyEvidence, judge_step
from sim.verify.earlier_releases import with_facts, with_reasons
from sim.verify.report.formats.document import JSON_FILE, stored_steps
from sim.verify.report.model import Report
from sim.verify.saved.earlier_verdicts import as_recorded, with_removed_rules
from sim.verify.saved.inventory import from_document
from sim.verify.saved.model import Saved
from sim.verify.saved.writing import EVIDENCE_FILE, SCHEMA
from sim.verify.stored_keys import with_field_names


def judge_folder(folder: Path, *, strict: bool = False) -> Report:
    """Judges a saved verification again, and changes nothing in its folder. Raises BadInput."""
    saved, runs, evidence = read_folder(folder)
    with _damage_as_bad_input(folder):
        saved = replace(saved, heading=replace(saved.heading, strict=strict or saved.heading.strict))
        return saved.report(runs, evidence)


def read_folder(folder: Path) -> tuple[Saved, list[StepRun], VerifyEvidence | None]:
    """Returns what was saved, the steps judged again, and the evidence. Raises BadInput.

    The steps lack the results that ``--since`` has carried over, which are in what was saved.
    """
    file = folder / EVIDENCE_FILE
    if not file.is_file():
        raise BadInput(
            f"{folder} is a report of 'sim verify' without {EVIDENCE_FILE}, so it cannot be evaluated again.",
            evidence="sim 0.3 and earlier did not store what they had read of the manifests",
            next_step=f"run sim verify again; its index.html and sim verify PATH --against {folder} still work",
        )
    with _damage_as_bad_input(folder):
        document = parse_stored_json(file.read_bytes(), file)
        if document["schema"] != SCHEMA:
            raise BadInput(f"{file} was written by a newer sim.", next_step="run sim judge from that version")
        saved = _saved_in(document)
        evidence = None
        if document["inventory"]:  # only a run with a live step stores one
            evidence = _read_evidence(folder, document["inventory"], saved)
        runs = [judged_again(run, saved, evidence) for run in saved.steps]
        return saved, _with_recorded_verdicts(runs, saved, folder / JSON_FILE), evidence


def _saved_in(document: dict[str, Any]) -> Saved:
    """Converts the stored fields, whichever release has written them."""
    fields = with_field_names(with_reasons(document["saved"]))
    saved = msgspec.convert(fields, Saved)
    if document.get("has_facts"):
        return saved
    return _with_facts(saved)


def _with_recorded_verdicts(runs: list[StepRun], saved: Saved, report_file: Path) -> list[StepRun]:
    """Keeps what the report has recorded where today's checks cannot tell: removed rules, and earlier releases."""
    if not report_file.is_file():
        return runs
    recorded = stored_steps(report_file)
    runs = with_removed_rules(runs, recorded)
    is_of_earlier_release = saved.asked is None
    return as_recorded(runs, recorded) if is_of_earlier_release else runs


def _with_facts(saved: Saved) -> Saved:
    """Adds facts to the results of a release up to 0.4, which stated them only in sentences."""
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


def _read_evidence(folder: Path, inventory: dict[str, Any], saved: Saved) -> VerifyEvidence:
    topology = None
    if saved.heading.topology:
        file = folder / TOPOLOGY_FILE
        topology = parse_topology(read_text(file), str(file))
    history = read_history(folder / HISTORY_FILE)
    return VerifyEvidence.from_history(history, from_document(inventory), topology)


def judged_again(run: StepRun, saved: Saved, evidence: VerifyEvidence | None) -> StepRun:
    """The step with the results that follow from the history. See ``Saved`` for those that are stored."""
    if evidence is None or run.step not in LIVE_STEPS:
        return run
    steps = [saved_run.step for saved_run in saved.steps]
    is_finished = all(result.rule.name != unfinished(run.step).name for result in run.results)
    from_history = judge_step(run.step, steps, evidence, finished=is_finished)
    return replace(run, results=(*from_history, *run.results))
