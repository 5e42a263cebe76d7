"""Merging the logs of several servers by the engine's timestamps."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from sim.engine.container.state import ServerState
from sim.errors import Unreachable
from sim.stacks.development.local_output import copied_to, output_file
from sim.stacks.log_streams import LogSource, follow_logs, merge_logs
from sim.stacks.saved import state

_LOGS = {
    "gateway": b"2026-01-01T00:00:01.5Z asked\n2026-01-01T00:00:04Z answered 200\r\n",
    "orders": "2026-01-01T00:00:02Z commande reçue\n2026-01-01T00:00:03Z no newline at the end".encode(),
}


class _FakeEngine:
    """Returns each log in pieces of three bytes, because an engine may split lines anywhere."""

    stack_id = "no-such-stack"

    def log_stream(self, server: str, **_: Any) -> Iterator[bytes]:
        log = _LOGS[server]
        yield from (log[n : n + 3] for n in range(0, len(log), 3))


def test_merged_lines_of_several_logs_are_sorted_by_timestamp() -> None:
    engine: Any = _FakeEngine()
    found = list(merge_logs([LogSource(engine, server) for server in _LOGS], since_s=None, until_s=9.0, tail=None))
    assert [(line.server, line.text) for line in found] == [
        ("gateway", "asked"),
        ("orders", "commande reçue"),
        ("orders", "no newline at the end"),
        ("gateway", "answered 200"),
    ]


def test_the_tail_of_a_pod_is_that_of_all_its_containers() -> None:
    def engine_with(log: str) -> Any:
        return SimpleNamespace(stack_id="no-such-stack", log_stream=lambda _server, **_: [_LOGS[log]])

    sources = [LogSource(engine_with("gateway"), "web"), LogSource(engine_with("orders"), "web", "jobs", is_main=False)]
    found = merge_logs(sources, since_s=None, until_s=9.0, tail=2)
    assert [(line.mark, line.text) for line in found] == [("jobs", "no newline at the end"), ("", "answered 200")]


class _RestartingEngine:
    """Each read ends as if the server had stopped, and gives the next of ``logs``; None is a missing container."""

    stack_id = "shop"

    def __init__(self, *logs: list[bytes] | None) -> None:
        self._logs = iter(logs)

    def state(self, _server: str) -> ServerState:
        return ServerState("running")

    def log_stream(self, _server: str, **_: Any) -> Iterator[bytes]:
        log = next(self._logs, [])
        if log is None:
            raise Unreachable("no container")
        yield from log


def _following(engine: Any) -> Iterator[str]:
    return (line.text for line in follow_logs([LogSource(engine, "gateway")], since_s=0.0))


@pytest.fixture
def stack_id(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    state.folder("shop").mkdir(parents=True)
    (state.folder("shop") / "stack.json").touch()
    return "shop"


def test_following_gives_each_line_once_until_the_stack_is_removed(stack_id: str) -> None:
    first = [b"2026-01-01T00:00:01Z old\n", b"2026-01-01T00:00:05Z twice\n"]
    crashed = [*first, first[1], b"2026-01-01T00:00:04.9Z stamped earlier\n", b"2026-01-01T00:00:05.1Z cut of"]
    restarted = [*crashed, b"2026-01-01T00:00:06Z lo", b"2026-01-01T00:00:06Z ng\n"]
    texts = _following(_RestartingEngine(first, crashed, restarted, None, [b"2026-01-01T00:00:09Z replaced\n"]))
    expected = ["old", "twice", "twice", "stamped earlier", "cut of", "long", "replaced"]
    assert [next(texts) for _ in expected] == expected
    state.forget(stack_id)
    assert list(texts) == []


def test_following_goes_on_with_the_program_that_runs_in_a_servers_place(stack_id: str) -> None:
    before = [b"2026-01-01T00:00:01Z asked\n"]
    texts = _following(_RestartingEngine(before, [*before, b"2026-01-01T00:00:02Z the stand-in is back\n"]))
    file = output_file(stack_id, "gateway")
    with open(os.devnull, "wb") as terminal, copied_to(file, terminal.fileno()) as stdout:  # noqa: PTH123
        assert next(texts) == "asked"
        for line in ("listening", "first request"):
            os.write(stdout, f"{line}\n".encode())
            assert next(texts) == line
    assert next(texts) == "the stand-in is back"
