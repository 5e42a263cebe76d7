"""What other commands know of an exercise that is under way on a stack, and what they tell it."""

from __future__ import annotations

import os
import re
import shutil
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import msgspec

from sim.errors import RigError
from sim.stacks.saved import active_faults, state
from sim.stacks.undo import ActiveFault
from sim.support.locks import lock, try_lock
from sim.support.redaction import GATE
from sim.support.whole_files import replace_file

BY_SIM_VARIABLE = "SIM_EXERCISE_STEP"
"""Set for the commands of an incident's file, which are not the trainee's."""
_LOCK, _REPAIR_LOCK, _COMMANDS, _PAGES = "lock", "repair.lock", "commands.jsonl", "pages.json"
_REPAIR_TIMEOUT_S = 300.0
_SHOWN_WORDS = 2
"""Enough for ``ALTER USER`` or ``rabbitmqctl purge_queue``. What follows may be a password that sim does not know."""


@dataclass(frozen=True, slots=True)
class Command:
    unix_s: float
    text: str


def _file(stack_id: str, name: str) -> Path:
    return state.folder(stack_id) / "exercise" / name


@contextmanager
def under_way(stack_id: str) -> Iterator[None]:
    """The caller owns the stack. The block's end waits for a repair that is running."""
    folder = _file(stack_id, _LOCK).parent
    shutil.rmtree(folder, ignore_errors=True)
    if (held := lock(_file(stack_id, _LOCK), deadline_s=_REPAIR_TIMEOUT_S)) is None:
        raise RigError(f"An exercise is under way on stack {stack_id}.")
    try:
        with held:
            yield
    finally:
        with _repairing(stack_id):
            shutil.rmtree(folder, ignore_errors=True)


def is_under_way(stack_id: str) -> bool:
    if not _file(stack_id, _LOCK).exists():
        return False
    if free := try_lock(_file(stack_id, _LOCK), shared=True, create=False):
        free.close()
    return free is None


@contextmanager
def ownership(stack_id: str) -> Iterator[None]:
    """As ``state.ownership``, for the commands that an exercise shares its stack with."""
    with _repairing(stack_id) if is_under_way(stack_id) else state.ownership(stack_id):
        yield


@contextmanager
def _repairing(stack_id: str) -> Iterator[None]:
    if (held := lock(_file(stack_id, _REPAIR_LOCK), deadline_s=_REPAIR_TIMEOUT_S)) is None:
        raise RigError(f"Another command is still repairing stack {stack_id}.", next_step="wait for it")
    with held:
        yield


def note_command(stack_id: str, command: str, arguments: Sequence[str] = ()) -> None:
    """Enters it in the timeline, with the first words of the ``arguments`` that go to another program."""
    if BY_SIM_VARIABLE in os.environ or not is_under_way(stack_id):
        return
    words = [word for word in " ".join(arguments).split() if re.fullmatch(r"[A-Za-z][A-Za-z_-]*", word)]
    text = f"{command}: {' '.join(words[:_SHOWN_WORDS])} …" if words else command
    with suppress(OSError), _file(stack_id, _COMMANDS).open("ab") as file:  # it may have ended this moment
        file.write(msgspec.json.encode(Command(time.time(), GATE.redact(text))) + b"\n")


def commands(stack_id: str) -> list[Command]:
    file = _file(stack_id, _COMMANDS)
    return msgspec.json.Decoder(Command).decode_lines(file.read_bytes()) if file.exists() else []


def show_pages(stack_id: str, pages: Sequence[str]) -> None:
    replace_file(_file(stack_id, _PAGES), msgspec.json.encode(list(map(GATE.redact, pages))))


def pages(stack_id: str) -> list[str]:
    """Those that have not been resolved."""
    with suppress(FileNotFoundError):
        if is_under_way(stack_id):
            return msgspec.json.decode(_file(stack_id, _PAGES).read_bytes(), type=list[str])
    return []


def visible_faults(stack_id: str) -> tuple[ActiveFault, ...]:
    """The active faults, unless they would give an exercise's answer away."""
    return () if is_under_way(stack_id) else active_faults.load(stack_id)
