"""The one Kubernetes cluster that tests share, through the fixture ``shared_cluster``, and what they all need of it."""

from __future__ import annotations

import os
import secrets
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from sim.cluster.control_plane.prerequisites import cluster_images, why_no_nodes
from sim.engine.connection import connect
from tests.docker.kept import SIM, removed_afterwards

NAME = f"cluster-test-{secrets.token_hex(3)}"
_UP_TIMEOUT_S = 600


def skip_without_nodes() -> None:
    """Skips the test on a machine that cannot run sim's nodes at all, such as a Mac."""
    if why := why_no_nodes():
        pytest.skip(f"sim's Kubernetes nodes cannot run here: {why}")


def skip_without_cluster() -> None:
    """As ``skip_without_nodes``, and then builds the cluster's missing images. One that does not build fails the test.

    A second worker that needs the images waits for the first.
    """
    skip_without_nodes()
    cluster_images(connect(), print)


def kernel_settings() -> dict[str, str]:
    """Those of the whole machine that a kubelet, kube-proxy or a network plug-in would set."""
    root = Path("/proc/sys")
    patterns = (
        "vm/*",
        "kernel/panic*",
        "kernel/keys/*",
        "kernel/pid_max",
        "fs/inotify/*",
        "fs/may_*",
        "net/core/*",
        "net/bridge/*",
        "net/netfilter/nf_conntrack_[bmt]*",
        "net/ipv4/ip_forward",
        "net/ipv4/conf/all/*",
        "net/ipv4/neigh/default/*",
    )
    found = {}
    for path in (
        *(path for pattern in patterns for path in root.glob(pattern)),
        Path("/sys/module/nf_conntrack/parameters/hashsize"),
    ):
        with suppress(OSError):  # some can only be written
            found[str(path)] = path.read_text()
    return found | {"control groups": str(sorted(Path("/sys/fs/cgroup").glob("*/kubepods*")))}


@contextmanager
def kept_cluster(state_home: Path) -> Iterator[None]:
    """``sim cluster up``. The cluster is removed when the block ends, and also when the test run is killed.

    The machine's kernel settings must be the same after all tests on it.
    """
    skip_without_cluster()
    environment = {**os.environ, "XDG_STATE_HOME": str(state_home)}
    with removed_afterwards(NAME, environment):
        before = kernel_settings()
        up = [*SIM, "cluster", "up", "--stack", NAME]
        done = subprocess.run(up, env=environment, check=False, capture_output=True, text=True, timeout=_UP_TIMEOUT_S)
        assert done.returncode == 0, f"sim cluster up ended with {done.returncode}:\n{done.stdout}\n{done.stderr}"
        yield
        assert kernel_settings() == before, "the nodes have changed the machine"
