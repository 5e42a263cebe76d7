"""When the removal of a stack gives up. Removal itself is tested on the engine, in tests/docker."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.backends.containers import sweeping
from sim.errors import RigError


class _Engine:
    """Has one container, which may be stuck."""

    def __init__(self, *, stuck: bool) -> None:
        self.api, self.stuck = self, stuck
        self.left = [{"Id": "1", "Names": ["/s-node"], "Labels": {"sim.stack": "s"}}]

    def containers(self, **_filters: object) -> list[dict]:
        return list(self.left)

    def remove_container(self, _name: str, **_options: bool) -> None:
        self.left = self.left if self.stuck else []

    def volumes(self, **_filters: object) -> dict:
        return {"Volumes": None}

    def networks(self, **_filters: object) -> list[dict]:
        return []


@pytest.fixture(autouse=True)
def _no_state_or_images(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.setattr(sweeping, "remove_variants", lambda *_: None)


def test_removal_that_outlasts_the_deadline_and_leaves_nothing_is_no_error() -> None:
    assert sweeping.sweep(_Engine(stuck=False), "s", deadline_s=0, quiet_s=0.01).containers == 1


def test_what_is_left_at_the_deadline_is_named() -> None:
    with pytest.raises(RigError, match="still there: s-node"):
        sweeping.sweep(_Engine(stuck=True), "s", deadline_s=0)
