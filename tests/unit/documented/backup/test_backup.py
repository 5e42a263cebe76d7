"""Backups and restores of in-memory MySQL servers: any second after a backup, damaged files, interrupted restores."""

from __future__ import annotations

import threading
from collections.abc import Iterable, Iterator
from itertools import islice
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from sim.cli.data.backup import backup as backup_command
from sim.clock import SteppedClock
from sim.documented.backup.backing_up import LogGapError, back_up
from sim.documented.backup.catalogue import LogsEndError, read_catalogue
from sim.documented.backup.content import read, store
from sim.documented.backup.keys import DamagedError, new_key, own_key, read_key
from sim.documented.backup.manifest import Manifest, read_manifest
from sim.documented.backup.parallel import at_once
from sim.documented.backup.places import FolderPlace
from sim.documented.backup.restoring import RestoreFailedError, restore, verify
from sim.documented.backup.schedule import Find, Schedule, scheduled_backups
from sim.documented.servers.ending_restores import end_restores
from sim.documented.servers.planning.pods import build_plan
from sim.errors import EXIT_INTERRUPTED, BadInput, RigError, SimError
from sim.servers.protocols.dump_protocol import DumpClient
from tests.memory.images import fake_images
from tests.memory.platform import FakePlatform
from tests.memory.servers.mysql.fake import EPOCH_S
from tests.unit.samples.topologies.plan_sample import packaged

_NAMES = ("orders-service-mysql", "deliveries-service-mysql")
_KEY = new_key()


@pytest.fixture
def platform() -> FakePlatform:
    topology = packaged()
    plan = build_plan(topology, "production", fake_images(topology), "192.0.2.0/24", only=_NAMES)
    return FakePlatform(topology, plan, SteppedClock(), 1)


@pytest.fixture
def place(tmp_path: Path) -> FolderPlace:
    return FolderPlace(tmp_path / "backups")


def _clients(platform: FakePlatform) -> dict[str, DumpClient]:
    return {name: platform.servers.dump_client(name) for name in _NAMES}


def _write(platform: FakePlatform, *entries: str) -> None:
    for name, schema in zip(_NAMES, ("orders_db", "deliveries_db"), strict=True):
        ledger = platform.servers.sql(name).ledger_store(schema, "book")
        for entry in entries:
            ledger.write(entry)


def _rows(client: DumpClient) -> set[str]:
    return set(client.read_ledger("orders_db" if "orders" in client.name else "deliveries_db", "book"))


def _back_up(platform: FakePlatform, place: FolderPlace, *, logs_only: bool = False) -> Manifest:
    servers = tuple(_clients(platform).values())
    return back_up(servers, place, _KEY, platform.processes.clock, stack="dev", logs_only=logs_only)


def _restore(platform: FakePlatform, place: FolderPlace, backup: Manifest, before_s: int | None = None) -> None:
    recoveries = read_catalogue(place, _KEY).recoveries(backup, backup.servers, before_s)
    verify(recoveries, _clients(platform), place, _KEY)
    restore(recoveries, _clients(platform), place, _KEY)


def test_any_second_after_a_full_backup_can_be_restored(platform: FakePlatform, place: FolderPlace) -> None:
    """Logs saved by later backups are used, too. Without a time, the backup itself is restored."""
    clock = platform.processes.clock
    _write(platform, "first")
    backup = _back_up(platform, place)
    clock.sleep_s(2)
    _write(platform, "second")
    _back_up(platform, place, logs_only=True)
    clock.sleep_s(2)
    between_s = int(EPOCH_S + clock.now_s())
    clock.sleep_s(2)
    _write(platform, "third")
    _back_up(platform, place)

    latest_s = read_catalogue(place, _KEY).latest_s(backup, backup.servers)
    for before_s, expected in (
        (latest_s, {"first", "second", "third"}),
        (between_s, {"first", "second"}),
        (None, {"first"}),
    ):
        _restore(platform, place, backup, before_s)
        assert all(_rows(client) == expected for client in _clients(platform).values())


def test_restore_to_an_unreachable_time_is_refused_with_the_reason(platform: FakePlatform, place: FolderPlace) -> None:
    backup = _back_up(platform, place)
    catalogue = read_catalogue(place, _KEY)
    with pytest.raises(LogsEndError, match="sim backup --logs"):
        catalogue.recoveries(backup, backup.servers, backup.instant_s + 60)
    with pytest.raises(BadInput, match="an earlier backup"):
        catalogue.recoveries(backup, backup.servers, backup.instant_s - 60)
    for database in platform.databases.values():
        database.variables["log_bin"] = "OFF"
    unlogged = _back_up(platform, place)
    with pytest.raises(BadInput, match=r"kept no binary log[^$]*backups\.binaryLog"):
        read_catalogue(place, _KEY).recoveries(unlogged, unlogged.servers, unlogged.instant_s)
    _restore(platform, place, unlogged)
    with pytest.raises(BadInput, match="only a full backup"):
        _back_up(platform, place, logs_only=True)


def test_backup_of_logs_alone_needs_a_full_backup_first(platform: FakePlatform, place: FolderPlace) -> None:
    with pytest.raises(BadInput, match="No full backup"):
        _back_up(platform, place, logs_only=True)
    assert place.keys() == ()
    _back_up(platform, place)
    logs = _back_up(platform, place, logs_only=True)
    with pytest.raises(BadInput, match="binary logs only"):
        read_catalogue(place, _KEY).recoveries(logs, logs.servers)


def test_missing_binary_log_is_named_when_a_restore_needs_it(platform: FakePlatform, place: FolderPlace) -> None:
    backup = _back_up(platform, place)
    platform.processes.clock.sleep_s(2)
    lost = _back_up(platform, place, logs_only=True)
    platform.processes.clock.sleep_s(2)
    last = _back_up(platform, place, logs_only=True)
    place.remove(lost.id)
    with pytest.raises(BadInput, match=r"binlog\.000002 of orders-service-mysql is missing"):
        read_catalogue(place, _KEY).recoveries(backup, backup.servers, last.instant_s)


def test_failed_backup_leaves_no_files(platform: FakePlatform, place: FolderPlace) -> None:
    platform.control.kill(_NAMES[1])
    with pytest.raises(Exception, match="refused the connection"):
        _back_up(platform, place)
    assert place.keys() == ()


class _FailingClient:
    """A database client whose restore fails when its dump is loaded."""

    def __init__(self, client: DumpClient, error: BaseException) -> None:
        self._client = client
        self._error = error

    def __getattr__(self, name: str) -> Any:
        return getattr(self._client, name)

    def load(self, dump: Iterable[bytes]) -> None:
        self._client.load(dump)
        raise self._error


@pytest.mark.parametrize(("error", "code"), [(RigError("disk full"), 3), (KeyboardInterrupt(), EXIT_INTERRUPTED)])
def test_failed_restore_leaves_every_server_as_it_was(
    platform: FakePlatform, place: FolderPlace, error: BaseException, code: int
) -> None:
    """Also the one whose part was loaded; both are open to their clients again."""
    _write(platform, "row")
    backup = _back_up(platform, place)
    _write(platform, "newer")
    recoveries = read_catalogue(place, _KEY).recoveries(backup, backup.servers)
    clients: dict[str, Any] = _clients(platform)
    clients[_NAMES[1]] = _FailingClient(clients[_NAMES[1]], error)
    with pytest.raises(RestoreFailedError, match="Every database was rolled back") as failed:
        restore(recoveries, clients, place, _KEY)
    assert failed.value.exit_code == code
    assert [_rows(client) for client in _clients(platform).values()] == [{"row", "newer"}] * 2
    assert {database.variables["offline_mode"] for database in platform.databases.values()} == {"OFF"}


@pytest.mark.parametrize(("commits", "rows"), [(0, {"row", "newer"}), (1, {"row"})])
def test_abandoned_restore_ends_alike_on_all_servers(platform: FakePlatform, commits: int, rows: set[str]) -> None:
    """One commit means that every server had loaded its part."""
    clients = list(_clients(platform).values())
    _write(platform, "row")
    dumps = [list(client.dump().chunks) for client in clients]
    _write(platform, "newer")
    for client, dump in zip(clients, dumps, strict=True):
        client.begin_restore(7)
        client.load(dump)
    for client in clients[:commits]:
        client.commit_restore(7)
    end_restores(clients)
    assert [_rows(client) for client in clients] == [rows, rows]


def test_purged_logs_are_noticed_when_logs_are_saved(platform: FakePlatform, place: FolderPlace) -> None:
    """A full backup warns and goes on; a schedule takes one by itself."""
    clients, warnings = list(_clients(platform).values()), list[str]()

    def purge() -> None:
        clients[0].rotate_log()
        clients[0].expire_logs()

    _back_up(platform, place)
    purge()
    with pytest.raises(LogGapError, match=r"deleted binary logs after binlog\.000001"):
        _back_up(platform, place, logs_only=True)
    back_up(clients, place, _KEY, platform.processes.clock, stack="dev", warn=warnings.append)
    assert ["cannot be restored" in warning for warning in warnings] == [True]
    purge()
    assert _kinds(_scheduled(platform, lambda: (clients, place)), 2) == "FL"


def test_logs_of_another_stack_with_the_same_server_are_not_used(platform: FakePlatform, place: FolderPlace) -> None:
    """As those of a stack from a snapshot, which has the original's UUID."""
    backup, clock = _back_up(platform, place), platform.processes.clock
    clock.sleep_s(5)
    other = back_up(list(_clients(platform).values()), place, _KEY, clock, stack="clone")
    with pytest.raises(LogsEndError):
        read_catalogue(place, _KEY).recoveries(backup, backup.servers, other.instant_s)


def test_list_calls_a_wrong_key_a_wrong_key(platform: FakePlatform, place: FolderPlace, tmp_path: Path) -> None:
    backup = _back_up(platform, place)
    own_key(tmp_path / "other.key")
    listed = CliRunner().invoke(backup_command, ["--list", "--to", place.name, "--key", str(tmp_path / "other.key")])
    assert f"Wrong key: backup {backup.id}" in listed.output
    assert "No backups yet" not in listed.output


def test_backup_content_is_returned_only_if_every_part_is_intact(place: FolderPlace) -> None:
    """An exchanged, truncated or missing part is named in the error."""
    chunks = [b"a" * 5_000_000, b"", b"b" * 20_000_000, b"c"]
    content = store(place, _KEY, "backup/server/dump", iter(chunks))
    assert b"".join(read(place, _KEY, content)) == b"".join(chunks)
    assert (content.parts, content.size_bytes) == (3, 25_000_001)
    first, second = (place.read(f"backup/server/dump/0000{n}") or b"" for n in (0, 1))
    place.write("backup/server/dump/00001", first)
    with pytest.raises(BadInput, match="dump/00001 was modified"):
        list(read(place, _KEY, content))
    place.write("backup/server/dump/00001", second[:-1])
    with pytest.raises(BadInput, match="dump/00001 was modified"):
        list(read(place, _KEY, content))
    place.remove("backup/server/dump/00001")
    with pytest.raises(BadInput, match="dump/00001 is missing"):
        list(read(place, _KEY, content))


def test_manifest_with_another_key_or_format_is_refused_with_a_hint(platform: FakePlatform, place: FolderPlace) -> None:
    backup = _back_up(platform, place)
    with pytest.raises(BadInput, match="--key FILE"):
        read_manifest(place, new_key(), backup.id)
    with pytest.raises(BadInput, match=f"known: {backup.id}"):
        read_manifest(place, _KEY, "yesterday")
    name = f"{backup.id}/manifest.json"
    text = place.read(name) or b""
    place.write(name, text.replace(b'"schema": 1', b'"schema": 2'))
    with pytest.raises(BadInput, match="has format 2"):
        read_manifest(place, _KEY, backup.id)
    assert list(read_catalogue(place, _KEY).unreadable) == [backup.id]


def test_backup_key_is_generated_once_and_readable_only_by_its_owner(tmp_path: Path) -> None:
    path = tmp_path / "state" / "backup.key"
    keys = {own_key(path).secret for _ in range(3)}
    assert len(keys) == 1
    assert path.stat().st_mode & 0o777 == 0o600
    assert [file.name for file in path.parent.iterdir()] == [path.name]
    path.write_text("short")
    with pytest.raises(BadInput, match="no key"):
        read_key(path)
    with pytest.raises(DamagedError):
        new_key().decrypt(b"", "name")


def test_first_error_stops_the_parallel_work() -> None:
    """Otherwise it would be reported only after everything else has finished."""
    stop = threading.Event()

    def work(item: int) -> bool:
        if item:
            raise RigError("no")
        return stop.wait(30)

    with pytest.raises(RigError):
        at_once(work, (0, 1), stop)
    assert stop.is_set()


def _scheduled(platform: FakePlatform, find: Find) -> Iterator[Manifest | SimError]:
    schedule = Schedule(full_every_s=1000, logs_every_s=300)
    return scheduled_backups(find, _KEY, platform.processes.clock, schedule, stack="dev")


def _kinds(backups: Iterator[Manifest | SimError], count: int) -> str:
    """One letter each: full, logs, or an error."""
    return "".join("E" if isinstance(b, SimError) else "F" if b.is_full else "L" for b in islice(backups, count))


def test_schedule_takes_a_full_backup_before_it_is_overdue_and_continues_after_a_restart(
    platform: FakePlatform, place: FolderPlace
) -> None:
    def find() -> tuple[list[DumpClient], FolderPlace]:
        return list(_clients(platform).values()), place

    _write(platform, "first")
    assert _kinds(_scheduled(platform, find), 7) == "FLLFLLF"
    _write(platform, "second")
    again = _scheduled(platform, find)
    assert _kinds(again, 2) == "LL"

    catalogue = read_catalogue(place, _KEY)
    oldest = catalogue.backups[0]
    _restore(platform, place, oldest, catalogue.latest_s(oldest, oldest.servers))
    assert all(_rows(client) == {"first", "second"} for client in _clients(platform).values())

    place.remove("")
    assert _kinds(again, 2) == "FL"


def test_schedule_outlasts_a_failure_and_ends_with_its_stack(platform: FakePlatform, place: FolderPlace) -> None:
    errors = iter((RigError("The store is down."), None, None, BadInput("No stack 'dev'.")))

    def find() -> tuple[list[DumpClient], FolderPlace]:
        if error := next(errors):
            raise error
        return list(_clients(platform).values()), place

    backups = _scheduled(platform, find)
    assert _kinds(backups, 3) == "EFL"
    with pytest.raises(BadInput, match="No stack"):
        next(backups)


@pytest.mark.parametrize(
    ("options", "told"),
    [
        (("--every", "5"), "with its unit"),
        (("--logs-every", "0s"), "between a second and a year"),
        (("--schedule", "--logs"), "combined with --logs or --json"),
        (("--every", "1h", "--list"), "--list shows every backup"),
    ],
)
def test_bad_schedule_is_refused_before_a_stack_is_looked_for(options: tuple[str, ...], told: str) -> None:
    refused = CliRunner().invoke(backup_command, options).exception
    assert isinstance(refused, BadInput)
    assert told in refused.what


def test_unusable_backup_folder_is_reported(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    with pytest.raises(RigError, match="cannot be used"):
        FolderPlace(tmp_path / "file").write("a/b", b"")
