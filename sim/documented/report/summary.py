"""Summarises a run in words and counts, for the terminal, the HTML page and JUnit."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from sim.documented.checks.closing import counts
from sim.documented.record import AS_WRITTEN, Record, ScenarioResult
from sim.documented.report.unsettled import failed_promises, open_skips
from sim.not_checked import REASONS
from sim.report.labels import FIDELITY_WORDS
from sim.support.wording import counted
from sim.verdict import Fidelity, Status, Subject

GROUPS = ("conformance", "isolation", "failover", "limits", "throughput")
"""The order in which the report lists the groups."""

_NAMED = 3
_IN_MEMORY_RUNTIME = "fake"
_USUAL_ENVIRONMENT = "development"
_ONLY_KNOWN = (
    "Every scenario that ran hit a known contradiction in the document, so there is no verdict on the platform."
)
_ONLY_CORRECTED = "Only with sim's corrections: as it is written, the document failed."
_ON_SERVERS = "on the servers that ran"

_EXIT_MEANINGS = {
    Status.PASS: "exit 0: every scenario that these images can prove passed",
    Status.FAIL: "exit 1: the platform failed",
    Status.UNKNOWN: "exit 3: unknown, because the evidence is incomplete",
}


KNOWN = "KNOWN"
"""Printed for a known contradiction in place of FAIL, which does not belong above a verdict that passes."""

SUBJECT_WORDS = {
    Subject.YOURS: "your manifests or images",
    Subject.DOCUMENT: "the document's settings",
    Subject.SIM_SETTING: "settings that sim chose",
    Subject.STAND_IN: "stand-ins",
    Subject.SIM_ITSELF: "sim itself",
}

_BEYOND, _KNOWN = "beyond", "known"


@dataclass(frozen=True, slots=True)
class Counts:
    """``beyond`` are UNKNOWN only because of the images that ran; ``known`` are known contradictions of the document.

    Neither counts towards the run's verdict. ``untried`` were requested and skipped. ``accepted`` are UNKNOWN, and
    accepted as such. ``given_up`` counts promises, not scenarios.
    """

    passed: int
    failed: int
    unknown: int
    beyond: int
    known: int = 0
    untried: int = 0
    accepted: int = 0
    given_up: int = 0

    @property
    def judged(self) -> int:
        """How many scenarios count towards the run's verdict."""
        return self.passed + self.failed + self.unknown

    def __str__(self) -> str:
        words = f"{self.passed} passed, {self.failed} failed, {self.unknown} unknown"
        if self.known:
            words += f", {self.known} known contradiction{'' if self.known == 1 else 's'}"
        if self.beyond:
            words += f", {self.beyond} not provable on these images"
        if self.accepted:
            words += f", {self.accepted} accepted as unknown"
        if self.untried:
            words += f", {self.untried} skipped"
        return f"{words}; {counted(self.given_up, 'promise')} given up" if self.given_up else words


def count(record: Record) -> Counts:
    judged = [r for r in record.scenarios if counts(r, strict=record.strict)]
    return Counts(
        passed=sum(r.verdict is Status.PASS for r in judged),
        failed=sum(r.verdict is Status.FAIL for r in judged),
        unknown=sum(r.verdict is Status.UNKNOWN for r in judged),
        accepted=sum(bool(r.accepted) and not r.beyond_fidelity for r in record.scenarios),
        given_up=len(failed_promises(record)),
        beyond=len(not_provable(record)),
        known=len(known_contradictions(record)),
        untried=len(record.left_out),
    )


def by_subject(record: Record) -> dict[Subject, tuple[ScenarioResult, ...]]:
    """The results by what they are about; empty for a record of an earlier release.

    The user's own are always there: that no result is about them is the first thing to know.
    """
    found = {subject: tuple(r for r in record.scenarios if r.about is subject) for subject in Subject}
    if not any(found.values()):
        return {}
    return {subject: results for subject, results in found.items() if results or subject is Subject.YOURS}


def by_cause(record: Record) -> dict[str, tuple[ScenarioResult, ...]]:
    """Cause → the results that it kept from their claim. Faults of the rig come first, then servers that are down."""
    caused = sorted((r for r in not_passed(record) if r.cause), key=lambda r: r.verdict is Status.FAIL)
    return {cause: tuple(r for r in caused if r.cause == cause) for cause in dict.fromkeys(r.cause for r in caused)}


def effect_of_cause(results: Sequence[ScenarioResult]) -> str:
    """Such as ``3 scenarios fail``."""
    verbs = ("fails", "fail") if results[0].verdict is Status.FAIL else ("is UNKNOWN", "are UNKNOWN")
    return f"1 scenario {verbs[0]}" if len(results) == 1 else f"{len(results)} scenarios {verbs[1]}"


def has_fidelity(result: ScenarioResult) -> bool:
    """False for a scenario that ran no server of the platform, such as a test of policies on empty pods."""
    if result.shard_missing:
        return False
    may_run_none = result.about is Subject.SIM_ITSELF or result.group == AS_WRITTEN
    return not may_run_none or bool(result.needs) or result.fidelity is not Fidelity.DOCUMENTED


def sentence(record: Record) -> str:
    """Why the run has its verdict."""
    if record.shard and not record.scenarios and not _is_unsettled(record):
        return (
            f"Shard {shard_name(record, record.shard)} has no scenario to run, so it says nothing about the platform."
        )
    said = " ".join(filter(None, (_promises_sentence(record), _sentence(record), _skipped_sentence(record))))
    if record.interrupted:
        said = f"Interrupted: {said}"
    if record.shard:
        return f"Shard {shard_name(record, record.shard)}: {said}"
    if missing := [shard_name(record, shard.number) for shard in record.missing_shards]:
        which = f"Shard {missing[0]} is" if len(missing) == 1 else f"Shards {', '.join(missing)} are"
        return f"{which} missing. {said}"
    return said


def leaves_verdict_to_others(record: Record) -> bool:
    """A shard without a result that counts. Its CI job must not fail for how the scenarios happened to be split."""
    return bool(record.shard) and len(record.shards) > 1 and not (count(record).judged or _is_unsettled(record))


def _is_unsettled(record: Record) -> bool:
    return bool(failed_promises(record) or open_skips(record))


def shard_name(record: Record, number: int) -> str:
    """As in ``--shard``."""
    return f"{number}/{len(record.shards)}"


def _promises_sentence(record: Record) -> str:
    keys = [promise.key for promise in failed_promises(record)]
    return f"The topology gives up {counted(len(keys), 'promise')} of the document: {_names(keys)}." if keys else ""


def _skipped_sentence(record: Record) -> str:
    unsettled = [one.name for one in open_skips(record)]
    total = len({*unsettled, *(one.name for one in record.left_out)})
    if not total:
        return ""
    said = f"{total} {'was' if total == 1 else 'were'} skipped"
    if not unsettled or record.verdict is Status.FAIL:
        return f"{said}."
    if len(unsettled) == total:
        return f"{said} and must run: {_names(unsettled)}."
    return f"{said}, of which {len(unsettled)} must run: {_names(unsettled)}."


def _sentence(record: Record) -> str:
    tally = count(record)
    if not tally.judged:
        return _nothing_judged(record, tally)
    scenarios = "scenario" if tally.judged == 1 else "scenarios"
    if tally.failed:
        names = _names(r.name for r in not_passed(record) if r.verdict is Status.FAIL)
        return f"{tally.failed} of {tally.judged} {scenarios} failed: {names}."
    if tally.unknown:
        names = _names(r.name for r in not_passed(record) if r.verdict is Status.UNKNOWN)
        verb = "is" if tally.unknown == 1 else "are"
        return f"{tally.unknown} of {tally.judged} {scenarios} {verb} UNKNOWN: {names}."
    if _is_unsettled(record):
        return f"{counted(tally.judged, 'scenario')} passed."
    where = "with sim's corrections" if is_corrected(record) else _ON_SERVERS
    if in_memory(record):
        where = "in memory, without servers, which proves nothing about the platform"
    if tally.judged == 1:
        return f"The scenario passed {where}."
    return f"All {tally.judged} evaluated scenarios passed {where}."


def _nothing_judged(record: Record, tally: Counts) -> str:
    if not record.scenarios:
        return "No scenario ran." if tally.given_up else "No scenario ran, so there is no verdict on the platform."
    if tally.known:
        return _ONLY_CORRECTED if record.verdict is Status.PASS else _ONLY_KNOWN
    if tally.accepted:
        return "No scenario has evidence, so there is no verdict on the platform."
    return "These images cannot prove any of the scenarios."


def is_corrected(record: Record) -> bool:
    """Whether the run's verdict is about the document with sim's corrections, and not as it is written."""
    return not on_users_cluster(record) and any(
        result.corrections or result.shows_corrected_damage for result in record.scenarios
    )


def on_users_cluster(record: Record) -> bool:
    """Whether the run tested what the user has deployed, in which sim corrects nothing."""
    return "--context" in record.options


def corrections_text(result: ScenarioResult) -> str:
    return f"with correction{'s' if len(result.corrections) > 1 else ''} {', '.join(result.corrections)}"


def exit_meaning(record: Record) -> str:
    """What the run's exit code means."""
    if leaves_verdict_to_others(record):
        return "exit 0: the verdict is up to the other shards"
    if in_memory(record) and record.verdict is Status.PASS:
        return "exit 0: every scenario passed in memory"
    return _EXIT_MEANINGS[record.verdict]


def fidelity_word(record: Record, fidelity: Fidelity) -> str:
    """The fidelity in words; servers modelled in memory are called modelled."""
    return "modelled" if in_memory(record) else FIDELITY_WORDS[fidelity]


def in_memory(record: Record) -> bool:
    """Whether the run used the models of sim's tests, which 0.7.0 offered too. It proves nothing about the platform."""
    return record.runtime == _IN_MEMORY_RUNTIME


def rerun_command(record: Record, result: ScenarioResult) -> str:
    """The command that repeats one scenario with the run's options and seed; a new stack is kept if it fails."""
    if record.drill_arguments:
        return shlex.join(["sim", "drill", *record.drill_arguments, *record.options, "--seed", str(record.seed)])
    redundant = "--reuse" if "--stack" in record.options else None  # in the records of earlier releases
    parts = ["sim run", result.name, *(shlex.quote(word) for word in record.options if word != redundant)]
    if result.name in record.minutes:
        parts.append(f"--minutes {record.minutes[result.name]:g}")
    starts_a_stack = not {"--stack", "--reuse", "--compose"} & set(record.options)
    environment = result.environment or record.environment
    if starts_a_stack and environment != _USUAL_ENVIRONMENT:
        parts.append(f"--env {environment}")
    parts.append(f"--seed {(record.shard_run_of(result.name) or record).seed}")
    if starts_a_stack and not on_users_cluster(record):
        parts.append("--keep-on-failure")
    return " ".join(parts)


def not_passed(record: Record) -> tuple[ScenarioResult, ...]:
    """The scenarios that prevent a PASS: first those that failed, then the unknown ones that count.

    Among each, those about the user's own files and images are first.
    """
    bad = [r for r in record.scenarios if r.verdict is not Status.PASS and counts(r, strict=record.strict)]
    return tuple(sorted(bad, key=lambda r: (r.verdict is not Status.FAIL, r.about is not Subject.YOURS)))


def not_provable(record: Record) -> tuple[ScenarioResult, ...]:
    """Scenarios that these images cannot prove; they do not count towards the verdict."""
    return tuple(r for r in record.scenarios if r.beyond_fidelity and not counts(r, strict=record.strict))


def known_contradictions(record: Record) -> tuple[ScenarioResult, ...]:
    """Scenarios that failed because the document contradicts itself; they do not count towards the verdict."""
    return tuple(r for r in record.scenarios if r.contradiction and not counts(r, strict=record.strict))


def left_out(record: Record) -> dict[str, tuple[str, ...]]:
    """Reason → the scenarios that were not tried because of it. The reason says why a run may pass without them."""
    unsettled = {one.name for one in open_skips(record)}
    found: dict[str, tuple[str, ...]] = {}
    for one in record.left_out:
        reason = one.reason
        if one.not_checked and one.name not in unsettled:
            reason = f"{reason} ({REASONS[one.not_checked].ground})"
        found[reason] = (*found.get(reason, ()), one.name)
    return found


def by_group(results: Iterable[ScenarioResult]) -> dict[str, tuple[ScenarioResult, ...]]:
    """Results by group, known groups first, in their original order."""
    everything = tuple(results)
    others = [r.group for r in everything if r.group not in GROUPS]
    groups = {name: tuple(r for r in everything if r.group == name) for name in dict.fromkeys((*GROUPS, *others))}
    return {name: members for name, members in groups.items() if members}


def word(result: ScenarioResult) -> str:
    """The verdict as a word for CSS classes and symbols: ``pass``, ``fail``, ``unknown``, ``beyond`` or ``known``."""
    if result.contradiction:
        return _KNOWN
    return _BEYOND if result.beyond_fidelity else result.verdict.value.lower()


def _names(listed: Iterable[str]) -> str:
    names = list(listed)
    more = f" and {len(names) - _NAMED} more" if len(names) > _NAMED else ""
    return ", ".join(names[:_NAMED]) + more
