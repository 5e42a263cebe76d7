"""How far a save or a return of a stack of manifests has come. Whoever finds this file without an owner finishes it."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path

from pydantic import TypeAdapter

from sim.errors import RigError
from sim.stacks.saved import checkpoints, state
from sim.stacks.saved.checkpoints import Checkpoint


class RestartPhase(StrEnum):
    FROZEN = "frozen"
    """The containers are copied while they are frozen. The nodes thaw them by themselves."""
    STOPPING = "stopping"
    """The containers are being stopped. No volume has been touched."""
    REPLACING = "replacing"
    """The volumes get the checkpoint's files. No client has been answered since, so that can be repeated."""
    STARTING = "starting"
    """The files are in place, and the servers get back what they had in memory."""
    RELEASING = "releasing"
    """Clients may have written. All that is left is to let the applications start."""


@dataclass(slots=True, kw_only=True)
class StackRestart:
    begun_by: str
    """The subject of a sentence: ``A test run``."""
    phase: RestartPhase
    checkpoint: Checkpoint
    keeps_data: bool = True
    """Whether the stack has its developer's data afterwards, as it has not after a reset."""
    gives_back: bool = False
    """Whether it returns to the checkpoint ``SET_ASIDE``, which then is no longer needed."""
    emptied: set[str] = field(default_factory=set)
    """The workloads whose servers start empty instead."""
    waits_for_up: bool = False
    """Whether ``sim down --keep-data`` has got to its end, and nothing has been started since."""
    failure: str = ""
    """Why the last attempt to finish it has failed."""


_RESTART = TypeAdapter(StackRestart)


def file_of(stack_id: str) -> Path:
    return state.folder(stack_id) / "restart.json"


def save(stack_id: str, restart: StackRestart) -> None:
    checkpoints.write_with_rows(file_of(stack_id), _RESTART.dump_json(restart), stack_id, restart.checkpoint)


def load(stack_id: str) -> StackRestart | None:
    """Raises RigError for one that cannot be read."""
    file = file_of(stack_id)
    try:
        return _RESTART.validate_json(file.read_bytes())
    except FileNotFoundError:
        return None
    except (OSError, ValueError) as error:  # its text may quote a Secret
        raise RigError(f"{file} cannot be read.", next_step="delete it, then sim reset") from error


def forget(stack_id: str) -> None:
    file_of(stack_id).unlink(missing_ok=True)
