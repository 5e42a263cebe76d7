"""Records what a stack contained when it came up, and whether a reset was started but not finished.

A test run with a migration has a record of its own, named by ``baseline``.

The folder is readable only by its owner: RabbitMQ definitions and database rows contain password hashes.
"""

from __future__ import annotations

import json
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from sim.errors import RigError
from sim.servers.data_parts import RecordedContents
from sim.stacks.saved import checkpoints, cluster_state, restarts, state
from sim.support.whole_files import replace_file

BEFORE_TESTS = "before-tests"
"""The baseline in which release 0.6 has a developer's own data, if its test run has not given that back."""
_FRESH = TypeAdapter(RecordedContents)


def save(stack_id: str, fresh: RecordedContents, baseline: str = "", *, durable: bool = False) -> None:
    """Write atomically; readable only by the owner."""
    replace_file(_file(stack_id, baseline), _FRESH.dump_json(fresh), 0o600, durable=durable)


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


def is_set_aside(stack_id: str) -> bool:
    """Whether its developer's data waits for its return."""
    return checkpoints.SET_ASIDE in checkpoints.names(stack_id) or bool(own_data_baseline(stack_id))


def set_aside_data(stack_id: str) -> str:
    """Names the data that waits for its return; empty if none does."""
    checkpoint = checkpoints.load(stack_id, checkpoints.SET_ASIDE)
    if checkpoint and checkpoint.taken_by != checkpoints.BY_TESTS:
        return "its own data"
    return "its data from before the tests" if is_set_aside(stack_id) else ""


def unreturned_data(stack_id: str) -> str:
    """Says that the stack does not have its developer's data, or only a part of any; empty if it does."""
    if state.borrowed_folder(stack_id).exists():
        return (
            f"A test run or an exercise has not restored the data of stack {stack_id}. sim up --stack {stack_id} does."
        )
    finishing = f"The next sim reset --stack {stack_id} does"
    if checkpoint := checkpoints.load(stack_id, checkpoints.SET_ASIDE):
        if not checkpoint.is_complete:
            return f"{checkpoint.taken_by} has not restarted all of stack {stack_id}. {finishing}, and keeps its data."
        who, file = checkpoint.taken_by, checkpoints.file_of(stack_id, checkpoints.SET_ASIDE)
    elif own_data_baseline(stack_id):
        who, file = "A test run", _file(stack_id, BEFORE_TESTS)
    else:
        return f"A reset of stack {stack_id} has not finished. {finishing}." if is_half_reset(stack_id) else ""
    return f"{who} has not restored the data of stack {stack_id}. {finishing}. To keep what it has now, delete {file}"


def unfinished_restart(stack_id: str) -> str:
    """Says that a restart has failed, or is left for the next command; empty if none is."""
    if (restart := restarts.load(stack_id)) is None:
        return ""
    if restart.failure:
        again = f"Its data is kept, and sim up --stack {stack_id} tries again."
        return f"{restart.begun_by} could not restart stack {stack_id}. {restart.failure.rstrip('.')}. {again}"
    return f"{restart.begun_by} was interrupted on stack {stack_id}. The next command on that stack finishes it."


def unreturned_data_warning(stack_id: str) -> str:
    """As :func:`unreturned_data`, but empty while a process is at work on it, or the next command will see to it."""
    if (restart := restarts.load(stack_id)) and not state.owner_alive(stack_id):
        if restart.failure:
            return unfinished_restart(stack_id)
        if restart.gives_back:
            return ""
    checkpoint = checkpoints.load(stack_id, checkpoints.SET_ASIDE)
    waits_for_up = checkpoint and checkpoint.stopped_after and cluster_state.agent_pid(stack_id) is None
    return "" if waits_for_up or state.owner_alive(stack_id) else unreturned_data(stack_id)


def _file(stack_id: str, baseline: str) -> Path:
    return state.folder(stack_id) / (f"fresh-{baseline}.json" if baseline else "fresh.json")


def begin(stack_id: str) -> None:
    """Mark the stack as half reset until :func:`end` is called."""
    state.reset_marker(stack_id).touch(mode=0o600)


def end(stack_id: str) -> None:
    state.reset_marker(stack_id).unlink(missing_ok=True)


def is_half_reset(stack_id: str) -> bool:
    return state.reset_marker(stack_id).exists()


def refuse_half_reset(stack_id: str) -> None:
    """Raises RigError for a half-reset stack: no verdict on it would be valid."""
    if state.borrowed_folder(stack_id).exists() and not state.owner_alive(stack_id):
        raise RigError(unreturned_data(stack_id))
    if is_half_reset(stack_id):
        raise RigError(
            f"The last reset of stack {stack_id} was interrupted.",
            next_step=f"sim reset --stack {stack_id}",
        )
