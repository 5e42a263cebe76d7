"""Which tests on real servers belong together: a group runs on one worker and in one part, so its stack starts once."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

import pytest

ON_SERVERS = Path("tests", "docker")
SMOKE = "smoke"
"""The group that ``nox -s tests`` runs."""
_SWEEPING = ("test_stack", "test_doctor", "test_leftovers", "test_images")
"""Files that sweep this machine, or leave something on it for a sweep to find: never two of them at a time."""


@dataclass(frozen=True, slots=True)
class LongTest:
    """``id`` is that of :func:`id_of`, without the group that pytest-xdist appends to it."""

    id: str
    group: str


LONG_TEST = pytest.StashKey[LongTest]()


def id_of(item: pytest.Item) -> str:
    """Pytest's node id. Schemathesis gives the tests of all operations the same one, and only their names differ."""
    if item.nodeid.endswith(item.name):
        return item.nodeid
    return f"{item.nodeid.rpartition('::')[0]}::{item.name}"


def group_of(item: pytest.Item) -> str:
    """The shared cluster, the test's own ``xdist_group``, a folder with fixtures of its own, or else its file."""
    if "cluster_state_home" in getattr(item, "fixturenames", ()):
        return "cluster"
    if marker := item.get_closest_marker("xdist_group"):
        return marker.args[0]
    root = item.config.rootpath / ON_SERVERS
    folder = root / item.path.relative_to(root).parts[0]
    if (folder / "conftest.py").exists():
        return folder.name
    return "sweeping" if item.path.name.startswith(_SWEEPING) else item.path.name
