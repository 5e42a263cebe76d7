"""Hooks for all tests."""

from __future__ import annotations

import ast
import gc
import signal
from collections import Counter
from collections.abc import Iterator, Sequence

import pytest
from hypothesis import HealthCheck, settings

from sim.support.redaction import GATE
from tests.memory.backend import register

register()

# On a busy machine a correct example takes longer than Hypothesis' default of 200 ms. The examples are seeded, so
# that no run fails by chance.
settings.register_profile("sim", deadline=None, derandomize=True, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("sim")

_parse = ast.parse


def _parse_without_collecting(*args, **kwargs):
    """Python 3.11.2 raises SystemError if one parse begins within another.

    pytest parses the modules that a test imports late. A collection at that moment may finalize an earlier test's
    failed asyncio task, whose traceback is logged, and to format a traceback parses its lines.
    """
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        return _parse(*args, **kwargs)
    finally:
        if was_enabled:
            gc.enable()


ast.parse = _parse_without_collecting


@pytest.fixture(autouse=True)
def _empty_gate() -> Iterator[None]:
    """Each test begins as a new process does. One test's password may be an everyday word of the next."""
    GATE.forget()
    yield
    GATE.forget()


def pytest_configure() -> None:
    """Restore the default SIGINT handler, because some tests send Ctrl-C.

    A shell starts background jobs with SIGINT ignored, and child processes would inherit that.
    """
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        signal.signal(signal.SIGINT, signal.default_int_handler)


def pytest_collectstart() -> None:
    """Pause the garbage collector until all tests are imported: it would find hardly anything to free."""
    gc.disable()


def pytest_collection_finish() -> None:
    """The collected tests and their modules are a million objects that stay: no collection needs to look at them."""
    gc.freeze()
    gc.set_threshold(50_000)
    gc.enable()


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: Sequence[pytest.Item]) -> None:
    """Refuse duplicate test ids under pytest-xdist, which runs only one of the tests that share an id."""
    if not hasattr(config, "workerinput"):
        return
    duplicates = [name for name, count in Counter(item.nodeid for item in items).items() if count > 1]
    if duplicates:
        raise pytest.UsageError(f"{duplicates[0]} stands for several tests: mark it as alone")
