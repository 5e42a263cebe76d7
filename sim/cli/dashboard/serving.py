"""Serves the page on loopback until Ctrl-C."""

from __future__ import annotations

import os
import socket
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import uvicorn

from sim.cli.dashboard.app import Dashboard
from sim.cli.dashboard.commands import Commands
from sim.cli.dashboard.view import WatchedStack
from sim.errors import BadInput
from sim.stacks.live_stack import LiveStack

_LOOPBACK = "127.0.0.1"
_SHUTDOWN_S = 1


@contextmanager
def dashboard(stack: LiveStack, reports: Path) -> Iterator[Dashboard]:
    """At the end it waits for a command that still runs."""
    commands = Commands(stack.id)
    with closing(WatchedStack(stack, reports)) as watched:
        yield Dashboard(watched, commands)
    commands.finish()


def listen(port: int) -> socket.socket:
    """Opens the dashboard's socket on loopback. ``port`` 0 takes any that is free. Raises BadInput when it is taken."""
    try:
        return socket.create_server((_LOOPBACK, port))
    except OSError as error:
        raise BadInput(
            f"Port {port} of {_LOOPBACK} cannot be used ({os.strerror(error.errno or 0)}).",
            next_step="another --port, or omit it to use a free port",
        ) from error


def serve(shown: Dashboard, listener: socket.socket) -> None:
    """Returns after Ctrl-C or SIGTERM."""
    config = uvicorn.Config(
        shown.app(), log_config=None, log_level="critical", lifespan="off", timeout_graceful_shutdown=_SHUTDOWN_S
    )
    with suppress(KeyboardInterrupt):  # raised again by uvicorn once it has shut down
        uvicorn.Server(config).run(sockets=[listener])
