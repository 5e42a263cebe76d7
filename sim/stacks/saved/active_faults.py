"""Stores the active faults of a stack in its folder, so that another process can heal them."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import msgspec

from sim.errors import RigError, SimError
from sim.stacks.saved import state
from sim.stacks.undo import ActiveFault, UndoControl, UndoStep, apply_all
from sim.support.whole_files import replace_file

DEV = "dev"
"""The fault that stands for a service which ``sim dev`` has replaced."""
_FILE = "faults.json"
_MOVED_SINCE_0_7 = (b'"sim.backends.containers.on_host.closing"', b'"sim.engine.on_host.closing"')
"""The step that ends a silence names the program that closes its connections."""
# Timed faults begin and end on several threads of one process. Between processes, the stack's lock protects the file.
_lock = threading.Lock()


@dataclass(frozen=True, slots=True)
class _StoredFault:
    """An :class:`ActiveFault` as the file has it: its undo steps are under the key ``remedies``."""

    fault: str
    targets: tuple[str, ...]
    remedies: tuple[UndoStep, ...]
    began_at: str
    by_hand: bool = False
    options: str = ""

    @classmethod
    def of(cls, fault: ActiveFault) -> _StoredFault:
        return cls(fault.fault, fault.targets, fault.undo_steps, fault.began_at, fault.by_hand, fault.options)

    def as_active(self) -> ActiveFault:
        return ActiveFault(self.fault, self.targets, self.remedies, self.began_at, self.by_hand, self.options)


def load(stack_id: str, root: Path | None = None) -> tuple[ActiveFault, ...]:
    """The active faults, oldest first. Raises RigError when the file cannot be read."""
    path = state.folder(stack_id, root) / _FILE
    try:
        stored = msgspec.json.decode(path.read_bytes().replace(*_MOVED_SINCE_0_7), type=list[_StoredFault])
    except FileNotFoundError:
        return ()
    except (msgspec.DecodeError, ValueError, RecursionError, OSError) as error:
        raise RigError(
            f"The active faults of stack {stack_id} cannot be read.",
            evidence=str(error)[:300],
            next_step=f"sim down --stack {stack_id}, then sim up",
        ) from error
    return tuple(fault.as_active() for fault in stored)


def record(stack_id: str, made: ActiveFault) -> None:
    with _lock:
        _write(stack_id, (*load(stack_id), made))


def clear(stack_id: str, kept: ActiveFault) -> None:
    with _lock:
        _write(
            stack_id, tuple(p for p in load(stack_id) if (p.undo_steps, p.began_at) != (kept.undo_steps, kept.began_at))
        )


def disown(stack_id: str, faults: Sequence[ActiveFault]) -> None:
    """Make orphans of these faults, so that they are healed even if they were injected by hand."""
    with _lock:
        _write(stack_id, [replace(fault, by_hand=False) if fault in faults else fault for fault in load(stack_id)])


def _write(stack_id: str, faults: Sequence[ActiveFault]) -> None:
    place = state.folder(stack_id)
    if not faults:
        (place / _FILE).unlink(missing_ok=True)
        return
    place.mkdir(parents=True, exist_ok=True, mode=0o700)
    replace_file(place / _FILE, msgspec.json.encode([_StoredFault.of(fault) for fault in faults]), 0o600)


def heal(
    stack_id: str,
    control: UndoControl,
    which: Callable[[ActiveFault], bool],
    wait_ready: Callable[[str], object] = lambda _: None,
) -> tuple[ActiveFault, ...]:
    """Apply the undo steps of the selected faults, newest first, and remove each healed fault from the file.

    Returns the healed faults. ``wait_ready`` is called for each server that an undo step may have started. An error
    does not stop the rest; the first one is raised at the end.
    """
    healed: list[ActiveFault] = []
    first: SimError | None = None
    for one in reversed([p for p in load(stack_id) if which(p)]):
        try:
            apply_all(one.undo_steps, control)
            for server in dict.fromkeys(r.server for r in one.undo_steps if r.verb in {"start", "image", "unpause"}):
                wait_ready(server)
        except SimError as error:
            first = first or error
        else:
            clear(stack_id, one)
            healed.append(one)
    if first is not None:
        raise first
    return tuple(healed)


def is_replaced(stack_id: str, pod: str) -> bool:
    """Whether a program of ``sim dev`` stands in for it."""
    return any(replaces(pod, fault) for fault in load(stack_id))


def replaces(pod: str, fault: ActiveFault) -> bool:
    return fault.fault == DEV and pod in fault.targets


def is_orphaned(fault: ActiveFault) -> bool:
    """True for a fault that was not injected by hand: the process that injected it died before healing it."""
    return not fault.by_hand
