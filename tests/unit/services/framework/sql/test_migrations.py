"""Reading SQL migration files: their statements, order and checksums."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

import pytest

from sim.services.catalogue import SERVICE_MODULES
from sim.services.framework.sql.migrations import MigrationRefused, read_migrations, statements_of


@pytest.mark.parametrize(
    ("text", "statements"),
    [
        ("", []),
        ("; ;\n", []),
        ("A; B", ["A", "B"]),
        ("A 'x;y'; B", ["A 'x;y'", "B"]),
        ('A "x;\\";y"; B', ['A "x;\\";y"', "B"]),
        ("A 'it''s;'; B", ["A 'it''s;'", "B"]),
        ("A `a;b`; B", ["A `a;b`", "B"]),
        ("-- no; not this\nA; # nor; this\nB", ["A", "B"]),
        ("A /* ; */ B;", ["A   B"]),
        ("SELECT 1--1;", ["SELECT 1--1"]),
        ("A -- it's\n; B", ["A", "B"]),
    ],
)
def test_statements_end_at_semicolons_outside_quotes_and_comments(text: str, statements: list[str]) -> None:
    """In MySQL, two dashes begin a comment only if a space follows."""
    assert list(statements_of(text)) == statements


def _package(folder: Path, monkeypatch: pytest.MonkeyPatch, **files: str) -> str:
    name = f"migrations_{folder.name.replace('-', '_')}"
    (folder / name).mkdir()
    (folder / name / "__init__.py").touch()
    for file, text in files.items():
        (folder / name / file).write_text(text, encoding="utf-8")
    monkeypatch.syspath_prepend(str(folder))
    return name


def test_sql_files_are_read_in_the_order_of_their_numbers(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    files = {"0010_b.sql": "B;", "0002_a.sql": "A; A;", "notes.txt": "x"}
    migrations = read_migrations(_package(tmp_path, monkeypatch, **files))
    assert [(migration.name, migration.statements) for migration in migrations] == [
        ("0002_a.sql", ("A", "A")),
        ("0010_b.sql", ("B",)),
    ]
    assert len({migration.checksum for migration in migrations}) == 2


def test_sql_file_without_a_number_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(MigrationRefused, match=r"later\.sql"):
        read_migrations(_package(tmp_path, monkeypatch, **{"later.sql": "A;"}))


@pytest.mark.parametrize("key", sorted(SERVICE_MODULES))
def test_migrations_of_every_service_can_be_read(key: str) -> None:
    """A service that handles events needs a database, and so has migrations."""
    service = import_module(f"{SERVICE_MODULES[key]}.service").SERVICE
    assert service.migrations or not service.events
    if service.migrations:
        migrations = read_migrations(service.migrations)
        assert migrations
        assert all(migration.statements for migration in migrations)
