"""The one Kubernetes cluster that tests share, through the fixture ``shared_cluster``, and what they all need of it."""

from __future__ import annotations

import os
import secrets
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from sim.backends.containers.engine import connect
from sim.backends.kubernetes.control_plane.prerequisites import cluster_images, require_local_engine
from sim.errors import RigError
from tests.docker.kept import SIM, removed_afterwards

NAME = f"cluster-test-{secrets.token_hex(3)}"
_UP_TIMEOUT_S = 600


def skip_without_cluster() -> None:
    """Builds the control plane's image where it is missing; a second worker that needs it waits for the first."""
    client = connect()
    try:
        require_local_engine(client)
        cluster_images(client, print)
    except RigError as error:
        pytest.skip(f"{error.what} Next step: {error.next_step}")


@contextmanager
def kept_cluster(state_home: Path) -> Iterator[None]:
    """``sim cluster up``. The cluster is removed when the block ends, and also when the test run is killed."""
    skip_without_cluster()
    environment = {**os.environ, "XDG_STATE_HOME": str(state_home)}
    with removed_afterwards(NAME, environment):
        up = [*SIM, "cluster", "up", "--stack", NAME]
        done = subprocess.run(up, env=environment, check=False, capture_output=True, text=True, timeout=_UP_TIMEOUT_S)
        assert done.returncode == 0, f"sim cluster up ended with {done.returncode}:\n{done.stdout}\n{done.stderr}"
        yield
