"""The fixtures of all tests on real servers, and the hooks of ``tests/integration``.

What a test run that was killed leaves behind is removed all the same.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.cluster.lifecycle import open_cluster
from sim.cluster.running import RunningCluster
from tests.docker.loose import owned
from tests.docker.shared_cluster import NAME, kept_cluster
from tests.integration.plugin import (
    pytest_addoption,
    pytest_collection_modifyitems,
    pytest_configure,
    pytest_runtest_makereport,
)

__all__ = ["pytest_addoption", "pytest_collection_modifyitems", "pytest_configure", "pytest_runtest_makereport"]


@pytest.fixture(scope="session", autouse=True)
def _owned() -> Iterator[None]:
    """Whatever containers a test makes by itself."""
    with owned():
        yield


@pytest.fixture(scope="session")
def cluster_state_home(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Starts the one cluster that tests share, and gives its XDG_STATE_HOME."""
    home = tmp_path_factory.mktemp("cluster")
    with kept_cluster(home):
        yield home


@pytest.fixture
def shared_cluster(cluster_state_home: Path, monkeypatch: pytest.MonkeyPatch) -> RunningCluster:
    """Three nodes in three zones. A test works in a namespace of its own, and leaves the nodes as it found them."""
    monkeypatch.setenv("XDG_STATE_HOME", str(cluster_state_home))
    return open_cluster(NAME)
