"""Which of the statements that mysqlbinlog prints are replayed."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime
from itertools import chain

import pytest

from sim.documented.servers.mysql.backup.replaying import statements_before, without_accounts_and_metadata


def _in_chunks(text: bytes, size: int) -> Iterator[bytes]:
    return (text[at : at + size] for at in range(0, len(text), size))


@pytest.mark.parametrize("size", [1, 7, 10_000])
def test_accounts_and_a_clusters_metadata_are_removed_from_replayed_binary_logs(size: int) -> None:
    """Chunks can end anywhere. A value that looks like such a statement is kept."""
    end = b"/*!*/;\n"
    kept = [b"BEGIN\n", b"INSERT INTO t VALUES ('x\nGRANT ALL')\n", b"BINLOG '\nabc=\n'", b"# at 4\nDROP TABLE users\n"]
    removed = [b"CREATE USER 'a'@'%'\n", b"# at 9\n/* note */ alter user 'root'\n", b"GRANT ALL ON *.* TO a\n"]
    rows = (
        b"# at 7\n#261226 18:34:24 server id 2  end_log_pos 90 \tTable_map: `%s`.`t` mapped to number 8\n\nBINLOG 'a='"
    )
    kept.append(rows % b"orders_db")
    removed.append(rows % b"mysql_innodb_cluster_metadata")
    text = b"".join(one + end for one in chain(kept[:2], removed, kept[2:])) + b"# End"
    assert (
        b"".join(without_accounts_and_metadata(_in_chunks(text, size)))
        == b"".join(one + end for one in kept) + b"# End"
    )


@pytest.mark.parametrize("size", [1, 7, 10_000])
def test_replay_ends_at_the_first_late_transaction_and_not_at_a_later_file(size: int) -> None:
    """A statement's own text may look like an event."""

    def event(time: str, kind: str, statement: str) -> bytes:
        header = f"#261226 {time} server id 2  end_log_pos 90 CRC32 0x1a2b3c4d \t{kind}"
        return f"# at 4\n{header}\n{statement}/*!*/;\n".encode()

    lookalike = event("23:00:00", "Query", "").decode().removesuffix("/*!*/;\n")
    early = (
        event("10:05:00", "Start: binlog v 4", "BINLOG 'a='")
        + event(" 9:59:59", "Query\tthread_id=8", f"CREATE TABLE t (id INT) COMMENT '\n{lookalike}'")
        + event(" 9:59:59", "Query\tthread_id=8", "BEGIN\n")
    )
    late = event("10:00:00", "Write_rows: table id 8", "BINLOG 'b='") + event(" 9:59:59", "Xid = 5", "COMMIT")
    chunks = _in_chunks(early + late, size)
    assert b"".join(statements_before(chunks, int(datetime(2026, 12, 26, 10, tzinfo=UTC).timestamp()))) == early
    assert not list(chunks)
