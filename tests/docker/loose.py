"""Containers of tests that belong to no stack: marked as a stack of the test run's own, and gone when it is killed."""

from __future__ import annotations

import secrets
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cache

from sim.engine import labels
from sim.engine.connection import connect
from sim.stacks.saved import state
from sim.stacks.sweeping import sweep
from sim.stacks.watchdog import start_watchdog

_STACK = f"test-{secrets.token_hex(3)}"


@cache
def marks() -> Mapping[str, str]:
    """What everything made here carries. Asked for by :func:`owned` first: tests move the state folder about."""
    return {labels.STACK: _STACK, labels.STATE: str(state.state_root())}


@contextmanager
def owned() -> Iterator[None]:
    """No sweep takes what is marked for an orphan; the watchdog does when this process is gone."""
    with state.ownership(marks()[labels.STACK]), start_watchdog(_STACK) as watchdog:
        yield
        sweep(connect(), _STACK)
        watchdog.release()
