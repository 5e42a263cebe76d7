"""The results of the long tests, kept by commit. Each is written as its test ends, so an interrupted run counts.

Every process has a file of its own, so the folders of several machines can be copied into one.
"""

from __future__ import annotations

import json
import secrets
import subprocess
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path

from sim.engine.images.server_versions import chosen_versions

PASSED, FAILED, SKIPPED = "passed", "failed", "skipped"
UNCOMMITTED = "uncommitted"
_OWN_FILE = f"{secrets.token_hex(8)}.jsonl"


@dataclass(frozen=True, slots=True)
class Result:
    """``duration_s`` includes the fixtures that the test was the first to need or the last to use."""

    test: str
    outcome: str
    duration_s: float
    ended_at_s: float


def commit_of(root: Path) -> str:
    """The commit that the work tree is; ``UNCOMMITTED`` with any change or untracked file, and without Git."""
    command = ["git", "--no-optional-locks", "status", "--porcelain=v2", "--branch", "--untracked-files=normal"]
    try:
        lines = subprocess.run(command, cwd=root, capture_output=True, text=True, check=True).stdout.splitlines()
    except (OSError, subprocess.CalledProcessError):
        return UNCOMMITTED
    if any(not line.startswith("# ") for line in lines):
        return UNCOMMITTED
    return next(line.split()[-1] for line in lines if line.startswith("# branch.oid "))


def results_folder(root: Path) -> Path:
    """That of the chosen server versions: a pass on the newer servers says nothing about the documented ones."""
    return root / "reports" / "tests" / "results" / chosen_versions()


def keep_result(folder: Path, commit: str, result: Result) -> None:
    """Appends the result to this process's file of the commit."""
    (folder / commit).mkdir(parents=True, exist_ok=True)
    with (folder / commit / _OWN_FILE).open("a", encoding="utf-8") as file:
        file.write(json.dumps(asdict(result)) + "\n")


def outcomes_at(folder: Path, commit: str) -> dict[str, str]:
    """Test → its latest outcome at that commit. An uncommitted tree has none: it may have changed since."""
    if commit == UNCOMMITTED:
        return {}
    return {result.test: result.outcome for result in _oldest_first((folder / commit).glob("*.jsonl"))}


def measured_durations_s(folder: Path) -> dict[str, float]:
    """Test → how long it took when it last passed, at any commit or none. A failure may end early or wait long."""
    results = _oldest_first(folder.glob("*/*.jsonl"))
    return {result.test: result.duration_s for result in results if result.outcome == PASSED}


def _oldest_first(files: Iterable[Path]) -> list[Result]:
    results = []
    for file in files:
        for line in file.read_text(encoding="utf-8").splitlines():
            with suppress(json.JSONDecodeError):  # the last line of a process that was killed
                results.append(Result(**json.loads(line)))
    return sorted(results, key=lambda result: result.ended_at_s)
