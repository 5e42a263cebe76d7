"""Everything that a report of ``sim verify`` says, whatever its format."""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from sim.manifests.units.guesses import survey_of
from sim.report.groups import short_name
from sim.result import Replacement, Result, Severity, Step, StepRun, has_live_step
from sim.support.wording import counted, listed
from sim.verdict import Entry, Status, closed_verdict
from sim.verify.checks.outcome import Application, Changes, Coverage, Repeat, is_measurement, overall_status
from sim.verify.report.fixes import Fix
from sim.verify.report.pictures.nodes import TargetPicture
from sim.verify.report.pictures.workloads import WorkloadRow
from sim.verify.report.repeat_command import RepeatCommand
from sim.verify.report.rows import ServerRow, UnitRow
from sim.verify.report.supplied import SuppliedRow
from sim.verify.report.time_spent import PhaseSpan

if TYPE_CHECKING:
    from sim.verify.report.pictures.measured import Measured
else:
    # msgspec reads the annotations of a stored Report, which never has this: it is derived from the history again.
    # The real class would import every check of the live steps.
    Measured = Any


DRAFTS_FILE = "journeys.toml"


@dataclass(frozen=True, slots=True)
class Against:
    """The old side of ``--against``, and what has changed since."""

    name: str
    changes: Changes


@dataclass(frozen=True, slots=True)
class Since:
    """What ``--since`` made of the earlier ``run``. ``why_all``: why everything ran again; else, the workloads."""

    run: str
    why_all: str = ""
    changed: tuple[str, ...] = ()
    drilled: tuple[str, ...] = ()
    started: tuple[str, ...] = ()

    def __str__(self) -> str:
        if self.why_all:
            return f"Nothing is carried over from run {self.run}: {self.why_all}."
        if not self.started:
            return f"No workload has changed since run {self.run}."
        names = listed(map(short_name, self.drilled)) or "no workload"
        text = f"Tested again since run {self.run}: {names}"
        if only_started := len(self.started) - len(self.drilled):
            text += f"; {only_started} more only started"
        return f"{text}."


@dataclass(frozen=True, slots=True, kw_only=True)
class Shards:
    """Which of ``count`` shards a report has. ``steps`` are those of all shards together.

    ``digests``: what must be the same on each machine, by what a user calls it.
    """

    numbers: tuple[int, ...]
    count: int
    steps: tuple[Step, ...]
    digests: Mapping[str, str]
    is_merged: bool = False

    @property
    def missing(self) -> list[int]:
        return [number for number in range(1, self.count + 1) if number not in self.numbers]

    def __str__(self) -> str:
        if self.is_merged:
            return f"Merged from {len(self.numbers)} of {counted(self.count, 'shard')}."
        return f"This is only shard {self.numbers[0]} of {self.count}: sim judge merges their folders."


@dataclass(frozen=True, slots=True)
class Report:
    """A verification's results, and the circumstances of its run.

    ``topology`` and ``environment`` are empty for a platform without a topology.
    ``objects``, ``workloads`` and ``servers`` are those of the first of ``units``, which the live steps are about.
    """

    paths: tuple[str, ...]
    started_at: str
    topology: str = ""
    environment: str = ""
    seed: int = 0
    strict: bool = False
    objects: int = 0
    workloads: int = 0
    servers: tuple[ServerRow, ...] = ()
    steps: tuple[StepRun, ...] = ()
    replacements: tuple[Replacement, ...] = ()
    notes: tuple[str, ...] = ()
    against: Against | None = None
    interrupted: bool = False
    coverage: Coverage | None = None
    units: tuple[UnitRow, ...] = ()
    why_no_topology: str = "no topology"
    fixes: tuple[Fix, ...] = ()
    workload_rows: tuple[WorkloadRow, ...] = ()
    measured: Measured | None = None
    patch_root: str = ""
    """The folder that the patch's names begin in; empty if sim ran there."""
    command: RepeatCommand = field(default_factory=RepeatCommand)
    repeats: tuple[Repeat, ...] = ()
    since: Since | None = None
    journey_drafts: str = ""
    """Lines for ``sim.toml``, if no journey was given."""
    supplied: tuple[SuppliedRow, ...] = ()
    transcripts: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """With ``--drills none``: each journey's steps, and how they were answered."""
    supply_draft: str = ""
    """Lines for ``sim.toml``, if a workload did not start with what sim has guessed."""
    timeline: tuple[PhaseSpan, ...] = ()
    """Empty unless a live step ran."""
    shards: Shards | None = None
    deployments_draft: str = ""
    """Lines for ``sim.toml``, after a search."""
    target: TargetPicture | None = None
    entries: tuple[Entry, ...] = ()
    """All that the run was asked about; none in the report of an earlier release."""

    @property
    def survey(self) -> str:
        """Says how the units of a search fared. Empty if there was none, or it has passed with nothing to choose."""
        if not any(unit.is_found for unit in self.units) or (len(self.units) == 1 and self.status is Status.PASS):
            return ""
        return survey_of([unit.name for unit in self.units], self.results)

    @property
    def carried_note(self) -> str:
        """Says what ``--since`` has tested again and carried over; empty without that option."""
        text = str(self.since or "")
        if count := sum(bool(result.carried_from) for result in self.results):
            text += f" {counted(count, 'result')} carried over."
        return text

    def repeat_commands(self) -> dict[tuple[str, str, str], str]:
        """The command that repeats each measured finding, by its key. A report of an earlier version has none."""
        if not self.command.text:
            return {}
        return {repeat.key: self.command.repeating(repeat, self.seed) for repeat in self.repeats}

    @property
    def applications(self) -> Sequence[Application]:
        """What the verdict rests on for each; none in the report of an earlier release."""
        return self.coverage.applications if self.coverage else ()

    @property
    def not_started(self) -> Sequence[str]:
        return self.coverage.not_started if self.coverage else ()

    @property
    def results(self) -> list[Result]:
        return [result for run in self.steps for result in run.results]

    @property
    def failures(self) -> Sequence[Result]:
        """The failures that are neither accepted nor notes; against an old side, those that got worse."""
        if self.against:
            return self.against.changes.worse
        return [result for result in self._not_accepted if result.severity is not Severity.NOTE]

    @property
    def expected(self) -> Sequence[Result]:
        """The findings that are only notes, unless they are accepted; none against an old side."""
        return [] if self.against else [result for result in self._not_accepted if result.severity is Severity.NOTE]

    @property
    def _not_accepted(self) -> list[Result]:
        return [result for result in self.results if result.status is Status.FAIL and not result.accepted]

    @property
    def undecided(self) -> Sequence[Result]:
        """The UNKNOWN results that count for the verdict."""
        if self.against:
            return self.against.changes.undecided
        return [result for result in self.results if result.is_undecided]

    @property
    def better(self) -> Sequence[Result]:
        """What has improved on the old side; nothing without one."""
        return self.against.changes.better if self.against else ()

    @property
    def unchecked_results(self) -> Sequence[Result]:
        """The results that are shown as "not checked"."""
        return [result for result in self.results if result.status is Status.UNKNOWN and result.not_checked]

    @property
    def accepted(self) -> Sequence[Result]:
        return [result for result in self.results if result.accepted]

    @property
    def status(self) -> Status:
        if not self.against:
            return overall_status((run.results for run in self.steps), strict=self.strict, entries=self.entries)
        has_evidence = any(result.status is not Status.UNKNOWN or is_measurement(result) for result in self.results)
        return closed_verdict([self.against.changes.status] if has_evidence else [], self.entries)

    @property
    def scope(self) -> str:
        """Says what was verified: how many objects, workloads and servers, and against which topology."""
        counts = [
            counted(self.objects, "object"),
            counted(self.workloads, "workload"),
            counted(len(self.servers), "server"),
        ]
        topology = f"topology {self.topology}, {self.environment}" if self.topology else "no topology"
        unit = f"{self.units[0].name}, one of {len(self.units)} units: " if len(self.units) > 1 else ""
        return f"{unit}{', '.join(counts)}; {topology}"

    @property
    def units_note(self) -> str:
        """Says which unit the live steps ran on, and how to choose another. Empty if there was no choice."""
        if len(self.units) < 2 or not has_live_step(run.step for run in self.steps):
            return ""
        chosen, *others = self.units
        largest = max(others, key=lambda unit: unit.workloads)
        return f"Steps 3 to 6 are about {chosen.name} alone. For another: --unit {shlex.quote(largest.name)}"
