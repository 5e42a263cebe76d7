"""Every command that sim suggests exists with its options and names its stack; a pipe is never silent for long."""

from __future__ import annotations

import ast
import re
import threading
from collections.abc import Iterator
from pathlib import Path

import click
import pytest

from sim.cli.app import cli
from sim.cli.commands import COMMANDS
from sim.cli.terminal import spinner
from sim.cli.terminal.fitting import _wrap_line
from sim.support.hints import STACK_COMMANDS, for_stack
from tests.unit.samples.program import Program

ROOT = Path(__file__).parents[3]
_SUGGESTED = re.compile(rf"\bsim ((?:{'|'.join(COMMANDS)})\b(?:(?!\bsim |kubectl)[^,;:()`'\n])*)")


def _command(words: list[str]) -> click.Command:
    """The command or subcommand that the words begin with."""
    found: click.Command = cli
    for word in words:
        below = found.get_command(click.Context(found), word) if isinstance(found, click.Group) else None
        if below is None:
            break
        found = below
    return found


def _suggestions() -> Iterator[tuple[str, str]]:
    for file in sorted([*(ROOT / "sim").rglob("*.py"), *(ROOT / "scenarios").rglob("*.py")]):
        source = file.read_text()
        for node in ast.walk(ast.parse(source)) if re.search(r"sim .*--", source) else ():
            parts = node.values if isinstance(node, ast.JoinedStr) else [node] if isinstance(node, ast.Constant) else []
            text = "".join(str(part.value) if isinstance(part, ast.Constant) else "X" for part in parts)
            for found in _SUGGESTED.findall(text):
                yield f"{file.relative_to(ROOT)}:{node.lineno}", re.split(r"\. | or | and |  ", found)[0]


def test_every_option_of_a_suggested_command_exists() -> None:
    wrong, checked = [], 0
    for where, suggestion in _suggestions():
        command = _command(suggestion.split())
        known = {"--help", *(name for one in command.params for name in (*one.opts, *one.secondary_opts))}
        used = re.findall(r"(?<![\w-])--[a-z][-a-z]*", suggestion)
        checked += len(used)
        wrong += [f"{where}: sim {suggestion}" for option in used if option not in known]
    assert wrong == []
    assert checked > 50


def test_the_table_has_every_command_that_acts_on_a_running_stack() -> None:
    def leaves(words: list[str]) -> Iterator[list[str]]:
        command = _command(words)
        if isinstance(command, click.Group):
            for name in command.list_commands(click.Context(command)):
                yield from leaves([*words, name])
        elif any(one.name == "stack" and "--stack" in one.opts for one in command.params):
            yield words

    starting_their_own = {"run", "cluster", "drill", "verify"}
    in_the_table = {command.partition(" --")[0] for command in STACK_COMMANDS}
    assert {" ".join(words) for words in leaves([]) if words[0] not in starting_their_own} == in_the_table


@pytest.mark.parametrize(
    ("hint", "named"),
    [
        ("sim logs redis; sim doctor", "sim logs --stack a redis; sim doctor"),
        ("sim down, then sim up", "sim down --stack a, then sim up --stack a"),
        ("sim fault heal --all", "sim fault heal --stack a --all"),
        ("sim down --stack b, or sim status", "sim down --stack b, or sim status --stack a"),
        ("sim seed --url URL", "sim seed --url URL"),
    ],
)
def test_a_hint_names_the_stack_once(hint: str, named: str) -> None:
    assert (for_stack(hint, "a"), for_stack(named, "a"), for_stack(hint, None)) == (named, named, hint)


def test_an_errors_hint_names_the_stack_of_the_command(sim: Program) -> None:
    assert "Try: sim trace --stack mine, which" in sim("logs", "--stack", "mine", "--trace", " ").stderr


def test_a_narrow_terminal_does_not_break_a_command() -> None:
    command = "sim logs --stack shop products-service-mysql"
    assert f"  {command}" in _wrap_line(f"Try: again, or {command}", 30, "  ").splitlines()


def test_a_pipe_gets_a_line_after_each_silence(monkeypatch: pytest.MonkeyPatch) -> None:
    lines: list[str] = []
    printed = threading.Semaphore(0)
    monkeypatch.setattr(spinner, "say", lambda line: (lines.append(line), printed.release()))
    with spinner.heartbeat("running sim seed", silence_s=0.01):
        assert printed.acquire(timeout=30)
        with spinner.spinner("saving stack a"):
            while "saving" not in lines[-1]:
                assert printed.acquire(timeout=30)
    assert lines[0].endswith(" s  still  running sim seed")


def test_the_heartbeat_does_not_repeat_a_wait_that_is_over(monkeypatch: pytest.MonkeyPatch) -> None:
    lines: list[str] = []
    printed = threading.Semaphore(0)
    monkeypatch.setattr(spinner, "say", lambda line: (lines.append(line), printed.release()))
    with spinner.spinner("rollout: ready"), spinner.heartbeat("running sim verify", silence_s=0.01):
        assert printed.acquire(timeout=30)
    assert lines[0].endswith(" s  still  running sim verify")
