"""``sim up`` recognises its running stack after a release has reworded the packaged topology."""

from __future__ import annotations

import pytest

from sim.topology.load import describe_same_servers, topology_text


@pytest.mark.parametrize(
    ("old", "new", "is_same"),
    [
        ("# C19, C36", "# C19", True),
        ("damage: loses-data", "damage: unclear", True),
        ("port: 6379", "port: 6380", False),
        ("schema: 1", "schema: [", False),
    ],
)
def test_only_comments_and_contradictions_may_differ(old: str, new: str, is_same: bool) -> None:
    packaged = topology_text(None)
    assert old in packaged
    assert describe_same_servers(packaged.replace(old, new), packaged) is is_same
