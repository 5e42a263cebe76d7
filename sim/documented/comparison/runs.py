"""Reads the runs of a build: a single run's folder, or a folder with several runs as repeats."""

from __future__ import annotations

import itertools
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

from sim.documented.record import RECORD_FILE, Record, ScenarioResult, read_record
from sim.errors import BadInput
from sim.support.stored_files import HISTORY_FILE
from sim.verdict import Status


@dataclass(frozen=True, slots=True)
class Repeat:
    """One run of a build."""

    directory: Path
    record: Record

    @property
    def history(self) -> Path:
        return self.directory / HISTORY_FILE

    @property
    def began(self) -> datetime:
        """Raises BadInput for an invalid time."""
        try:
            return datetime.fromisoformat(self.record.started_at)
        except ValueError as error:
            raise BadInput(
                f"{self.directory / RECORD_FILE}: started_at is not a time ({self.record.started_at!r}).",
                next_step="run the scenarios again; do not edit the record by hand",
            ) from error

    def result(self, scenario: str) -> ScenarioResult | None:
        return next((r for r in self.record.scenarios if r.name == scenario), None)


@dataclass(frozen=True, slots=True)
class ComparedBuild:
    """One side of a comparison: ``name`` as given, and its repeats in chronological order."""

    name: str
    repeats: tuple[Repeat, ...]

    def results(self, scenario: str) -> tuple[ScenarioResult, ...]:
        return tuple(found for r in self.repeats if (found := r.result(scenario)) is not None)

    def failures(self, scenario: str) -> int:
        return sum(r.verdict is Status.FAIL for r in self.results(scenario))


def read_build(path: Path) -> ComparedBuild:
    """Raises BadInput when there is no run, or one cannot be read."""
    found = path.resolve()
    if not found.is_dir():
        raise BadInput(
            f"{path} is not a folder.", next_step="a run's folder, such as reports/latest, or a folder of runs"
        )
    folders = [found] if (found / RECORD_FILE).is_file() else run_folders(found)
    if not folders:
        raise BadInput(
            f"{path} holds no run ({RECORD_FILE} in it or in a folder of it).",
            next_step="sim run PATTERN --report DIR, several times, then give DIR",
        )
    repeats = sorted((Repeat(f, read_record(f / RECORD_FILE)) for f in folders), key=lambda r: (r.began, r.directory))
    return ComparedBuild(str(path), tuple(repeats))


def run_folders(folder: Path) -> list[Path]:
    """Ignores links, because ``latest`` points to one of the other folders."""
    return [f for f in folder.iterdir() if not f.is_symlink() and (f / RECORD_FILE).is_file()]


def interleaved(before: Sequence[Repeat], after: Sequence[Repeat]) -> bool:
    """Whether the runs alternated between the builds, so that both builds of each pair saw the same machine load."""
    if len(before) != len(after):
        return False
    pairs = list(zip(before, after, strict=True))
    in_turns = (max(a.began, b.began) <= min(c.began, d.began) for (a, b), (c, d) in itertools.pairwise(pairs))
    return len(pairs) > 1 and all(in_turns)


def differing_conditions(before: ComparedBuild, after: ComparedBuild) -> tuple[str, ...]:
    """Conditions other than the build that differ, in words; such a comparison would compare machines."""
    differing = []
    for what, of in (
        ("runtime", lambda r: r.record.runtime),
        ("environment", lambda r: r.record.environment),
        ("cores", lambda r: str(r.record.host.cpus)),
        ("kernel", lambda r: r.record.host.kernel),
    ):
        sides = [sorted({of(r) for r in build.repeats}) for build in (before, after)]
        if sides[0] != sides[1] or len(sides[0]) > 1:
            differing.append(f"{what}: {', '.join(sides[0])} against {', '.join(sides[1])}")
    return tuple(differing)
