"""Tests on real servers run two at a time: those that share a stack one after another, on one worker.

What a test run that was killed leaves behind is removed all the same.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.backends.kubernetes.lifecycle import open_cluster
from sim.backends.kubernetes.running import RunningCluster
from tests.docker.loose import owned
from tests.docker.shared_cluster import NAME, kept_cluster

_HERE = Path(__file__).parent
_SWEEPING = ("test_stack", "test_doctor", "test_leftovers", "test_images")
"""Files that sweep this machine, or leave something on it for a sweep to find: never two of them at a time."""
_FIRST = (
    "services",
    "platform",
    "sweeping",
    "test_servers",
    "test_compose.py",
    "test_walls.py",
    "test_reset.py",
    "test_least_privilege.py",
    "test_jobs.py",
    "test_restore.py",
    "test_backup.py",
    "test_wheel.py",
    "test_developing.py",
    "test_drills.py",
    "test_own_services.py",
    "test_sabotage.py",
    "test_drill_controls.py",
    "test_testing.py",
    "test_between_tests.py",
    "cluster",
)
"""The long groups. The short ones come after them, so that neither worker waits long for the other at the end."""


def pytest_configure(config: pytest.Config) -> None:
    """Keep the order: pytest-xdist would sort the groups by their number of tests, and some of the longest have two."""
    config.option.loadscopereorder = False


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """The tests of a group follow one another, so that their stacks are started once."""
    items.sort(key=_rank)
    for item in items:
        if group := _group(item):
            item.add_marker(pytest.mark.xdist_group(group))


def _group(item: pytest.Item) -> str:
    """A folder's tests share stacks across its files; beside the folders each file has its own. Empty elsewhere.

    The tests on the shared cluster are one group, whatever their files.
    """
    if _HERE not in item.path.parents:
        return ""
    if "cluster_state_home" in getattr(item, "fixturenames", ()):
        return "cluster"
    place = item.path.relative_to(_HERE).parts[0]
    return "sweeping" if place.startswith(_SWEEPING) else place


def _rank(item: pytest.Item) -> tuple[int, bool]:
    order, group = ("", *_FIRST), _group(item)
    return order.index(group) if group in order else len(order), bool(item.get_closest_marker("removes_cluster"))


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
