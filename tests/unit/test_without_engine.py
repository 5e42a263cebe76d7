"""What the README's two commands say on a machine where no stack can run."""

from __future__ import annotations

import sys
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO, Any

import pytest
from nox.command import CommandFailed

import noxfile

_JUNIT = "<testsuite><testcase/><testcase/><testcase><skipped/></testcase></testsuite>"


@dataclass
class _Session:
    """Runs nothing. A command fails if it has the word ``failing``."""

    failing: str
    posargs: list[str] = field(default_factory=list)
    env: dict[str, str] = field(default_factory=dict)
    lines: list[str] = field(default_factory=list)
    bin: str = str(Path(sys.executable).parent)
    invoked_from: str = "."

    def run(self, *command: str, stdout: IO[str] | None = None, **_options: object) -> str:
        self.log(" ".join(command))
        if stdout:
            stdout.write("the doctor's advice")
        if self.failing in command:
            raise CommandFailed
        for word in command:
            if word.startswith("--junitxml="):
                Path(word.partition("=")[2]).write_text(_JUNIT)
        return ""

    def log(self, text: str) -> None:
        self.lines.append(text)

    def error(self, text: str) -> None:
        raise CommandFailed(text)

    warn = log
    install = run


@pytest.fixture(autouse=True)
def _in_a_blank_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "reports/tests").mkdir(parents=True)
    monkeypatch.chdir(tmp_path)


def test_tests_warn_first_and_end_with_what_could_not_run() -> None:
    session: Any = _Session("doctor")
    with pytest.raises(CommandFailed, match="incomplete"):
        noxfile.tests(session)
    assert "cannot run" in session.lines[session.lines.index("ruff check .") - 1]
    assert "the doctor's advice" in session.lines[-2]
    assert session.lines[-1].count("2 passed, 1 skipped") == 2
    assert session.lines[-1].endswith("COULD NOT RUN")


def test_tests_with_an_engine_run_every_stage() -> None:
    session: Any = _Session("nothing")
    noxfile.tests(session)
    assert session.lines[-1].count("passed") == 7


def test_stages_after_a_failure_are_not_reported_as_passed() -> None:
    session: Any = _Session("mypy")
    with pytest.raises(CommandFailed):
        noxfile.tests(session)
    assert [session.lines[-1].count(word) for word in ("passed", "FAILED", "not run")] == [2, 1, 4]


def test_main_job_verifies_nothing_without_an_engine() -> None:
    session: Any = _Session("doctor")
    with pytest.raises(CommandFailed):
        noxfile.verify(session)
    assert not any(line.startswith("sim run") for line in session.lines)
