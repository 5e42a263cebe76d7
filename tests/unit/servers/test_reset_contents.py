"""How a reset compares and restores MySQL tables, RabbitMQ definitions and objects, and where it records them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Self

import pytest

from sim.errors import EXIT_UNKNOWN, RigError
from sim.servers.data_parts import RecordedContents
from sim.servers.mysql import contents as mysql_contents
from sim.servers.mysql.contents import TableContents
from sim.servers.object_store import contents as object_contents
from sim.servers.object_store.contents import StoredObject
from sim.servers.rabbitmq import contents as broker_contents
from sim.stacks.saved import freshness

_CREATE = "CREATE TABLE `users` (`id` int) ENGINE=InnoDB{} DEFAULT CHARSET=utf8mb4"


class _FakeConnection:
    """A MySQL connection to ``tables``, name → (definition, checksum), that records every statement."""

    def __init__(self, tables: Mapping[str, tuple[str, int]]) -> None:
        self.tables = dict(tables)
        self.statements: list[str] = []
        self._answer: Sequence[tuple[Any, ...]] = ()

    def cursor(self) -> _FakeConnection:
        return self

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        """Nothing to close."""

    def commit(self) -> None:
        """Nothing to do."""

    def execute(self, sql: str) -> None:
        self.statements.append(sql)
        self._answer = ()
        if sql.startswith("SHOW FULL TABLES"):
            self._answer = [(name, "BASE TABLE") for name in self.tables]
        elif sql.startswith("CHECKSUM"):
            self._answer = [(f"db.{name}", checksum) for name, (_, checksum) in self.tables.items()]
        elif sql.startswith("SHOW CREATE TABLE"):
            name = sql.split("`")[1]
            self._answer = [(name, self.tables[name][0])]
        elif sql.startswith("SELECT COUNT"):
            self._answer = [(7,)]

    def fetchall(self) -> Sequence[tuple[Any, ...]]:
        return self._answer

    def changes(self) -> list[str]:
        return [sql for sql in self.statements if not sql.startswith(("SET", "SHOW", "CHECKSUM", "SELECT"))]


def _table(counter: str = "", checksum: str = "1", rows: tuple[str, ...] = ()) -> TableContents:
    return TableContents(_CREATE.format(counter), checksum, ("id",), rows)


def test_changed_new_and_missing_tables_are_listed_as_different() -> None:
    """AUTO_INCREMENT counts, too: a rolled back insert changes it and leaves no row."""
    fresh = {"users": _table(" AUTO_INCREMENT=3")}
    assert mysql_contents.differences(fresh, {"users": _table(" AUTO_INCREMENT=3")}) == ()
    assert mysql_contents.differences(fresh, {"users": _table(" AUTO_INCREMENT=3", checksum="2")}) == ("users",)
    assert mysql_contents.differences(fresh, {"users": _table(" AUTO_INCREMENT=4")}) == ("users",)
    assert mysql_contents.differences(fresh, {"users": _table(), "canary": _table()}) == ("canary", "users")
    assert mysql_contents.differences(fresh, {}) == ("users",)


def test_restore_changes_only_the_tables_that_differ() -> None:
    """TRUNCATE resets AUTO_INCREMENT to 1, so ``users``, where it was 9, has to be created again."""
    fresh = {
        "users": _table(" AUTO_INCREMENT=9", rows=("(1)", "(2)")),
        "orders": _table(),
        "roles": _table(checksum="5"),
    }
    connection = _FakeConnection(
        {
            "users": (_CREATE.format(" AUTO_INCREMENT=12"), 99),
            "orders": (_CREATE.format(""), 1),
            "roles": (_CREATE.format(""), 6),
            "sim_canary": ("CREATE TABLE x", 3),
        }
    )
    assert mysql_contents.restore(connection, fresh) == (21, 2)
    assert connection.changes() == [
        "DROP TABLE IF EXISTS `sim_canary`, `users`",
        "TRUNCATE TABLE `roles`",
        fresh["users"].create,
        "INSERT INTO `users` (`id`) VALUES (1), (2)",
    ]


def test_missing_or_redefined_table_is_created_again_with_its_rows() -> None:
    fresh = {"gone": _table(rows=("(1)",)), "other": _table()}
    connection = _FakeConnection({"other": ("CREATE TABLE `other` (`id` text)", 1)})
    mysql_contents.restore(connection, fresh)
    assert connection.changes() == [
        "DROP TABLE IF EXISTS `other`",
        fresh["gone"].create,
        "INSERT INTO `gone` (`id`) VALUES (1)",
        fresh["other"].create,
    ]


class _FakeManagement:
    """RabbitMQ's management API with these definitions; it records what is removed and imported."""

    def __init__(self, definitions: dict[str, Any]) -> None:
        self.definitions = definitions
        self.removed: list[tuple[str, ...]] = []
        self.posted: list[tuple[str, ...]] = []

    def ask_any(self, *_path: str) -> dict[str, Any]:
        return self.definitions

    def find(self, *_path: str) -> list[dict[str, Any]]:
        return [{"routing_key": "k", "arguments": {}, "properties_key": "k~1"}]

    def remove(self, path: Sequence[str]) -> None:
        self.removed.append(tuple(path))

    def post(self, path: Sequence[str], _body: Mapping[str, Any]) -> None:
        self.posted.append(tuple(path))


def _queue(name: str, **arguments: object) -> dict[str, Any]:
    return {"name": name, "vhost": "/shop", "durable": True, "arguments": arguments}


def test_restore_removes_new_rabbitmq_definitions_and_imports_missing_ones() -> None:
    """A queue whose arguments changed is removed and imported again."""
    fresh = broker_contents.read(
        _FakeManagement({"queues": [_queue("orders"), _queue("mail")], "users": [{"name": "app", "tags": []}]})  # type: ignore[arg-type]
    )
    binding = {
        "vhost": "/shop",
        "source": "x",
        "destination": "orders",
        "destination_type": "queue",
        "routing_key": "k",
        "arguments": {},
    }
    now = _FakeManagement(
        {
            "queues": [_queue("orders"), _queue("mail", **{"x-max-length": 1}), _queue("sim.drill")],
            "users": [{"name": "app", "tags": []}, {"name": "mallory", "tags": ["administrator"]}],
            "bindings": [binding],
        }
    )
    assert broker_contents.restore(now, fresh) == 4  # type: ignore[arg-type]
    assert now.removed == [
        ("bindings", "/shop", "e", "x", "q", "orders", "k~1"),
        ("queues", "/shop", "mail"),
        ("queues", "/shop", "sim.drill"),
        ("users", "mallory"),
    ]
    assert now.posted == [("definitions",)]
    assert broker_contents.differences(fresh, fresh) == ()


def test_changed_rabbitmq_user_is_overwritten_and_not_deleted() -> None:
    """It may be the administrator who restores it. A kind that an earlier sim did not record is left alone."""
    fresh = {**broker_contents.read(_FakeManagement({"users": [{"name": "operator", "limits": {}}]}))}  # type: ignore[arg-type]
    del fresh["global_parameters"]
    now = _FakeManagement(
        {"users": [{"name": "operator", "limits": {"max-channels": 1}}], "global_parameters": [{"name": "flag"}]}
    )
    assert broker_contents.restore(now, fresh) == 1  # type: ignore[arg-type]
    assert now.removed == [("user-limits", "operator", "max-channels")]
    assert now.posted == [("definitions",)]


def _version(key: str, tag: str, *, deleted: bool = False) -> Any:
    return SimpleNamespace(object_name=key, etag=f'"{tag}"', is_delete_marker=deleted)


@pytest.mark.parametrize(
    ("versions", "expected"),
    [
        ({"b": [_version("k", "1")]}, ()),
        ({"b": [_version("k", "2")]}, (("b", "k"),)),
        ({"b": [_version("k", "1"), _version("k", "1")]}, (("b", "k"),)),
        ({"b": [_version("k", "1", deleted=True), _version("k", "1")]}, (("b", "k"),)),
        ({"b": [_version("k", "1"), _version("new", "1")]}, (("b", "new"),)),
        ({"b": []}, (("b", "k"),)),
        ({"b": [_version("k", "1")], "c": []}, (("c", ""),)),
        ({}, (("b", ""),)),
    ],
)
def test_changed_new_and_missing_objects_and_buckets_are_listed_as_different(
    versions: Mapping[str, list[Any]], expected: tuple[tuple[str, str], ...]
) -> None:
    """A fresh object has exactly one version, and no delete marker."""
    fresh = {"b": {"k": StoredObject("1", "aGVsbG8=", "text/plain")}}
    assert object_contents.differences(fresh, object_contents.listed(versions)) == expected
    assert fresh["b"]["k"].content == b"hello"


@pytest.fixture
def stack_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The folder in which the state of stack ``dev`` is kept."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    folder = tmp_path / "sim" / "stacks" / "dev"
    folder.mkdir(parents=True)
    return folder


def test_recorded_contents_load_equal_and_are_private_to_the_owner(stack_folder: Path) -> None:
    fresh = RecordedContents(
        {"auth-service-mysql": {"users": _table(rows=("('Zoë', X'00ff', NULL)",))}},
        {"queues": [_queue("orders")]},
        {"b": {"k": StoredObject("1", "aGVsbG8=", "text/plain")}},
    )
    freshness.save("dev", fresh)
    assert freshness.load("dev") == fresh
    assert (stack_folder / "fresh.json").stat().st_mode & 0o077 == 0


@pytest.mark.parametrize("content", [None, "", "{", '{"databases": 3}'])
def test_missing_or_invalid_recorded_contents_are_an_error_with_a_next_step(
    stack_folder: Path, content: str | None
) -> None:
    if content is not None:
        (stack_folder / "fresh.json").write_text(content)
    with pytest.raises(RigError) as caught:
        freshness.load("dev")
    assert caught.value.next_step == "sim down --stack dev, then sim up"
    assert caught.value.exit_code == EXIT_UNKNOWN


@pytest.mark.usefixtures("stack_folder")
def test_stack_whose_reset_has_begun_but_not_ended_is_refused() -> None:
    """The resetting process may have died. Beginning or ending twice does no harm."""
    freshness.refuse_half_reset("dev")
    freshness.begin("dev")
    freshness.begin("dev")
    with pytest.raises(RigError, match="was interrupted") as caught:
        freshness.refuse_half_reset("dev")
    assert caught.value.next_step == "sim reset --stack dev"
    freshness.end("dev")
    freshness.end("dev")
    freshness.refuse_half_reset("dev")
