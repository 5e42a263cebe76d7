"""Starts a cluster's agent as a detached process, and follows its start."""

from __future__ import annotations

import subprocess
import sys
import threading
from contextlib import suppress
from pathlib import Path

import psutil

from sim.cluster.cluster import Cluster
from sim.engine.output.log_excerpt import log_excerpt
from sim.errors import RigError
from sim.stacks.saved import cluster_state
from sim.support.pipes import child_environment

_MODULE = "sim.cluster.agent"


def agent_log(cluster: Cluster) -> Path:
    return cluster.folder / "agent.log"


def started_file(cluster: Cluster) -> Path:
    """The agent writes its process id here once all its parts are started."""
    return cluster.folder / "agent.started"


def spawn_agent(cluster: Cluster) -> subprocess.Popen[bytes]:
    """Starts the agent's process.

    It outlives this process. It waits for the API server itself, so it can load while that starts.
    """
    with agent_log(cluster).open("ab") as log:
        process = subprocess.Popen(
            [sys.executable, "-m", _MODULE, cluster.id],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=True,
            cwd="/",
            env=child_environment(),
        )
    threading.Thread(target=process.wait, name="agent's exit", daemon=True).start()  # leaves no zombie
    return process


def stop_agent_of_earlier_release(cluster: Cluster) -> None:
    """That of 0.7.0 would look for the image lock and the recipes in folders that the upgrade has removed."""
    if (pid := cluster_state.agent_pid(cluster.id)) is None:
        return
    with suppress(psutil.Error):  # it has just ended, or this process cannot see it
        if _MODULE not in psutil.Process(pid).cmdline():
            cluster_state.stop_agent(cluster.id)


def agent_unready(cluster: Cluster) -> str | None:
    pid = cluster_state.agent_pid(cluster.id)
    started = started_file(cluster)
    if pid is None:
        return "the agent is not running"
    return None if started.is_file() and started.read_text() == str(pid) else "the agent is starting"


def require_not_exited(cluster: Cluster, process: subprocess.Popen[bytes]) -> None:
    """Checks that the agent runs. Raises RigError with the end of the agent's log."""
    if process.returncode is not None and cluster_state.agent_pid(cluster.id) is None:
        raise RigError(
            f"The agent of cluster {cluster.id} has exited (code {process.returncode}).",
            evidence=log_excerpt(agent_log(cluster).read_text(errors="replace")),
            next_step="sim doctor, then sim cluster up again",
        )
