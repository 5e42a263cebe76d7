"""The verdict of a run: settles each of its entries by the results, and passes only if none stays open."""

from __future__ import annotations

from collections.abc import Container, Iterable, Sequence
from dataclasses import replace

from sim.documented.record import BrokenPromise, LeftOut, Record, ScenarioResult
from sim.not_checked import NotChecked
from sim.verdict import Entry, EntryKind, Status, closed_verdict


def closed(record: Record, also_asked: Iterable[str] = ()) -> Record:
    """Returns the record with its entries settled, and its verdict. ``also_asked``: scenarios that it may not list."""
    skips = {skip.name: skip for skip in record.left_out}
    asked = _asked_entries(record, skips, also_asked)
    results = {result.name: _with_acceptance(result, asked.get(result.name), record) for result in record.scenarios}
    entries = [_settled(entry, results.get(name), skips.get(name), record) for name, entry in asked.items()]
    verdict = verdict_of(results.values(), entries, record.broken_promises, strict=record.strict)
    if verdict is Status.PASS and record.missing_shards:  # also one that had no scenario
        verdict = Status.UNKNOWN
    return replace(record, scenarios=tuple(results.values()), entries=tuple(entries), verdict=verdict)


def _asked_entries(record: Record, skipped_names: Container[str], also_asked: Iterable[str]) -> dict[str, Entry]:
    """Returns the record's entries by name, and a new one for each scenario that was to run and has none.

    Earlier releases listed no entries. What they skipped stays without one, so that their verdict stays too.
    """
    names = [result.name for result in record.scenarios]
    for shard in record.shards:
        if record.shard in {0, shard.number}:  # 0 is the merged record of all shards
            names += shard.scenarios
    names += also_asked
    entries = {entry.name: entry for entry in record.entries}
    for name in names:
        if name not in skipped_names:
            entries.setdefault(name, Entry(EntryKind.SCENARIO, name))
    return entries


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
    if result.accepted:
        return False
    return strict or not (result.beyond_fidelity or result.contradiction)


def _with_acceptance(result: ScenarioResult, entry: Entry | None, record: Record) -> ScenarioResult:
    """Copies the user's acceptance from the entry. It applies only to an UNKNOWN, and only in a complete run."""
    is_incomplete = result.shard_missing or record.interrupted
    can_be_accepted = result.verdict is Status.UNKNOWN and not is_incomplete
    return replace(result, accepted=entry.accepted if entry and can_be_accepted else "")


def _settled(entry: Entry, result: ScenarioResult | None, skip: LeftOut | None, record: Record) -> Entry:
    """Notes in the entry whether it has evidence, and any reason for which the run can pass without."""
    has_evidence = result is not None and result.verdict is not Status.UNKNOWN
    not_checked = None
    if not record.strict:
        if result is not None and result.beyond_fidelity:
            not_checked = NotChecked.SIMS_STAND_IN
        elif result is None and skip is not None and not skip.named:
            not_checked = skip.not_checked
    return replace(entry, has_evidence=has_evidence, not_checked=not_checked)
