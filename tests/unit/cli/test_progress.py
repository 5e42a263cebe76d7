"""What commands show while they work, and what the quick ones leave unimported."""

from __future__ import annotations

import io
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from sim.cli.app import cli, main
from sim.cli.docs import pages
from sim.cli.terminal.fitting import fit_to_terminal
from sim.cli.terminal.spinner import say, spinner
from sim.clock import SystemClock
from sim.support.waiting import poll

_REPOSITORY = Path(__file__).parents[3]
PAGES = pages(_REPOSITORY)
_ERASE = "\r\x1b[K"


class _Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def test_spinner_shows_on_a_terminal_and_is_erased_before_other_output(monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = _Terminal()
    monkeypatch.setattr(sys, "stderr", terminal)
    monkeypatch.delenv("CI", raising=False)
    monkeypatch.setenv("TERM", "xterm")
    with spinner("waiting for redis"):
        assert poll(lambda: terminal.getvalue() or None, SystemClock(), deadline_s=60.0)
        say("a line")
    shown = terminal.getvalue()
    assert f"s waiting for redis{_ERASE}a line\n" in shown
    assert shown.endswith((_ERASE, "a line\n"))


def test_run_shows_a_drills_events_without_control_characters(tmp_path: Path) -> None:
    words = ["run", "failover/broker-leader", "--runtime", "fake", "--seed", "1", "--report", str(tmp_path)]
    done = CliRunner().invoke(cli, [*words, "--verbose"])
    assert done.exit_code == 0, done.output
    assert done.output.index("FAULT ON") < done.output.index("FAULT OFF") < done.output.index("PASS")
    assert "\x1b" not in done.output


def _imported_by(tmp_path: Path, *words: str) -> set[str]:
    """Without an engine: a command that needs one ends after its imports."""
    environment = {**os.environ, "DOCKER_HOST": "unix:///nowhere/docker.sock", "XDG_STATE_HOME": str(tmp_path)}
    command = [sys.executable, "-X", "importtime", "-m", "sim", *words]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0 or "No container engine" in done.stderr, done.stderr[-2000:]
    return {line.rpartition("|")[2].strip() for line in done.stderr.splitlines()}


@pytest.mark.parametrize("words", [("ls",), ("env",), ("status",), ("policy", "table")])
def test_command_imports_no_driver_and_no_locust(words: tuple[str, ...], tmp_path: Path) -> None:
    imported = _imported_by(tmp_path, *words)
    assert "click" in imported
    assert not imported & {"locust", "gevent", "testcontainers", "pika", "pymysql", "redis", "minio"}


@pytest.mark.parametrize("command", ["run", "judge", "up", "reset", "checklist", "compare"])
def test_help_imports_no_scenario_and_no_driver(command: str, tmp_path: Path) -> None:
    imported = _imported_by(tmp_path, command, "--help")
    assert "click" in imported
    assert not imported & {"sim.scenarios.failover.table", "sim.verify.pipeline", "docker", "redis"}


def test_listing_scenarios_imports_no_driver_of_a_server(tmp_path: Path) -> None:
    imported = _imported_by(tmp_path, "list")
    assert "sim.scenarios.failover.table" in imported
    assert not imported & {"docker", "pika", "pymysql", "redis", "minio"}


def test_docs_has_every_page_of_the_repository() -> None:
    written = {path for folder in ("sim", "docs", "compose") for path in (_REPOSITORY / folder).rglob("*.md")}
    assert written <= {_REPOSITORY / path for path in PAGES.values()}, "move it to docs/"
    for name, path in PAGES.items():
        assert CliRunner().invoke(cli, ["docs", name]).output == (_REPOSITORY / path).read_text(encoding="utf-8")


def test_long_lines_break_between_words_on_a_terminal_and_stay_whole_in_a_pipe(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "24")
    text = "No such drill.\n\nTry: broker-leader, broker-follower\n"
    assert fit_to_terminal(text, _Terminal()) == "No such drill.\n\nTry: broker-leader,\n  broker-follower\n"
    assert fit_to_terminal(text, io.StringIO()) == text


@pytest.mark.parametrize(
    ("words", "stream"),
    [(("list", "conformance/*"), "stdout"), (("drill", "leader"), "stderr"), (("docs", "nope"), "stderr")],
)
def test_lists_and_errors_fit_a_terminal(words: tuple[str, ...], stream: str, monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = _Terminal()
    monkeypatch.setenv("COLUMNS", "60")
    monkeypatch.setenv("TERM", "dumb")  # no spinner
    monkeypatch.setattr(sys, stream, terminal)
    monkeypatch.setattr(sys, "argv", ["sim", *words])
    monkeypatch.setattr(signal, "signal", lambda *_: None)
    with pytest.raises(SystemExit):
        main()
    assert 0 < max(map(len, click.unstyle(terminal.getvalue()).splitlines())) <= 60


def _commands(command: click.Command, *words: str) -> Iterator[tuple[str, ...]]:
    yield words
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            below = command.get_command(context, name)
            assert below is not None
            yield from _commands(below, *words, name)


def test_every_help_fits_80_columns() -> None:
    pages = [CliRunner().invoke(cli, [*words, "--help"], terminal_width=80) for words in _commands(cli)]
    assert {page.exit_code for page in pages} == {0}
    assert [line for page in pages for line in page.output.splitlines() if len(line) > 80] == []


@pytest.mark.parametrize("name", ["verify", "up", "run"])
def test_each_option_is_in_one_group_and_the_brief_help_has_ten(name: str) -> None:
    command = cli.get_command(click.Context(cli), name)
    options = [option for option in command.params if isinstance(option, click.Option) and not option.hidden]
    grouped = [name for names in command.groups.values() for name in names]
    assert sorted(grouped) == sorted(max(option.opts, key=len) for option in options if option.opts != ["-h"])

    brief = CliRunner().invoke(cli, [name, "-h"], terminal_width=80)
    assert brief.exit_code == 0
    assert sum(line.startswith("  -") for line in brief.output.splitlines()) == 10


def test_render_fields_writes_the_schemas_for_an_editor(tmp_path: Path) -> None:
    assert CliRunner().invoke(cli, ["render", "fields", str(tmp_path)]).exit_code == 0
    assert len(list(tmp_path.iterdir())) == 3
    assert (tmp_path / "sim-toml.schema.json").is_file()
