"""Saving the documented platform only reads, and the file has all that its servers held."""

from __future__ import annotations

import os
import subprocess
import threading
from collections.abc import Iterator
from contextlib import closing
from itertools import count
from pathlib import Path

import pytest

from sim.documented.containers.stack import DocumentedStack, open_stack
from sim.engine.connection import connect
from sim.history import Outcome
from sim.servers.ledger_store import LedgerStore
from tests.docker.kept import SIM, kept_stack, removed_afterwards

_NAME = f"saved-{os.getpid()}"
_COPY = f"{_NAME}-copy"
_MYSQL = "contacts-service-mysql"


def _sim(*words: object, exit_code: int = 0) -> str:
    argv = [*SIM, *map(str, words)]
    done = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=600)
    assert done.returncode == exit_code, done.stdout + done.stderr
    return " ".join((done.stdout + done.stderr).split())


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    with kept_stack(tmp_path_factory.mktemp("state"), _NAME, "--only", f"redis,{_MYSQL}", "--with", "vault") as kept:
        yield kept


def _ledgers(stack: DocumentedStack) -> list[LedgerStore]:
    schema = stack.plan.server(_MYSQL).facts["schema"]
    return [stack.servers.cache().ledger_store("mine"), stack.servers.sql(_MYSQL).ledger_store(schema, "mine")]


def _write(ledger: LedgerStore, acknowledged: list[str], stop: threading.Event) -> None:
    with closing(ledger):
        for number in count():
            if ledger.write(f"entry-{number}").outcome is Outcome.OK:
                acknowledged.append(f"entry-{number}")
            if stop.wait(0.005):
                return


def _missing(stack: DocumentedStack, acknowledged: list[list[str]]) -> list[set[str]]:
    missing = []
    for ledger, entries in zip(_ledgers(stack), acknowledged, strict=True):
        with closing(ledger):
            missing.append(set(entries) - set(ledger.inventory()))
    return missing


def test_saves_lose_no_write_and_a_copy_has_the_earlier_ones_and_vaults_entries(
    stack: DocumentedStack, tmp_path: Path
) -> None:
    _sim("shell", "--stack", _NAME, "vault", "kv", "put", "secret/mine", "word=kept")
    acknowledged: list[list[str]] = [[], []]
    stop = threading.Event()
    writers = [
        threading.Thread(target=_write, args=(ledger, entries, stop))
        for ledger, entries in zip(_ledgers(stack), acknowledged, strict=True)
    ]
    for writer in writers:
        writer.start()
    try:
        _sim("backup", "--stack", _NAME, "--to", tmp_path / "backups")
        before_the_save = [list(entries) for entries in acknowledged]
        _sim("snapshot", "save", tmp_path / "saved.sim", "--stack", _NAME)
    finally:
        stop.set()
        for writer in writers:
            writer.join()
    assert all(0 < len(before) < len(entries) for before, entries in zip(before_the_save, acknowledged, strict=True))
    assert _missing(stack, acknowledged) == [set(), set()]
    _sim("restart", "redis", _MYSQL, "--stack", _NAME)
    assert _missing(stack, acknowledged) == [set(), set()]

    with removed_afterwards(_COPY):
        _sim("snapshot", "restore", tmp_path / "saved.sim", "--stack", _COPY)
        assert _missing(open_stack(connect(), _COPY), before_the_save) == [set(), set()]
        _sim("restart", "vault", "--stack", _COPY)
        assert _sim("shell", "--stack", _COPY, "vault", "kv", "get", "-field=word", "secret/mine") == "kept"
        refusal = _sim("snapshot", "save", tmp_path / "saved.sim", "--stack", _COPY, exit_code=2)
        assert f"has the data of another stack: {_NAME}" in refusal


def test_a_save_replaces_only_its_own_stacks_snapshot_unasked(stack: DocumentedStack, tmp_path: Path) -> None:
    file = tmp_path / "notes.txt"
    file.write_text("mine")
    assert "is no snapshot" in _sim("snapshot", "save", file, "--stack", stack.id, exit_code=2)
    assert file.read_text() == "mine"
    _sim("snapshot", "save", file, "--stack", stack.id, "--yes")
    first = file.stat().st_ino
    _sim("snapshot", "save", file, "--stack", stack.id)
    assert file.stat().st_ino != first
