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
from typing import NoReturn

import click

from sim import __version__
from sim.cli.fitting import fitted
from sim.cli.spinner import spinner
from sim.errors import EXIT_BAD_INPUT, EXIT_INTERRUPTED, EXIT_PASS, EXIT_UNKNOWN, SimError

# command → (module, attribute, help). Modules load only when called, so that `sim --help` imports no drivers.
_COMMANDS = {
    "doctor": ("sim.cli.doctor", "doctor", "Check that this machine can run a stack; say what to do if not."),
    "images": ("sim.cli.images", "images", "List, get, lock, export and import the servers' images."),
    "up": ("sim.cli.up", "up", "Start the documented servers and leave them running."),
    "cluster": ("sim.cli.cluster", "cluster", "Run a real Kubernetes control plane with local pods."),
    "seed": ("sim.cli.seed", "seed", "Fill a running platform with realistic shop data."),
    "load": ("sim.cli.load", "load", "Load-test a gateway at a steady rate and summarise the results."),
    "status": ("sim.cli.status", "status", "Show each server's state, ports and fidelity."),
    "dashboard": ("sim.cli.dashboard", "dashboard", "Show a stack on one live page, with buttons."),
    "ls": ("sim.cli.stacks", "list_stacks", "List the stacks that are up."),
    "env": ("sim.cli.env", "env", "Print the variables that connect your program to a stack."),
    "shell": ("sim.cli.shell", "shell", "Open mysql, redis-cli or a shell in a server's pod."),
    "logs": ("sim.cli.logs", "logs", "Print servers' logs, one or several, also as they come."),
    "alerts": ("sim.cli.alerts", "alerts", "Show which alerts fire, and the notifications that were sent."),
    "trace": ("sim.cli.trace", "trace", "Show a request's trace through all services."),
    "dev": ("sim.cli.dev", "dev", "Run a service from your own source in its stand-in's place."),
    "restart": ("sim.cli.restart", "restart", "Restart servers or services, and wait until they are ready."),
    "reset": ("sim.cli.reset", "reset", "Reset a stack to its state after start-up, in seconds."),
    "snapshot": ("sim.cli.snapshot", "snapshot", "Save a stack with its data in a file; start one from it."),
    "backup": ("sim.cli.backup", "backup", "Back up a stack's databases, and list the backups."),
    "restore": ("sim.cli.restore", "restore", "Restore databases from a backup, or to a point in time."),
    "down": ("sim.cli.stacks", "down", "Remove a stack: containers, network, volumes, credentials."),
    "sweep": ("sim.cli.stacks", "sweep", "Remove what killed sim processes left behind."),
    "list": ("sim.cli.listing", "list_scenarios", "List scenarios and the section that each tests."),
    "run": ("sim.cli.run", "run", "Run scenarios, judge what was observed, write a report."),
    "drill": ("sim.cli.drill", "drill", "Watch one failover drill, and get its runbook."),
    "fault": ("sim.cli.fault", "fault", "Inject faults into a running stack, and heal them."),
    "judge": ("sim.cli.judge", "judge", "Judge a finished run again, from its files alone."),
    "capacity": ("sim.cli.capacity", "capacity", "Predict the pods that a load needs, and what saturates first."),
    "compare": ("sim.cli.compare", "compare_runs", "Compare two builds; report changes that exceed the noise."),
    "policy": ("sim.cli.policy", "policy", "Show what network policies allow, from manifests alone."),
    "diff": ("sim.cli.diff", "diff", "Diff manifests: objects, connections, permissions."),
    "audit": ("sim.cli.audit", "audit", "Find what in Kubernetes manifests would break a cluster."),
    "checklist": ("sim.cli.checklist", "checklist", "Fill in the go-live checklists from runs and manifests."),
    "render": ("sim.cli.render", "render", "Write the platform as Compose, Prometheus, tables."),
    "docs": ("sim.cli.docs", "docs", "List the manual's pages, or print one."),
}
_QUERIES = frozenset({"status", "env", "ls"})


class _Commands(click.Group):
    """A click group with the commands of the table above, in its order."""

    def list_commands(self, ctx: click.Context) -> list[str]:  # noqa: ARG002 - click's signature
        return list(_COMMANDS)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:  # noqa: ARG002
        if cmd_name not in _COMMANDS:
            return None
        module, attribute, _ = _COMMANDS[cmd_name]
        with spinner("loading"):
            command: click.Command = getattr(importlib.import_module(module), attribute)
        return command

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:  # noqa: ARG002
        """Prints the table; click itself would load every command to read its help."""
        with formatter.section("Commands"):
            formatter.write_dl([(name, text) for name, (_, _, text) in _COMMANDS.items()])


@click.group(cls=_Commands, context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100})
@click.version_option(__version__, prog_name="sim")
def cli() -> None:
    """Start the documented e-commerce platform's real servers on this machine and verify the document's promises.

    \b
    sim up                    all documented servers, ready to use
    sim run 'conformance/*'   a stack of its own, a report, nothing left behind
    sim judge reports/latest  the same verdicts again, from the files alone

    Exit codes: 0 pass, 1 the platform failed, 2 bad input, 3 unknown (the rig could not tell), 130 interrupted.
    """  # noqa: D301 - the control character makes click keep the line breaks below it


def main() -> NoReturn:
    """Runs the command line and exits with the documented exit code."""
    signal.signal(signal.SIGTERM, _as_interrupt)
    try:
        with _without_garbage_collection() if _QUERIES & set(sys.argv[1:2]) else nullcontext():
            result = cli.main(standalone_mode=False)
    except click.exceptions.Abort:
        sys.exit(_interrupted())
    except KeyboardInterrupt:
        sys.exit(_interrupted())
    except click.ClickException as error:
        message = io.StringIO()
        error.show(message)
        click.echo(fitted(message.getvalue(), sys.stderr), nl=False, err=True)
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
        _print_error(
            f"internal error in sim: {type(error).__name__}: {error}\nTry: report it with {_saved_traceback()}"
        )
        sys.exit(EXIT_UNKNOWN)
    sys.exit(result if isinstance(result, int) else EXIT_PASS)


@contextmanager
def _without_garbage_collection() -> Iterator[None]:
    """For commands that import much and end at once: collecting costs them time and frees nothing they need."""
    gc.disable()
    atexit.register(gc.freeze)  # skips the collection at exit, too
    try:
        yield
    finally:
        gc.enable()


def _print_error(message: str) -> None:
    text = fitted(f"error: {message}", sys.stderr)
    click.echo(text.replace("error:", click.style("error:", fg="red", bold=True), 1), err=True)


def _interrupted() -> int:
    click.echo("interrupted", err=True)
    return EXIT_INTERRUPTED


def _as_interrupt(_signal: int, _frame: FrameType | None) -> None:
    raise KeyboardInterrupt


def _saved_traceback() -> Path:
    with tempfile.NamedTemporaryFile("w", prefix="sim-", suffix=".txt", delete=False) as file:
        traceback.print_exc(file=file)
    return Path(file.name)
