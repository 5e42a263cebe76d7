"""Generates a MySQL database from a seed: every column type with awkward values, keys, and stored programs."""

# ruff: noqa: S311, S608 - seeded, and all text is generated here

from __future__ import annotations

import json
import struct
from collections.abc import Callable, Iterator
from random import Random

from sim.servers.mysql.dump_session import backticked

Value = Callable[[Random], str]
_NAMES = ("plain", "with space", "tick`s", "é名", "se;mi", "o'q", "do.t", "select", "per%s", "back\\slash")
_TEXTS = ("", "NULL", " ", "it's", "\\", "\\'", "a\tb\nc\r\n", "\0", "\x1a", "%s", "é", "');\n-- x", "DELIMITER ;")


def _float(layout: str) -> Value:
    """Any finite bit pattern, or one of the extremes."""
    size, largest = struct.calcsize(layout), "3.4028234663852886e38" if layout == "f" else "1.7976931348623157e308"

    def value(rng: Random) -> str:
        (number,) = struct.unpack(layout, rng.randbytes(size))
        drawn = repr(number) if abs(number) < float("inf") else "0"
        return "'" + rng.choice((drawn, drawn, repr(rng.uniform(-180, 180)), largest, "-0.0", "1234567")) + "'"

    return value


def _integer(low: int, high: int) -> Value:
    return lambda rng: str(rng.choice((low, high, 0, rng.randint(low, high))))


def _text(*more: str) -> Value:
    return lambda rng: f"_utf8mb4 X'{''.join(rng.choices((*_TEXTS, *more), k=rng.randint(1, 2))).encode().hex()}'"


def _bytes(most: int) -> Value:
    return lambda rng: f"X'{rng.randbytes(rng.randint(0, most)).hex()}'"


def _one_of(*values: str) -> Value:
    return lambda rng: rng.choice(values)


def _json(rng: Random) -> str:
    value = rng.choice((None, "NULL", [rng.getrandbits(63), 0.5, True], {rng.choice(_TEXTS): {"😀": _TEXTS}}))
    return f"CONVERT(X'{json.dumps(value).encode().hex()}' USING utf8mb4)"


_SET = ",".join(f"'m{number}'" for number in range(64))
TYPES: dict[str, Value] = {
    "TINYINT": _integer(-128, 127),
    "SMALLINT(5) ZEROFILL": _integer(0, 65535),
    "MEDIUMINT": _integer(-(2**23), 2**23 - 1),
    "INT": _integer(-(2**31), 2**31 - 1),
    "BIGINT": _integer(-(2**63), 2**63 - 1),
    "BIGINT UNSIGNED": _integer(0, 2**64 - 1),
    "DECIMAL(65,30)": lambda rng: f"{rng.randint(-(10**34), 10**34)}.{rng.getrandbits(96)}",
    "FLOAT": _float("f"),
    "DOUBLE": _float("d"),
    "FLOAT(9,4)": lambda rng: repr(rng.uniform(-9999, 9999)),
    "DOUBLE(20,10)": lambda rng: repr(rng.uniform(-1e9, 1e9)),
    "BIT(1)": _integer(0, 1),
    "BIT(64)": _integer(0, 2**64 - 1),
    "DATE": _one_of("'0000-00-00'", "'2024-02-31'", "'9999-12-31'", "'2026-00-10'"),
    "TIME(6)": _one_of("'-838:59:59'", "'-00:00:00.000001'", "'12:34:56.789012'"),
    "DATETIME(6)": _one_of("'0000-00-00 00:00:00'", "'9999-12-31 23:59:59.999999'", "'2026-03-29 02:30:00'"),
    "TIMESTAMP(3) NULL": _one_of("0", "'1970-01-01 00:00:01'", "'2038-01-19 03:14:07.499'"),
    "YEAR": _one_of("0", "1901", "2000", "2155"),
    "CHAR(40)": _text("😀"),
    "VARCHAR(60)": _text("😀"),
    "VARCHAR(60) CHARACTER SET latin1": _bytes(60),
    "VARCHAR(60) CHARACTER SET sjis": _text("表", "ソ"),
    "CHAR(40) CHARACTER SET utf16": _text("😀", "尧"),
    "TEXT": _text("😀" * 500),
    "LONGTEXT CHARACTER SET gbk": _text("縗"),
    "BINARY(8)": _bytes(8),
    "VARBINARY(200)": _bytes(200),
    "MEDIUMBLOB": _bytes(3000),
    "ENUM('2','1','','it''s')": _one_of("0", "1", "2", "3", "4"),
    f"SET({_SET})": _integer(0, 2**64 - 1),
    "JSON": _json,
    "GEOMETRY": _one_of("POINT(1e-300, 0.1)", "ST_GeomFromText('LINESTRING(48.858372 2.29, 0.1 0.2)', 4326)"),
}
_INDEXED = ("INT", "FLOAT", "DATE", "VARCHAR(60)", "BINARY(8)")
LAX = "SET NAMES utf8mb4, sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES'"


class RandomDatabase:
    """Its tables together have every type of :data:`TYPES`."""

    def __init__(self, seed: int) -> None:
        self._rng = rng = Random(seed)
        # mysqldump 8.0.33 cannot read a database with a quote or a backslash in its name.
        plain = [name for name in _NAMES if set(name).isdisjoint("'`\\")]
        self.name = backticked(f"{rng.choice(plain)} {seed}")
        types = rng.sample(list(TYPES), len(TYPES))
        names = rng.sample(_NAMES, 4)
        self._tables = {
            backticked(name): {backticked(f"{rng.choice(_NAMES)}{n}"): kind for n, kind in enumerate(types[at::4])}
            for at, name in enumerate(names)
        }
        self._ids = dict.fromkeys(self._tables, 0)

    def creation(self) -> str:
        rng, tables = self._rng, list(self._tables)
        statements = [
            LAX,
            "SET SESSION foreign_key_checks = ON /*!80400 , restrict_fk_on_non_standard_key = OFF */",
            f"CREATE DATABASE {self.name} COLLATE {rng.choice(('utf8mb4_bin', 'utf8mb4_0900_ai_ci'))}",
            f"USE {self.name}",
            *(self._table(table, tables[:at]) for at, table in enumerate(tables)),
            *self._rows(30),
            f"CREATE VIEW b_inner AS SELECT id FROM {tables[0]}",
            "CREATE SQL SECURITY INVOKER VIEW a_outer AS SELECT id + 1 AS next FROM b_inner",
            "CREATE TABLE audit (id INT PRIMARY KEY AUTO_INCREMENT, what CHAR(1))",
            *(
                f"CREATE TRIGGER {name} AFTER INSERT ON {tables[0]} FOR EACH ROW INSERT audit (what) VALUES ('{name}')"
                for name in rng.sample("xyz", 3)
            ),
            "CREATE FUNCTION twice (n INT) RETURNS INT DETERMINISTIC RETURN 2 * n",
            "CREATE EVENT yearly ON SCHEDULE EVERY 1 YEAR STARTS '2037-01-01' DO DELETE FROM audit",
        ]
        body = "-- a comment\nSELECT ';';\nCREATE TABLE `t` (\n  a INT,\n  KEY `k` (a)\n);"
        return ";\n".join(statements) + f";\nDELIMITER //\nCREATE PROCEDURE p () BEGIN\n{body} END//\nDELIMITER ;\nDO 0"

    def changes(self) -> str:
        """An update of a table without a key is replayed only if the dump has restored every value exactly."""
        updates = [f"UPDATE {table} SET sku = NULL WHERE id % 3 = {self._rng.randrange(3)}" for table in self._tables]
        altered = f"ALTER TABLE {self.name}.audit ADD c{self._rng.getrandbits(32)} INT"
        return ";\n".join([LAX, f"USE {self.name}", *updates, *self._rows(5), altered])

    def _table(self, table: str, earlier: list[str]) -> str:
        rng, columns = self._rng, self._tables[table]
        parts = [
            "id INT NOT NULL",
            "sku INT",
            "ref INT",
            *(f"{name} {kind}{rng.choice(('', '', ' INVISIBLE'))}" for name, kind in columns.items()),
            f"made INT AS (id + 1) {rng.choice(('VIRTUAL', 'STORED'))}",
            "KEY by_sku (sku)",
            *(f"KEY ({name})" for name, kind in columns.items() if kind in _INDEXED),
            *(f"FULLTEXT ({name})" for name, kind in columns.items() if kind == "TEXT"),
            *rng.choice(([], ["PRIMARY KEY (id)"], ["UNIQUE (id)", "CHECK (id >= 0)"], ["KEY ((id * 2) DESC)"])),
            *([f"FOREIGN KEY (ref) REFERENCES {rng.choice(earlier)} (sku)"] if earlier else []),
        ]
        if "PRIMARY KEY (id)" in parts and not any("CHECK" in part for part in parts):
            parts[0] += " AUTO_INCREMENT"
            parts.remove(next(part for part in parts if part.startswith("made ")))
        return f"CREATE TABLE {table} ({', '.join(parts)})"

    def _rows(self, count: int) -> Iterator[str]:
        rng = self._rng
        for table, columns in self._tables.items():
            first = self._ids[table]
            self._ids[table] += count
            rows = (
                ", ".join(
                    (str(n), str(n), *("NULL" if rng.random() < 0.15 else TYPES[k](rng) for k in columns.values()))
                )
                for n in range(first, first + count)
            )
            yield f"INSERT INTO {table} (id, sku, {', '.join(columns)}) VALUES ({'), ('.join(rows)})"
