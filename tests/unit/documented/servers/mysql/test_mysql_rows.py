"""The rows that sim writes into a dump, and the session that reads them: nothing counts without its end."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

import pytest

from sim.documented.servers.mysql.backup.rows import Column, inserts, with_rows
from sim.documented.servers.mysql.backup.schemas import Schemas, dump_definitions
from sim.errors import Refused, RigError
from sim.servers.mysql.dump_session import DumpSession

_MARK = b"/*!40000 ALTER TABLE `t``1` DISABLE KEYS */;\n"


def test_null_and_the_text_null_stay_apart_and_quotes_are_escaped() -> None:
    columns = [Column("id", "int"), Column("x", "float"), Column("100%", "varchar")]
    lines = [b"n000\t1\t-0\tNULL", b"n011\t2\tNULL\tNULL", b"n000\t3\t1e-45\tit's\\\\\\t%s"]
    assert b"".join(inserts("t", columns, [lines[:1], [], lines[1:]])) == (
        b"INSERT INTO `t` (`id`,`x`,`100%`) VALUES "
        b"(1,'-0',_binary'NULL'),(2,NULL,NULL),(3,'1e-45',_binary'it\\'s\\\\\\t%s');\n"
    )


def test_rows_go_to_their_table_and_never_into_a_routine() -> None:
    definitions = b"USE `a`;\nDELIMITER ;;\n" + _MARK + b"DELIMITER ;\nUSE `b`;\n" + _MARK + b"end\n"
    dump = b"".join(with_rows(definitions, [("b", "t`1")], lambda name: [f"rows of {name[0]}\n".encode()]))
    assert dump.endswith(b"rows of b\nend\n")
    with pytest.raises(RigError, match="omitted the table a"):
        list(with_rows(definitions, [("a", "t`1")], lambda _: []))


def test_definitions_without_their_last_line_are_refused() -> None:
    with pytest.raises(RigError, match="before its last line"):
        dump_definitions(lambda *_: iter([b"CREATE TABLE"]), Schemas(("a",), (), ()))


@pytest.mark.parametrize(
    ("error", "expected"),
    [(None, RigError), (RigError("mysql failed.", evidence="ERROR 1146 (42S02) at line 1: gone"), Refused)],
)
def test_answer_that_ends_early_is_an_error(error: RigError | None, expected: type[Exception]) -> None:
    def client(_argv: Sequence[str], _stdin: Iterable[bytes]) -> Iterator[bytes]:
        yield b"1\n2\n"
        if error:
            raise error

    with pytest.raises(expected):
        DumpSession("orders", client).rows("SELECT id FROM t")
