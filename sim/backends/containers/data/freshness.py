"""Records what a stack contained when it came up, and whether a reset was started but not finished.

A test run with a migration has a record of its own, named by ``baseline``.

The folder is readable only by its owner: RabbitMQ definitions and database rows contain password hashes.
"""

from __future__ import annotations

import json
import os
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from sim.backends.containers.saved import state
from sim.errors import RigError
from sim.servers.data_parts import RecordedContents

BEFORE_TESTS = "before-tests"
"""The baseline with a developer's own data. It exists until a test run has given that back."""
_BEGUN = "reset-begun"
_FRESH = TypeAdapter(RecordedContents)


def save(stack_id: str, fresh: RecordedContents, baseline: str = "") -> None:
    """Write atomically; readable only by the owner."""
    path = _file(stack_id, baseline)
    draft = path.with_suffix(".new")
    descriptor = os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    with os.fdopen(descriptor, "wb") as file:
        file.write(_FRESH.dump_json(fresh))
    draft.replace(path)


def load(stack_id: str, baseline: str = "") -> RecordedContents:
    """Raises RigError when nothing was recorded, or the file cannot be read."""
    again = f"sim down --stack {stack_id}, then sim up"
    try:
        return _FRESH.validate_json(_file(stack_id, baseline).read_bytes())
    except FileNotFoundError:
        raise RigError(
            f"The initial contents of stack {stack_id} were not recorded.",
            evidence="it was started by an earlier sim, or its startup did not finish",
            next_step=again,
        ) from None
    except (ValidationError, json.JSONDecodeError, OSError) as error:
        raise RigError(
            f"The recorded initial contents of stack {stack_id} cannot be read.",
            evidence=str(error)[:300],
            next_step=again,
        ) from error


def is_recorded(stack_id: str, baseline: str) -> bool:
    return _file(stack_id, baseline).exists()


def forget(stack_id: str, baseline: str) -> None:
    _file(stack_id, baseline).unlink(missing_ok=True)


def own_data_baseline(stack_id: str) -> str:
    """Returns :data:`BEFORE_TESTS` while that exists, or else the initial baseline."""
    return BEFORE_TESTS if is_recorded(stack_id, BEFORE_TESTS) else ""


def unreturned_data_warning(stack_id: str) -> str:
    """Empty unless a test run has ended without restoring the developer's data."""
    if not own_data_baseline(stack_id) or state.owner_alive(stack_id):
        return ""
    return (
        f"A test run has not restored the data of stack {stack_id}. The next sim reset --stack {stack_id} does. "
        f"To keep what it has now, delete {_file(stack_id, BEFORE_TESTS)}"
    )


def _file(stack_id: str, baseline: str) -> Path:
    return state.folder(stack_id) / (f"fresh-{baseline}.json" if baseline else "fresh.json")


def begin(stack_id: str) -> None:
    """Mark the stack as half reset until :func:`end` is called."""
    _mark(stack_id).touch(mode=0o600)


def end(stack_id: str) -> None:
    _mark(stack_id).unlink(missing_ok=True)


def is_half_reset(stack_id: str) -> bool:
    return _mark(stack_id).exists()


def refuse_half_reset(stack_id: str) -> None:
    """Raises RigError for a half-reset stack: no verdict on it would be valid."""
    if is_half_reset(stack_id):
        raise RigError(
            f"The last reset of stack {stack_id} was interrupted.",
            next_step=f"sim reset --stack {stack_id}",
        )


def _mark(stack_id: str) -> Path:
    return state.folder(stack_id) / _BEGUN
