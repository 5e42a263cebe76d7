"""The start of a stack, without an engine: its watchdog comes first, and one late answer does not end it."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from unittest.mock import Mock

import pytest

from sim.clock import SteppedClock
from sim.documented.containers import lifecycle
from sim.errors import RigError, Unreachable
from sim.servers.data_parts import RecordedContents
from sim.stacks import owning
from sim.stacks.saved import freshness, state
from sim.stacks.saved.state import StackState
from tests.unit.samples.topologies.plan_sample import plan

_NAME = "shop"
_PLAN = plan(only=("redis",))
_CONTENTS = RecordedContents({}, None, None, {})


@pytest.fixture(autouse=True)
def watchdog(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Mock:
    """``folders`` are those that existed when it was started."""
    handle = Mock()

    def start(_stack_id: str) -> AbstractContextManager[Mock]:
        handle.folders = state.folders()
        return nullcontext(handle)

    saved = StackState(_NAME, "", kept=False, ready=False, configuration="", topology="", plan=_PLAN, secrets={})
    stack = Mock(id=_NAME, saved=saved, clock=SteppedClock(), keep=False)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.setattr(owning, "start_watchdog", start)
    monkeypatch.setattr(lifecycle, "_create", lambda *_: stack)
    monkeypatch.setattr(lifecycle, "Starter", lambda *_: Mock(start_all=lambda _plan: ()))
    stack.record_contents = handle.record_contents = Mock(return_value=_CONTENTS)
    monkeypatch.setattr(lifecycle, "sweep", Mock())
    return handle


def _start() -> None:
    with lifecycle.start_stack(Mock(), lifecycle.StackSpec(_NAME, "", Mock()), Mock()):
        assert state.owner_alive(_NAME)


def test_watchdog_runs_before_the_stack_has_a_folder(watchdog: Mock) -> None:
    _start()
    assert watchdog.folders == ()


def test_watchdog_is_released_when_the_name_is_in_use(watchdog: Mock) -> None:
    with state.ownership(_NAME), pytest.raises(RigError, match="in use"):
        _start()
    watchdog.release.assert_called_once_with()


def test_contents_are_read_again_after_a_timeout(watchdog: Mock) -> None:
    watchdog.record_contents.side_effect = [Unreachable("No answer."), _CONTENTS]
    _start()
    assert freshness.load(_NAME) == _CONTENTS


def test_server_that_stays_silent_ends_the_start(watchdog: Mock) -> None:
    watchdog.record_contents.side_effect = Unreachable("No answer.")
    with pytest.raises(Unreachable, match="No answer"):
        _start()
