"""Which checkpoints a stack of manifests has, and whether one waits for its return. Their files are on its nodes."""

from __future__ import annotations

import secrets
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TextIO

from pydantic import TypeAdapter

from sim.errors import RigError
from sim.stacks.saved import state
from sim.support.locks import lock
from sim.support.redaction import GATE
from sim.support.whole_files import replace_file, sync_to_disk

FIRST_START, SET_ASIDE = "first-start", "set-aside"
"""The second has a developer's own data, and exists until the stack has that again."""
BY_TESTS, BY_EXERCISE = "A test run", "An exercise"
RESTART_TIMEOUT_S = 900.0
_NOTES = "notes-of-tests"


@dataclass(slots=True, kw_only=True)
class Checkpoint:
    """``id`` names its directory on the nodes, and its folder of rows here."""

    id: str = field(default_factory=lambda: secrets.token_hex(8))
    taken_by: str = ""
    """The subject of a sentence: ``A test run``."""
    version: str
    """Of the deployment."""
    is_complete: bool = False
    directories: set[str] = field(default_factory=set)
    pods: dict[str, str] = field(default_factory=dict)
    """The UID of each pod that it holds, by a name that the pod's successor has, too."""
    ready: set[str] = field(default_factory=set)
    """Those that were Ready, and so have to be again."""
    initialized_at_s: dict[str, int] = field(default_factory=dict)
    """When the init containers of each were done. A file on an emptyDir that is newer is not theirs."""
    servers: dict[str, dict[str, str]] = field(default_factory=dict)
    """By workload, what its servers' files depend on."""
    unsaved: dict[str, Any] = field(default_factory=dict, repr=False)
    """A ``RecordedContents`` with what those files lack."""
    left_out: dict[str, str] = field(default_factory=dict)
    """By workload, why its pods are neither stopped nor restored."""
    secrets: list[dict[str, Any]] = field(default_factory=list, repr=False)
    """The Secrets of a snapshot, until the cluster has them."""
    stopped_after: str = ""
    """For ``sim down --keep-data`` of release 0.7.0: the start time of the nodes that it has stopped."""


CHECKPOINT = TypeAdapter(Checkpoint)


def folder(stack_id: str) -> Path:
    return state.folder(stack_id) / "checkpoints"


def file_of(stack_id: str, name: str) -> Path:
    return folder(stack_id) / f"{name}.json"


def restart_lock(stack_id: str) -> Path:
    """A test run locks this file while it restarts the stack's pods."""
    return state.folder(stack_id) / "restarting.lock"


def restarting(stack_id: str) -> TextIO:
    """Other commands wait for this lock, also when the tests have been killed and only this process is left."""
    if (held := lock(restart_lock(stack_id), deadline_s=RESTART_TIMEOUT_S)) is None:
        raise RigError(f"Another test run or exercise is still restarting stack {stack_id}.", next_step="wait for it")
    return held


def tests_lock(stack_id: str) -> Path:
    """Test processes share a lock on this file. Data that came back before they end would get their writes."""
    return state.folder(stack_id) / "tests.lock"


def abandoned_lock(stack_id: str) -> Path:
    """What is left of a killed test run shares a lock on this file, until the stack has its data back."""
    return state.folder(stack_id) / "abandoned.lock"


def names(stack_id: str) -> list[str]:
    return [file.stem for file in folder(stack_id).glob("*.json")]


def save(stack_id: str, name: str, checkpoint: Checkpoint) -> None:
    write_with_rows(file_of(stack_id, name), CHECKPOINT.dump_json(checkpoint), stack_id, checkpoint)


def write_with_rows(file: Path, content: bytes, stack_id: str, checkpoint: Checkpoint) -> None:
    """Writes atomically, and with the checkpoint's rows so that it outlasts a loss of power."""
    rows = folder(stack_id) / checkpoint.id
    rows.mkdir(parents=True, exist_ok=True)
    for path in (*rows.rglob("*"), rows):
        sync_to_disk(path)
    replace_file(file, content, durable=True)
    sync_to_disk(file.parent)


def leave_notes(stack_id: str, notes: Iterable[str]) -> None:
    """For work whose process has no screen of its own, or may not get to its last screen."""
    with (state.folder(stack_id) / _NOTES).open("a", encoding="utf-8") as file:
        file.writelines(f"{GATE.redact(note)}\n" for note in notes)


def take_notes(stack_id: str) -> list[str]:
    """Returns them once."""
    file = state.folder(stack_id) / _NOTES
    notes = file.read_text(encoding="utf-8").splitlines() if file.exists() else []
    file.unlink(missing_ok=True)
    return notes


def load(stack_id: str, name: str) -> Checkpoint | None:
    """Raises RigError for one that cannot be read."""
    file = file_of(stack_id, name)
    try:
        return CHECKPOINT.validate_json(file.read_bytes())
    except FileNotFoundError:
        return None
    except (OSError, ValueError) as error:  # its text may quote a Secret
        raise RigError(f"{file} cannot be read.", next_step="delete it, which gives up that checkpoint") from error
