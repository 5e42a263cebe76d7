"""Everything that a report of ``sim verify`` says, whatever its format."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from dataclasses import dataclass

from sim.manifests.discover.inventory import Inventory
from sim.manifests.units.finding import Unit
from sim.result import Place, Replacement, Result, Step, StepRun
from sim.support.wording import counted, listed
from sim.verdict import Status
from sim.verify.checks.against import Changes
from sim.verify.checks.outcome import Coverage, is_measurement, overall_status
from sim.verify.checks.repeats import Repeat
from sim.verify.events.operations import UPGRADE
from sim.verify.report.fixes import Fix
from sim.verify.report.pictures.measured import Measured
from sim.verify.report.pictures.workloads import WorkloadRow


@dataclass(frozen=True, slots=True)
class ServerRow:
    kind: str
    subject: str
    image: str
    replicas: int
    storage: str
    recognized_by: str
    place: Place


@dataclass(frozen=True, slots=True)
class UnitRow:
    """``parts``: what sim has put with that which it is named after."""

    name: str
    objects: int
    workloads: int
    parts: tuple[str, ...] = ()

    def __str__(self) -> str:
        others = f", with {', '.join(self.parts[:2])}{' and more' * (len(self.parts) > 2)}" * bool(self.parts)
        return f"{self.name}: {counted(self.workloads, 'workload')}{others}"


@dataclass(frozen=True, slots=True)
class Against:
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
        names = listed(each.rpartition(" ")[2].rpartition("/")[2] for each in self.drilled) or "no workload"
        others = len(self.started) - len(self.drilled)
        return f"Tested again since run {self.run}: {names}{f'; {others} more only started' * bool(others)}."


@dataclass(frozen=True, slots=True)
class Command:
    """``text`` deploys the same. The next three are options for some steps. ``keeps``: its cluster can be kept."""

    text: str = ""
    url: str = ""
    load: str = ""
    old_side: str = ""
    keeps: bool = False

    def repeating(self, repeat: Repeat, seed: int) -> str:
        is_upgrade = repeat.drill == UPGRADE
        words = [self.text, f"--only {repeat.step.number}"]
        words += {Step.SURVIVES: [self.url], Step.FAST: [self.url, self.load]}.get(repeat.step, [])
        words += [f"--drills {repeat.drill}"] * bool(repeat.drill)
        words += [f"--workload {shlex.quote(','.join(repeat.workloads))}"] * bool(repeat.workloads)
        words += [f"--seed {seed}", self.old_side if is_upgrade else "--keep --reuse" * self.keeps]
        return " ".join(filter(None, words))


@dataclass(frozen=True, slots=True)
class Report:
    """``topology`` and ``environment`` are empty for a platform without a topology.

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
    command: Command = Command()
    repeats: tuple[Repeat, ...] = ()
    since: Since | None = None

    @property
    def on_carried(self) -> str:
        """Empty without ``--since``."""
        count = sum(bool(each.carried_from) for each in self.results)
        return str(self.since or "") + f" {counted(count, 'result')} carried over." * bool(count)

    def repeat_commands(self) -> dict[tuple[str, str, str], str]:
        """By a measured finding's key. A report of an earlier version has none."""
        return {each.key: self.command.repeating(each, self.seed) for each in self.repeats if self.command.text}

    @property
    def results(self) -> list[Result]:
        return [each for run in self.steps for each in run.results]

    @property
    def failures(self) -> Sequence[Result]:
        """The failures that are not accepted; against an old side, those that got worse."""
        if self.against:
            return self.against.changes.worse
        return [each for each in self.results if each.status is Status.FAIL and not each.accepted]

    @property
    def undecided(self) -> Sequence[Result]:
        if self.against:
            return self.against.changes.undecided
        return [each for each in self.results if each.status is Status.UNKNOWN and not each.beyond_fidelity]

    @property
    def beyond(self) -> Sequence[Result]:
        return [each for each in self.results if each.status is Status.UNKNOWN and each.beyond_fidelity]

    @property
    def accepted(self) -> Sequence[Result]:
        return [each for each in self.results if each.accepted]

    @property
    def status(self) -> Status:
        if self.against:
            evidence = any(each.status is not Status.UNKNOWN or is_measurement(each) for each in self.results)
            return self.against.changes.status if evidence else Status.UNKNOWN
        return overall_status((run.results for run in self.steps), strict=self.strict)

    @property
    def scope(self) -> str:
        found = [
            counted(self.objects, "object"),
            counted(self.workloads, "workload"),
            counted(len(self.servers), "server"),
        ]
        topology = f"topology {self.topology}, {self.environment}" if self.topology else "no topology"
        unit = f"{self.units[0].name}, one of {len(self.units)} units: " if len(self.units) > 1 else ""
        return f"{unit}{', '.join(found)}; {topology}"

    @property
    def on_units(self) -> str:
        """Which one the live steps ran on, and how to choose another. Empty if there was no choice."""
        if len(self.units) < 2 or all(each.step.number <= Step.DOCUMENTED.number for each in self.steps):
            return ""
        other = shlex.quote(max(self.units[1:], key=lambda each: each.workloads).name)
        return f"Steps 3 to 6 are about {self.units[0].name} alone. For another: --unit {other}"


def unit_rows(units: Sequence[Unit]) -> tuple[UnitRow, ...]:
    return tuple(
        UnitRow(each.name, len(each.inventory.objects), len(each.inventory.workloads), each.others) for each in units
    )


def server_rows(inventory: Inventory) -> tuple[ServerRow, ...]:
    return tuple(
        ServerRow(
            each.kind,
            str(each.workload.id),
            each.container.image,
            each.workload.replicas,
            each.data.kind if each.data else "no volume",
            each.recognized_by,
            inventory.locate(each.workload.id),
        )
        for each in inventory.stateful
    )
