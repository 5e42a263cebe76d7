"""What the commands that list and remove stacks know about a Kubernetes cluster: its files, and its agent process.

A cluster has a stack's id, folder, lock and labels. Instead of ``stack.json`` its folder contains ``cluster.json``,
``kept`` once the user chose to leave it running, and ``agent.lock``, which the agent holds for as long as it lives.
"""

from __future__ import annotations

import os
import signal
from contextlib import suppress
from pathlib import Path
from typing import TextIO

from sim.clock import SystemClock
from sim.errors import BadInput
from sim.stacks.saved import state
from sim.support.locks import try_lock_file
from sim.support.waiting import poll

APPLIED_FILE = "applied.json"
"""What has been applied of the user's manifests."""
_PROJECT_FILE = "developed-in"
_STARTED_IN = "started-in"
_AGENT_LOCK = "agent.lock"
_LOCK_DEADLINE_S = 2.0
_STOP_DEADLINE_S = 30.0
_POLL_S = 0.02


def saved_file(cluster_id: str) -> Path:
    return state.folder(cluster_id) / "cluster.json"


def remembered() -> tuple[str, ...]:
    """Ids of all clusters with saved state."""
    return tuple(name for name in state.folders() if saved_file(name).is_file())


def require_no_cluster(name: str) -> None:
    """Raises BadInput: a stack and a cluster cannot share a name."""
    if is_kept(name):
        raise BadInput(f"{name!r} is the name of a cluster.", next_step=f"sim down --stack {name}, or another name")


def mark_kept(cluster_id: str) -> None:
    (state.folder(cluster_id) / "kept").touch()


def is_kept(cluster_id: str, root: Path | None = None) -> bool:
    return (state.folder(cluster_id, root) / "kept").is_file()


def has_manifests(cluster_id: str) -> bool:
    return (state.folder(cluster_id) / APPLIED_FILE).is_file()


def mark_developed(cluster_id: str, project: Path) -> None:
    (state.folder(cluster_id) / _PROJECT_FILE).write_bytes(bytes(project.resolve()))


def developed_in(cluster_id: str) -> Path | None:
    """Returns the project's folder, if ``sim up PATH`` has started the cluster. Its data is then a developer's."""
    with suppress(FileNotFoundError):
        return Path(os.fsdecode((state.folder(cluster_id) / _PROJECT_FILE).read_bytes()))
    return None


def mark_started(stack_id: str, folder: Path) -> None:
    """For a stack of the documented platform."""
    (state.folder(stack_id) / _STARTED_IN).write_bytes(bytes(folder.resolve()))


def started_in(stack_id: str) -> Path | None:
    """Returns the folder in which ``sim up`` has started a stack of either kind, if that is known."""
    with suppress(FileNotFoundError):
        return Path(os.fsdecode((state.folder(stack_id) / _STARTED_IN).read_bytes()))
    return developed_in(stack_id)


def lock_as_agent(cluster_id: str) -> TextIO | None:
    """The agent's lock file with this process's id in it, locked until it is closed; None when another agent runs."""
    file = (state.folder(cluster_id) / _AGENT_LOCK).open("a")
    # agent_pid() also takes the lock for a moment.
    if not poll(lambda: try_lock_file(file), SystemClock(), deadline_s=_LOCK_DEADLINE_S, poll_s=_POLL_S):
        file.close()
        return None
    file.truncate(0)
    file.write(str(os.getpid()))
    file.flush()
    return file


def agent_pid(cluster_id: str) -> int | None:
    """None when no agent runs. The lock decides: the id of a dead agent may belong to another process by now."""
    with suppress(OSError, ValueError), (state.folder(cluster_id) / _AGENT_LOCK).open() as file:
        return None if try_lock_file(file, shared=True) else int(file.read())
    return None


def stop_agent(cluster_id: str) -> None:
    """Kill the agent, if there is one, and wait for its end. It has nothing to save."""
    pid = agent_pid(cluster_id)
    if pid is not None:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
        poll(lambda: agent_pid(cluster_id) != pid, SystemClock(), deadline_s=_STOP_DEADLINE_S, poll_s=_POLL_S)
