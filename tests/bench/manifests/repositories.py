"""The static steps of ``sim verify`` on a repository of 20 units and 200 workloads, and on one ten times as large."""

from __future__ import annotations

import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.bench.manifests.auditing import write_workloads
from tests.bench.measuring import Figure, keep

_FEW, _MANY, _WORKLOADS_EACH = 20, 200, 10


def _write_repository(root: Path, units: int) -> None:
    """Each has workloads of its own, so that nothing is read only once for all."""
    for number in range(units):
        base, overlay = root / f"bases/{number}", root / f"overlays/site-{number}"
        for folder, text in ((base, "resources: [all.yaml]"), (overlay, f"resources: [../../bases/{number}]")):
            folder.mkdir(parents=True)
            (folder / "kustomization.yaml").write_text(text)
        write_workloads(base / "all.yaml", _WORKLOADS_EACH)


def _wall_s(root: Path) -> float:
    began_s = time.monotonic()
    command = [sys.executable, "-m", "sim", "verify", ".", "--only", "1,2", "--no-server"]
    subprocess.run(command, cwd=root, capture_output=True, check=True)
    return time.monotonic() - began_s


def measure(rounds: int, reports: Path) -> None:
    with tempfile.TemporaryDirectory(prefix="sim-bench-") as folder:
        few, many = Path(folder, "few"), Path(folder, "many")
        _write_repository(few, _FEW)
        _write_repository(many, _MANY)
        pairs = [(_wall_s(few), _wall_s(many)) for _ in range(rounds)]
    figures = (
        Figure(f"seconds for {_FEW} units", "≤", 15, [few_s for few_s, _ in pairs]),
        Figure(f"time for {_MANY} units ÷ for {_FEW}", "≤", 12, [many_s / few_s for few_s, many_s in pairs]),
    )
    keep("Repositories", figures, {"wall_s": pairs}, reports)
