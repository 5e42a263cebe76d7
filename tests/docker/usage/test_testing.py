"""The manual of the pytest plug-in holds: its examples run as a user's own files, on two workers and one stack."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from sim.stacks.saved import state

PAGES = [
    Path(__file__).parents[3] / "docs" / page for page in ("guides/platform-tests.md", "reference/pytest-plugin.md")
]


@pytest.mark.gate
def test_every_example_of_the_manual_runs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    examples = re.findall(r"^```python\n(.*?)^```$", "".join(map(Path.read_text, PAGES)), re.DOTALL | re.MULTILINE)
    tests = [text for text in examples if "def test_" in text]
    for number, text in enumerate(tests):
        (tmp_path / f"test_{number}.py").write_text(text)
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    done = subprocess.run(
        [
            sys.executable,
            "-m",
            "pytest",
            "-q",
            "-n",
            "2",
            "--strict-markers",
            "--rootdir",
            str(tmp_path),
            str(tmp_path),
        ],
        cwd=tmp_path,
        env=environment,
        capture_output=True,
        text=True,
        check=False,
    )
    assert f"{sum(text.count('def test_') for text in tests)} passed" in done.stdout, done.stdout
    assert state.remembered() == (), "nothing is left"
    for text in examples:
        if text not in tests:
            subprocess.run([sys.executable, "-c", text], cwd=tmp_path, env=environment, check=True)
    assert state.remembered() == (), "nothing is left"
