"""The limit on open files: of containers, never above the engine's own, and of sim itself."""

from __future__ import annotations

import resource
from pathlib import Path

import pytest

from sim.backends.containers import ulimits
from sim.support.open_files import NODE_OPEN_FILES, OPEN_FILES, raise_own_limit


def _process(proc: Path, pid: int, name: str, hard: int, ids: str = "") -> None:
    folder = proc / str(pid)
    folder.mkdir()
    (folder / "comm").write_text(f"{name}\n")
    (folder / "status").write_text(f"Name:\t{name}\nNSpid:\t{pid}{ids}\nNSpgid:\t{pid}\n")
    (folder / "limits").write_text(f"Max processes   9   9   processes\nMax open files   1024   {hard}   files\n")


def test_the_engines_limit_is_the_lowest_of_its_daemons(tmp_path: Path) -> None:
    """Not that of a node's containerd, or of any other program."""
    _process(tmp_path, 1, "dockerd", 524_288)
    _process(tmp_path, 2, "containerd", 1_073_741_816)
    _process(tmp_path, 3, "containerd", 4096, ids="\t7")
    _process(tmp_path, 4, "bash", 2048)
    (tmp_path / "5").mkdir()  # it ends while it is read
    assert ulimits.engine_hard_limit(tmp_path) == 524_288


def test_an_engine_in_another_machine_has_no_known_limit(tmp_path: Path) -> None:
    _process(tmp_path, 4, "bash", 2048)
    assert ulimits.engine_hard_limit(tmp_path) is None


@pytest.mark.parametrize(
    ("engine", "wanted", "given"),
    [(1_073_741_816, OPEN_FILES, [OPEN_FILES]), (20_000, NODE_OPEN_FILES, [20_000]), (None, OPEN_FILES, [])],
)
def test_a_container_gets_what_it_wants_up_to_the_engines_limit(
    engine: int | None, wanted: int, given: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ulimits, "engine_hard_limit", lambda: engine)
    assert ulimits.ulimits(wanted) == [{"Name": "nofile", "Soft": one, "Hard": one} for one in given]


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
