"""Whether a server still has the test writes from before and during the upgrade."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from sim.history import Observation, Outcome
from sim.manifests.discover.model import Server
from sim.not_checked import NotChecked
from sim.result import Details, Result, Severity, measured
from sim.support.wording import some
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.predicted import upgrade as predicted
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.data.durability import entries_of, storage_facts
from sim.verify.checks.survives.drill_runs import acknowledged_writes
from sim.verify.events.upgrade import DataRead, KeptData, StartChange

LOSES_DATA = measured(predicted.LOSES_DATA)


def judge_data(read: DataRead, history: Sequence[Observation], began_s: float, subjects: Subjects) -> Result:
    subject, data = read.target, read.data
    server = subjects.servers[subject]
    details: Details = {"place": predicted.data_place(server, subjects.inventory)}
    if read.outcome is Outcome.INDETERMINATE:
        return LOSES_DATA.unknown(
            subject, f"Its data was not checked: {read.message}.", **details | not_checked(NotChecked.NO_ACCESS)
        )
    if data is None:
        return LOSES_DATA.unknown(subject, "Its data could not be read afterwards.", read.message, **details)
    written = acknowledged_writes(history)
    written_before = {entry for entry, at_s in written.items() if at_s < began_s}
    lost = written.keys() - data.whole
    details |= {
        "fidelity": data.fidelity,
        "numbers": {"acknowledged": len(written), "lost": len(lost)},
        "facts": storage_facts(server),
    }
    if not written_before:
        return LOSES_DATA.unknown(subject, "It acknowledged no write before the upgrade.", **details)
    if not lost:
        message = (
            f"All {len(written)} {entries_of(server)} that it acknowledged before and during the upgrade are there."
        )
        return LOSES_DATA.passed(subject, message, **details)
    return _lost(server, data, lost, written_before, details)


def _lost(server: Server, data: KeptData, lost: set[str], written_before: set[str], details: Details) -> Result:
    noun, is_cache = entries_of(server), server.store.often_a_cache
    if old := lost & written_before:
        message = f"{len(old)} of {len(written_before)} {noun} written before the upgrade are missing after it."
        details = details | {"severity": Severity.ERROR if is_cache else Severity.CRITICAL}
        if not data.moved:
            details["fix"] = _fix_on_the_same_volume(data.start_changes)
    else:
        message = f"{len(lost)} {noun} that it acknowledged during the upgrade are missing after it."
        details = details | {"severity": Severity.WARNING if is_cache else Severity.CRITICAL}
        details["fix"] = "Stop the old server before the new one starts, and let it shut down cleanly."
        if not data.moved and not data.start_changes:
            details["facts"] = replace(details["facts"], restarted=(str(server.workload.id),))
    evidence = []
    if data.moved:
        evidence.append(data.moved)
    if data.start_changes:
        evidence.append(f"the release changes {some([change.what for change in data.start_changes])}")
    if data.recreated:
        evidence.append("the API server had rejected its update, so sim deleted it and created it again")
    return LOSES_DATA.failed(server.workload.id, message, *evidence, **details)


def _fix_on_the_same_volume(changes: Sequence[StartChange]) -> str:
    if deleting := [change.what for change in changes if change.deletes]:
        return (
            f"The new pod runs {some(deleting)}, which now deletes data. Remove that command, or make it spare what "
            "the old version has written."
        )
    if changes:
        return (
            f"Check the change to {some([change.what for change in changes])}: it must keep the old data. If it makes "
            "the server read another format, convert the data before the server starts."
        )
    return "Convert the data that the old settings have left on the volume before the server starts."
