"""Runs ``sim verify`` as a user does, on batches of deployments that each have a namespace."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

import yaml

from sim.errors import EXIT_INTERRUPTED, EXIT_PLATFORM_FAILED, RigError
from sim.verify.report.formats.document import stored_steps
from tests.bench.mistakes.applications import ROOT, accepted_findings, journey
from tests.bench.mistakes.sample import Candidate
from tests.bench.mistakes.scoring import Verdict, verdicts_of

START_OPTIONS = ("--only", "1,3")
DRILL_OPTIONS = ("--only", "1,3,4,5", "--drills", "delete")
_OUTPUT = "output.json"
_FINISHED = "finished.txt"
"""The names of a batch's deployments, once sim has ended."""


def step_1_rejects(candidate: Candidate) -> bool:
    """Asks about this deployment alone: beside its twins, a missing object would look misplaced."""
    with tempfile.TemporaryDirectory() as folder:
        return _verify([candidate], Path(folder), "--only", "1", "--no-server") == EXIT_PLATFORM_FAILED


def verify_batch(batch: Sequence[Candidate], stage: Path, *options: str) -> None:
    """Leaves the project and sim's report in a new folder below ``stage``. Raises RigError without a report."""
    numbers = [int(folder.name.removeprefix("batch-")) for folder in stage.glob("batch-*")]
    folder = stage / f"batch-{max(numbers, default=0) + 1:02}"
    folder.mkdir(parents=True)
    print(f"sim verifies a batch of {len(batch)} in {folder}", flush=True)
    _verify(batch, folder, *options)
    (folder / _FINISHED).write_text("\n".join(candidate.name for candidate in batch))


def kept_verdicts(stage: Path) -> dict[str, Verdict]:
    verdicts = {}
    for finished in sorted(stage.glob(f"*/{_FINISHED}")):
        results = []
        for step in stored_steps(finished.with_name(_OUTPUT)):
            results += step.results
        verdicts |= verdicts_of(results, finished.read_text().split(), finished.parent / "report/latest")
    return verdicts


def _write_project(batch: Sequence[Candidate], folder: Path) -> None:
    (folder / "k8s").mkdir()
    accepted = []
    for candidate in batch:
        manifests = yaml.safe_dump_all(candidate.deployable(), sort_keys=False)
        (folder / f"k8s/{candidate.name}.yaml").write_text(manifests)
        accepted += accepted_findings(candidate.application, candidate.name)
    (folder / "sim.toml").write_text("\n".join(journey(candidate.application, candidate.name) for candidate in batch))
    (folder / "sim-accepted.yaml").write_text(yaml.safe_dump(accepted))


def _verify(batch: Sequence[Candidate], folder: Path, *options: str) -> int:
    """Returns sim's exit code. Raises RigError without a report."""
    _write_project(batch, folder)
    command = [sys.executable, "-m", "sim", "verify", *(f"k8s/{candidate.name}.yaml" for candidate in batch)]
    command += ["--no-topology", "--no-pull", "--json", "--report", "report", *options]
    environment = os.environ | {"SIM_PROJECT": str(folder.resolve() / "sim.toml"), "PYTHONPATH": str(ROOT)}
    log = folder / "sim.log"
    with (folder / _OUTPUT).open("w") as output, log.open("w") as errors:
        # In a session of its own it gets Ctrl-C exactly once, and the time to remove its cluster.
        sim = subprocess.Popen(
            command, cwd=folder, env=environment, stdout=output, stderr=errors, start_new_session=True
        )
        try:
            exit_code = sim.wait()
        finally:
            sim.send_signal(signal.SIGINT)
            sim.wait()
    if exit_code == EXIT_INTERRUPTED or not (folder / "report/latest/verify.json").exists():
        raise RigError(f"sim verify has no verdict (exit code {exit_code}).", evidence=log.read_text()[-500:])
    return exit_code
