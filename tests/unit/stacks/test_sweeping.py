"""When the removal of a stack gives up, and whose state it deletes. The rest is in tests/docker."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import Mock

import pytest
from docker.errors import APIError
from requests import Response

from sim.engine.connection import EngineAddress
from sim.errors import RigError
from sim.stacks import sweeping
from sim.stacks.saved import state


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


@pytest.mark.parametrize(("status", "message"), [(409, "could not be removed"), (502, "engine stopped answering")])
def test_saved_state_stays_when_the_engine_rejects_a_removal(status: int, message: str) -> None:
    """Without it, the next sweep could not tell whether the stack was kept on purpose."""
    engine, response = _Engine(stuck=True), Response()
    response.status_code = status
    engine.remove_container = Mock(side_effect=APIError("rejected", response))
    state.folder("s").mkdir(parents=True)
    with pytest.raises(RigError, match=message):
        sweeping.sweep(engine, "s", deadline_s=0)
    assert state.folders() == ("s",)

    assert sweeping.sweep_all(_Engine(stuck=False), ["s"]) == sweeping.Swept(containers=1)
    assert state.folders() == ()


def test_state_is_forgotten_only_of_a_stack_that_is_gone_and_that_nobody_starts() -> None:
    for stack_id in ("s", "vanished"):
        state.folder(stack_id).mkdir(parents=True)
    with state.ownership("starting"):
        sweeping.forget_vanished(_Engine(stuck=False))
        assert state.folders() == ("s", "starting")


def test_state_of_a_stack_on_another_engine_is_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sweeping, "address_of", lambda _client: EngineAddress("unix:///this", "a test"))
    for stack_id, engine in (("gone", "unix:///this"), ("elsewhere", "ssh://other")):
        state.folder(stack_id).mkdir(parents=True)
        state.engine_file(stack_id).write_text(engine)
    sweeping.forget_vanished(_Engine(stuck=False))
    assert state.folders() == ("elsewhere",)
