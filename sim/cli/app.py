"""The command line program ``sim``: its commands and exit codes. Users never see a traceback."""

from __future__ import annotations

import atexit
import gc
import importlib
import io
import os
import signal
import sys
import tempfile
import traceback
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path
from types import FrameType
from typing import Any, NoReturn

import click

from sim import __version__
from sim.cli.bytecode import keep_bytecode
from sim.cli.commands import COMMANDS, GROUPS, WITH_OWN_MANIFESTS
from sim.cli.loading import loading
from sim.cli.terminal.fitting import fit_to_terminal
from sim.cli.terminal.spinner import heartbeat
from sim.errors import EXIT_BAD_INPUT, EXIT_INTERRUPTED, EXIT_PASS, EXIT_UNKNOWN, NeedsDocumentedPlatform, SimError
from sim.support.gated_output import gated_streams
from sim.support.open_files import raise_own_limit
from sim.support.redaction import GATE

_QUERIES = frozenset({"status", "env", "ls"})
"""These end at once, so they run without garbage collection."""
_ENDLESS = frozenset({"dashboard", "dev", "shell", "logs", "docs", "cluster"})
"""These may run until the user ends them, so their silence needs no explanation."""


class _Commands(click.Group):
    """A click group that imports a command of :mod:`sim.cli.commands` only when it is called."""

    def list_commands(self, ctx: click.Context) -> list[str]:  # noqa: ARG002 - click's signature
        return list(COMMANDS)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:  # noqa: ARG002
        if cmd_name not in COMMANDS:
            return None
        module, attribute, _ = COMMANDS[cmd_name]
        with loading():
            command: click.Command = getattr(importlib.import_module(module), attribute)
        return command

    def invoke(self, ctx: click.Context) -> Any:
        """Runs the command, and adapts the next step of its error to the stack that the user has."""
        try:
            return super().invoke(ctx)
        except SimError as error:
            from sim.cli.options import hint  # noqa: PLC0415 - not for --help

            if isinstance(error, NeedsDocumentedPlatform):
                error.next_step = WITH_OWN_MANIFESTS.get(ctx.invoked_subcommand or "", "sim verify PATH --steps 6")
            error.next_step = hint(error.next_step)
            raise

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:  # noqa: ARG002
        """Prints the table; click itself would load every command to read its help."""
        width = max(map(len, COMMANDS))
        for title, group in GROUPS.items():
            with formatter.section(title):
                rows = [(name.ljust(width), summary) for name, (_module, _attribute, summary) in group.items()]
                formatter.write_dl(rows)


@click.group(cls=_Commands, context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100})
@click.version_option(__version__, prog_name="sim")
def cli() -> None:
    """Verify a Kubernetes platform on this machine, on its real servers, before it is deployed.

    \b
    sim verify PATH        validate, deploy and failure-test your manifests
    sim up PATH            start them, to develop and test on
    sim run --essential    verify the documented platform, an online shop

    Exit codes: 0 pass, 1 the platform failed, 2 bad input, 3 unknown (not enough evidence), 130 interrupted.
    """  # noqa: D301 - the control character makes click keep the line breaks below it


def main() -> NoReturn:
    """Runs the command line and exits with the documented exit code."""
    signal.signal(signal.SIGTERM, _raise_interrupt)
    keep_bytecode()
    raise_own_limit()
    atexit.register(gc.freeze)  # or Python would take every module apart just before the process ends
    with gated_streams():
        _run()


def _run() -> NoReturn:
    """Runs the command, and turns every way in which it can end into a message and an exit code."""
    try:
        result = _invoke_command()
    except (click.exceptions.Abort, KeyboardInterrupt):
        click.echo("interrupted", err=True)
        sys.exit(EXIT_INTERRUPTED)
    except click.ClickException as error:
        message = io.StringIO()
        error.show(message)
        click.echo(fit_to_terminal(message.getvalue(), sys.stderr), nl=False, err=True)
        sys.exit(EXIT_BAD_INPUT)
    except SimError as error:
        _print_error(str(error))
        sys.exit(error.exit_code)
    except SystemExit:
        # Click exits this way when the reader of the output (head, less) has closed the pipe. Its exit code would mean
        # that the platform failed; but incomplete output is no pass either.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        sys.exit(EXIT_UNKNOWN)
    except Exception as error:  # noqa: BLE001 - last resort: save the traceback, print its path
        _print_error(f"internal error in sim: {type(error).__name__}: {error}\nTry: report it with {_save_traceback()}")
        sys.exit(EXIT_UNKNOWN)
    sys.exit(result if isinstance(result, int) else EXIT_PASS)


def _invoke_command() -> object:
    """Returns the command's exit code, or whatever it returns without one."""
    command = " ".join(sys.argv[1:2])
    activity = "" if command in _ENDLESS else f"running sim {command}"
    collector = _without_garbage_collection() if command in _QUERIES else nullcontext()
    with collector, heartbeat(activity):
        return cli.main(standalone_mode=False)


@contextmanager
def _without_garbage_collection() -> Iterator[None]:
    """Turns the collector off, for commands that import much and end at once.

    Collecting costs them time and frees nothing they need.
    """
    gc.disable()
    try:
        yield
    finally:
        gc.enable()


def _print_error(message: str) -> None:
    text = fit_to_terminal(f"error: {GATE.redact(message)}", sys.stderr)
    click.echo(text.replace("error:", click.style("error:", fg="red", bold=True), 1), err=True)


def _raise_interrupt(_signal: int, _frame: FrameType | None) -> None:
    """Makes SIGTERM clean up as Ctrl-C does."""
    raise KeyboardInterrupt


def _save_traceback() -> Path:
    with tempfile.NamedTemporaryFile("w", prefix="sim-", suffix=".txt", delete=False) as file:
        file.write(GATE.redact(traceback.format_exc()))
    return Path(file.name)
