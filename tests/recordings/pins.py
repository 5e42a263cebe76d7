"""What is pinned of a run: the outcomes that ``sim judge`` gives today, without wording or figures."""

from __future__ import annotations

import json
import tempfile
from pathlib import Path
from typing import Any

from click.testing import CliRunner

from sim.cli.runs.judge import judge
from tests.recordings.archive import Files


def pins_of(files: Files) -> str:
    """The exit code, then a sorted line for each scenario of ``sim run`` or each result of ``sim verify``."""
    with tempfile.TemporaryDirectory() as folder:
        for name, text in files.items():
            Path(folder, name).write_text(text, encoding="utf-8")
        done = CliRunner().invoke(judge, [folder, "--json"], catch_exceptions=False)
    document = json.loads(done.stdout)
    if "scenarios" in document:
        heading = "scenario | verdict"
        lines = [f"{scenario['name']} | {scenario['verdict']}" for scenario in document["scenarios"]]
    else:
        heading = "rule | subject | aspect | status | cause"
        lines = [_line(result) for result in document["results"]]
    return "\n".join([f"# {document['verdict']}, exit code {done.exit_code}", f"# {heading}", *sorted(lines), ""])


def _line(result: dict[str, Any]) -> str:
    status = f"FAIL ({result['severity']})" if result["status"] == "FAIL" else result["status"]
    fields = (result["rule"], result["subject"], result["aspect"], status, result["cause"])
    return " | ".join(field or "-" for field in fields)
