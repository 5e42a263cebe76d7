"""The limit on open files: of containers, never above the engine's own, and of sim itself."""

from __future__ import annotations

import resource

import pytest

from sim.engine.container import ulimits
from sim.support.open_files import NODE_OPEN_FILES, OPEN_FILES, raise_own_limit


@pytest.mark.parametrize(
    ("engine", "wanted", "given"),
    [(1_073_741_816, OPEN_FILES, [OPEN_FILES]), (20_000, NODE_OPEN_FILES, [20_000]), (None, OPEN_FILES, [4096])],
)
def test_a_container_gets_what_it_wants_up_to_the_engines_limit(
    engine: int | None, wanted: int, given: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ulimits, "ask_host", lambda *_: engine)
    assert ulimits.ulimits(None, wanted) == [{"Name": "nofile", "Soft": one, "Hard": one} for one in given]


@pytest.mark.parametrize(
    ("found", "set_to"),
    [((1024, 524_288), [(OPEN_FILES, 524_288)]), ((1024, 4096), [(4096, 4096)]), ((65_536, 65_536), [])],
)
def test_sim_raises_its_own_soft_limit_and_never_lowers_it(
    found: tuple[int, int], set_to: list[tuple[int, int]], monkeypatch: pytest.MonkeyPatch
) -> None:
    calls: list[tuple[int, int]] = []
    monkeypatch.setattr(resource, "getrlimit", lambda _: found)
    monkeypatch.setattr(resource, "setrlimit", lambda _, limits: calls.append(limits))
    raise_own_limit()
    assert calls == set_to
