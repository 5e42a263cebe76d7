"""The verdict of a run: settles each of its entries by the results, and passes only if none stays open."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from sim.documented.record import BrokenPromise, LeftOut, Record, ScenarioResult
from sim.not_checked import NotChecked
from sim.verdict import Entry, EntryKind, Status, closed_verdict


def closed(record: Record, also_asked: Iterable[str] = ()) -> Record:
    """The record with its entries settled, and its verdict. ``also_asked``: scenarios that it may fail to list.

    Earlier releases listed no entries. What they skipped stays without one, so that their verdict stays too.
    """
    asked = {entry.name: entry for entry in record.entries}
    in_shards = (name for shard in record.shards if record.shard in {0, shard.number} for name in shard.scenarios)
    skipped = {one.name: one for one in record.left_out}
    for name in (*(result.name for result in record.scenarios), *in_shards, *also_asked):
        if name not in skipped:
            asked.setdefault(name, Entry(EntryKind.SCENARIO, name))
    results = {one.name: _with_acceptance(one, asked.get(one.name), record) for one in record.scenarios}
    entries = [_settled(entry, results.get(name), skipped.get(name), record) for name, entry in asked.items()]
    verdict = verdict_of(results.values(), entries, record.broken_promises, strict=record.strict)
    if verdict is Status.PASS and record.missing_shards:  # also one that had no scenario
        verdict = Status.UNKNOWN
    return replace(record, scenarios=tuple(results.values()), entries=tuple(entries), verdict=verdict)


def verdict_of(
    results: Iterable[ScenarioResult],
    entries: Iterable[Entry] = (),
    promises: Sequence[BrokenPromise] = (),
    *,
    strict: bool,
) -> Status:
    """The verdict of a run, or of a part of it.

    A scenario that shows the damage of a contradiction has also seen its correction work, which counts as a pass.
    """
    statuses = [Status.FAIL for promise in promises if not promise.accepted]
    for result in results:
        if counts(result, strict=strict):
            statuses.append(result.verdict)
        elif result.shows_corrected_damage:
            statuses.append(Status.PASS)
    return closed_verdict(statuses, entries)


def counts(result: ScenarioResult, *, strict: bool) -> bool:
    """Whether the result affects the run's verdict; with ``strict`` every result does that is not accepted.

    Otherwise two kinds do not: claims that the images here cannot prove, and failures caused by a known contradiction
    in the documentation, which no platform built to it could avoid.
    """
    return not result.accepted and (strict or not (result.beyond_fidelity or result.contradiction))


def _with_acceptance(result: ScenarioResult, entry: Entry | None, record: Record) -> ScenarioResult:
    """Only a lack of evidence can be accepted, and not that of a run which is incomplete."""
    is_incomplete = result.shard_missing or record.interrupted
    can_be_accepted = result.verdict is Status.UNKNOWN and not is_incomplete
    return replace(result, accepted=entry.accepted if entry and can_be_accepted else "")


def _settled(entry: Entry, result: ScenarioResult | None, skipped: LeftOut | None, record: Record) -> Entry:
    has_evidence, not_checked = False, None
    if result is not None:
        has_evidence = result.verdict is not Status.UNKNOWN
        not_checked = NotChecked.SIMS_STAND_IN if result.beyond_fidelity else None
    elif skipped is not None and not skipped.named:
        not_checked = skipped.not_checked
    return replace(entry, has_evidence=has_evidence, not_checked=None if record.strict else not_checked)
