"""Merging the logs of several servers by the engine's timestamps."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from sim.backends.containers.local_output import copied_to, output_file
from sim.backends.containers.log_streams import LogLine, follow_logs, merge_logs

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
    found = list(merge_logs(_FakeEngine(), ("gateway", "orders"), since_s=None, until_s=9.0, tail=None))  # type: ignore[arg-type]
    assert [(line.server, line.text) for line in found] == [
        ("gateway", "asked"),
        ("orders", "commande reçue"),
        ("orders", "no newline at the end"),
        ("gateway", "answered 200"),
    ]


def test_following_logs_ends_when_every_log_has_ended() -> None:
    found = set(follow_logs(_FakeEngine(), ("gateway", "orders"), since_s=0.0))  # type: ignore[arg-type]
    assert LogLine("2026-01-01T00:00:01.5Z", "gateway", "asked") in found
    assert len(found) == 4


def test_following_goes_on_with_the_program_that_runs_in_a_servers_place(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    file = output_file(_FakeEngine.stack_id, "gateway")
    file.parent.mkdir(parents=True)
    texts = (line.text for line in follow_logs(_FakeEngine(), ("gateway",), since_s=0.0))  # type: ignore[arg-type]
    with open(os.devnull, "wb") as terminal, copied_to(file, terminal.fileno()) as stdout:  # noqa: PTH123
        assert [next(texts), next(texts)] == ["asked", "answered 200"]
        for line in ("listening", "first request"):
            os.write(stdout, f"{line}\n".encode())
            assert next(texts) == line
    assert list(texts) == ["asked", "answered 200"], "the stand-in is back"
