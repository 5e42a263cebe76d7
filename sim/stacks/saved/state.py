"""Saved state of the stacks between commands: one private folder per stack, never part of a report.

A folder contains ``stack.json`` (plan, secrets; mode 0600) and ``lock``, which the owning process holds for as long as
it lives. A stack whose lock is free and that was not kept on purpose is an orphan.
"""

from __future__ import annotations

import shutil
import socket
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TextIO

import msgspec

from sim.clock import SystemClock
from sim.engine import labels
from sim.errors import BadInput, RigError
from sim.servers.traefik.certificate import authority_of
from sim.support.locks import try_lock, try_lock_file
from sim.support.redaction import GATE
from sim.support.state_folder import state_root
from sim.support.waiting import poll
from sim.support.whole_files import replace_file
from sim.topology.plan.model import Plan


@dataclass(frozen=True, slots=True)
class Span:
    """When one server was created, started and ready, in seconds since the stack's startup began."""

    server: str
    create_s: float
    start_s: float
    ready_s: float


@dataclass(frozen=True, slots=True)
class StackState:
    """One stack's saved state. ``kept``: the user chose to leave it running; ``ready``: its startup completed."""

    id: str
    created_at: str
    kept: bool
    ready: bool
    configuration: str
    topology: str
    plan: Plan
    secrets: Mapping[str, str]
    spans: tuple[Span, ...] = ()
    enforce_limits: bool = True
    enforce_policies: bool = False

    def __post_init__(self) -> None:
        """Every kind of stack has one, however it was started or opened, so no command can miss its secrets."""
        GATE.learn_names([self.id])
        GATE.learn(self.secrets.values())


FILE = "stack.json"
_OWNER_TIMEOUT_S = 0.5
# owner_alive() also takes the lock: for a moment, or for seconds on a busy machine. That does not make it an owner.
_LOCK_TIMEOUT_S = 30.0
_LOCK_POLL_S = 0.02


def owner_labels(stack_id: str) -> dict[str, str]:
    """The labels of all that belongs to the stack."""
    return {labels.STACK: stack_id, labels.STATE: str(state_root()), labels.MACHINE: socket.gethostname()}


def folder(stack_id: str, root: Path | None = None) -> Path:
    return (root or state_root()) / stack_id


def engine_file(stack_id: str) -> Path:
    """It has the address of the stack's engine. Releases up to 0.6.0 wrote none."""
    return folder(stack_id) / "engine"


def save(state: StackState) -> None:
    """Write atomically; readable only by the owner."""
    place = folder(state.id)
    place.mkdir(parents=True, exist_ok=True, mode=0o700)
    replace_file(place / FILE, msgspec.json.encode(state), 0o600)


def authority_file(stack_id: str) -> Path:
    """The certificate that clients of the stack's ingress have to trust."""
    return folder(stack_id) / "ca.pem"


def resume_marker(stack_id: str) -> Path:
    """The file that exists while a resume is under way, and after one that was interrupted."""
    return folder(stack_id) / "resume-begun"


def reset_marker(stack_id: str) -> Path:
    """The file that exists while a reset is under way, and after one that was interrupted."""
    return folder(stack_id) / "reset-begun"


def borrowed_folder(stack_id: str) -> Path:
    """It exists from before a test run borrows a documented stack until that has its data back."""
    return folder(stack_id) / "borrowed"


def borrowed() -> list[str]:
    return [stack_id for stack_id in remembered() if borrowed_folder(stack_id).exists()]


def save_authority(state: StackState) -> None:
    """Write that certificate, in a stack that has an ingress."""
    for server in state.plan.servers:
        if "certificate_secret" in server.facts:
            authority_file(state.id).write_text(authority_of(state.secrets[server.facts["certificate_secret"]]))


def load(stack_id: str, root: Path | None = None) -> StackState:
    """Raises BadInput when there is no such stack, RigError when its file cannot be read."""
    path = folder(stack_id, root) / FILE
    try:
        return msgspec.json.decode(path.read_bytes(), type=StackState)
    except FileNotFoundError:
        raise BadInput(f"There is no saved state of a stack {stack_id!r}.", next_step="sim status") from None
    except (msgspec.DecodeError, ValueError, RecursionError, OSError) as error:
        raise RigError(
            f"The saved state of stack {stack_id} cannot be read.",
            evidence=str(error)[:300],
            next_step=f"correct {path}; or sim down --stack {stack_id}, which deletes its data",
        ) from error


def remembered() -> tuple[str, ...]:
    """Ids of all stacks with saved state, the last changed at the end."""
    root = state_root()
    if not root.is_dir():
        return ()
    found: list[tuple[float, str]] = []
    for place in root.iterdir():
        with suppress(FileNotFoundError):  # another process may remove its stack at the same time
            (place / FILE).stat()
            found.append((place.stat().st_mtime, place.name))
    return tuple(name for _, name in sorted(found))


def folders() -> tuple[str, ...]:
    """Ids of all stacks with a folder, even an empty one: sim may die before it writes the state."""
    root = state_root()
    return tuple(sorted(place.name for place in root.iterdir())) if root.is_dir() else ()


def mark(stack_id: str, *, kept: bool) -> None:
    save(replace(load(stack_id), kept=kept))


def forget(stack_id: str) -> None:
    shutil.rmtree(folder(stack_id), ignore_errors=True)


@contextmanager
def ownership(stack_id: str) -> Iterator[None]:
    """Hold the stack's lock. The kernel releases it when the process ends, even if it is killed."""
    clock = SystemClock()
    refuses_s = clock.now_s() + _OWNER_TIMEOUT_S
    file = poll(
        lambda: _locked(stack_id),
        clock,
        deadline_s=_LOCK_TIMEOUT_S,
        satisfied=lambda locked: locked is not None or (clock.now_s() > refuses_s and owner_alive(stack_id)),
        poll_s=_LOCK_POLL_S,
    )
    if file is None:
        raise RigError(
            f"Stack {stack_id} is in use by another sim process.", next_step="wait for it, or name another --stack"
        )
    with file:
        yield


def _locked(stack_id: str) -> TextIO | None:
    """The stack's lock file, locked; None when another process holds the lock or has just removed the stack."""
    return try_lock(folder(stack_id) / "lock")


def owner_alive(stack_id: str, root: Path | None = None) -> bool:
    """True while a process holds the stack's lock, or when this user has no permission to check."""
    try:
        with (folder(stack_id, root) / "lock").open("r+") as file:
            # A shared lock, so that two processes that only check do not mistake each other for the owner.
            return not try_lock_file(file, shared=True)
    except FileNotFoundError:
        return False
    except OSError:
        return True
