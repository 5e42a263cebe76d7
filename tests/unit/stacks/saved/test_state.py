"""The state of a stack that is saved between commands: private, complete, and owned by one process at a time."""

from __future__ import annotations

import fcntl
import json
import os
import signal
import stat
import subprocess
import sys
import threading
from dataclasses import replace
from pathlib import Path

import pytest

from sim.errors import BadInput, RigError
from sim.stacks.saved import state
from sim.stacks.saved.state import Span, StackState
from tests.unit.samples.topologies.plan_sample import plan

_OWNER_SCRIPT = """
import sys
from sim.stacks.saved import state
with state.ownership(sys.argv[1]):
    print("held", flush=True)
    sys.stdin.read()
"""


_PLAN = plan(only=("redis",))


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The folder of saved stacks, a new one for each test."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    return tmp_path / "sim" / "stacks"


def _stack_state(name: str = "t1") -> StackState:
    return StackState(
        id=name,
        created_at="2026-11-23T09:15:02+00:00",
        kept=False,
        ready=False,
        configuration="c0ffee",
        topology="schema: 1\n",
        plan=_PLAN,
        secrets={"REDIS_PASSWORD": "0123456789abcdef"},
        spans=(Span("redis", 0.1, 0.2, 0.3),),
    )


def _owner_process(stack_id: str) -> subprocess.Popen[str]:
    process = subprocess.Popen(
        [sys.executable, "-c", _OWNER_SCRIPT, stack_id], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    )
    assert process.stdout is not None
    assert process.stdout.readline() == "held\n"
    return process


def test_saved_state_loads_equal() -> None:
    state.save(_stack_state())
    assert state.load("t1") == _stack_state()


@pytest.mark.parametrize("umask", [0o000, 0o022])
def test_saved_state_is_private_whatever_the_umask(home: Path, umask: int) -> None:
    """It contains credentials."""
    before = os.umask(umask)
    try:
        state.save(_stack_state())
        state.mark("t1", kept=True)
    finally:
        os.umask(before)
    assert stat.S_IMODE((home / "t1").stat().st_mode) == 0o700
    assert stat.S_IMODE((home / "t1" / "stack.json").stat().st_mode) == 0o600


def test_reader_never_sees_a_partly_written_file(home: Path) -> None:
    state.save(_stack_state())
    stop = threading.Event()
    wrong: list[str] = []

    def read() -> None:
        while not stop.is_set():
            try:
                json.loads((home / "t1" / "stack.json").read_text())
            except ValueError as error:
                wrong.append(str(error))

    reader = threading.Thread(target=read)
    reader.start()
    for number in range(100):
        state.save(replace(_stack_state(), configuration="x" * (number % 7)))
    stop.set()
    reader.join()
    assert wrong == []
    assert [p.name for p in (home / "t1").iterdir()] == ["stack.json"]


@pytest.mark.parametrize("content", [b"", b"{", b"\xff\xfe", b'{"id": "t1"}', b"[]"])
def test_invalid_state_file_is_an_error_that_names_the_command_to_remove_it(home: Path, content: bytes) -> None:
    (home / "t1").mkdir(parents=True)
    (home / "t1" / "stack.json").write_bytes(content)
    with pytest.raises(RigError, match="saved state of stack t1") as caught:
        state.load("t1")
    assert "sim down --stack t1" in caught.value.next_step


def test_unknown_stack_is_bad_input() -> None:
    with pytest.raises(BadInput, match="'nope'"):
        state.load("nope")


def test_stacks_are_listed_oldest_first(home: Path) -> None:
    """``folders`` also lists a folder without saved state, left by a startup that died early."""
    for name, time_s in (("old", 100), ("new", 300), ("middle", 200)):
        state.save(_stack_state(name))
        os.utime(home / name, (time_s, time_s))
    (home / "died-early").mkdir()
    assert state.remembered() == ("old", "middle", "new")
    assert state.folders() == ("died-early", "middle", "new", "old")


def test_without_a_state_folder_there_are_no_stacks() -> None:
    assert (state.remembered(), state.folders()) == ((), ())


def test_stack_removed_while_stacks_are_listed_is_no_error() -> None:
    for number in range(40):
        state.save(_stack_state(f"s{number}"))

    def forget_all() -> None:
        for number in range(40):
            state.forget(f"s{number}")

    remover = threading.Thread(target=forget_all)
    remover.start()
    while remover.is_alive():
        state.remembered()
    assert state.remembered() == ()


def test_marking_a_stack_as_kept_changes_nothing_else() -> None:
    state.save(_stack_state())
    state.mark("t1", kept=True)
    assert state.load("t1") == replace(_stack_state(), kept=True)


def test_relative_xdg_state_home_is_ignored(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """As the XDG specification says. The watchdog runs in another directory, and would look in another place."""
    monkeypatch.setenv("XDG_STATE_HOME", "here")
    monkeypatch.setenv("HOME", str(tmp_path))
    assert state.state_root() == tmp_path / ".local" / "state" / "sim" / "stacks"


def test_second_owner_of_a_stack_is_refused() -> None:
    owner = _owner_process("t1")
    try:
        assert state.owner_alive("t1")
        with pytest.raises(RigError, match="in use by another sim process"), state.ownership("t1"):
            pytest.fail("two owners")
    finally:
        owner.communicate()
    assert not state.owner_alive("t1")


def test_ownership_of_one_stack_leaves_others_free() -> None:
    owner = _owner_process("t1")
    try:
        assert not state.owner_alive("t2")
        with state.ownership("t2"):
            assert state.owner_alive("t2")
    finally:
        owner.communicate()


def test_killed_process_no_longer_owns_its_stack() -> None:
    """The kernel releases its lock."""
    owner = _owner_process("t1")
    owner.send_signal(signal.SIGKILL)
    owner.wait()
    owner.communicate()
    assert not state.owner_alive("t1")
    with state.ownership("t1"):
        assert state.owner_alive("t1")


def test_checking_for_an_owner_never_prevents_ownership() -> None:
    """``sim sweep`` checks every stack while other processes start theirs."""
    stop = threading.Event()

    def look() -> None:
        while not stop.is_set():
            state.owner_alive("t1")

    watchers = [threading.Thread(target=look) for _ in range(2)]
    for watcher in watchers:
        watcher.start()
    try:
        for _ in range(100):
            with state.ownership("t1"):
                pass
    finally:
        stop.set()
        for watcher in watchers:
            watcher.join()
    assert not state.owner_alive("t1")


def test_check_for_an_owner_that_stalls_is_waited_for(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The check still has its shared lock when the time for an owner to finish is over."""
    (home / "t1").mkdir(parents=True)
    owner_alive = state.owner_alive
    with (home / "t1" / "lock").open("w") as checking:
        fcntl.flock(checking, fcntl.LOCK_SH)

        def end_the_check_afterwards(stack_id: str) -> bool:
            found = owner_alive(stack_id)
            checking.close()
            return found

        monkeypatch.setattr(state, "_OWNER_TIMEOUT_S", 0.0)
        monkeypatch.setattr(state, "owner_alive", end_the_check_afterwards)
        with state.ownership("t1"):
            assert owner_alive("t1")


def test_stack_removed_by_its_owner_can_be_owned_again_at_once(home: Path) -> None:
    """The old lock belongs to the removed folder."""
    with state.ownership("t1"):
        state.forget("t1")
        with state.ownership("t1"):
            assert (home / "t1" / "lock").exists()
            assert state.owner_alive("t1")


def test_stack_whose_lock_cannot_be_opened_counts_as_owned(tmp_path: Path) -> None:
    """It may belong to another user, so it must not be swept."""
    elsewhere = tmp_path / "elsewhere"
    (elsewhere / "t1").mkdir(parents=True)
    assert not state.owner_alive("t1", elsewhere)
    (elsewhere / "t1" / "lock").mkdir()  # not even root can open a folder as a file
    assert state.owner_alive("t1", elsewhere)


def test_forgetting_a_stack_removes_its_folder_and_can_be_repeated(home: Path) -> None:
    state.save(_stack_state())
    state.forget("t1")
    state.forget("t1")
    assert not (home / "t1").exists()
