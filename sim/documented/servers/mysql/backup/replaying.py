"""Chooses what is replayed of the statements that ``mysqlbinlog`` prints. Pure."""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from itertools import takewhile

from sim.documented.servers.mysql.plan import METADATA_SCHEMA

_END = b"/*!*/;\n"
"""The delimiter that mysqlbinlog puts after each statement."""
_ACCOUNT = re.compile(
    rb"(?:#[^\n]*\n|\s|/\*.*?\*/)*"
    rb"(?:(?:CREATE|ALTER|DROP|RENAME)\s+(?:USER|ROLE)|GRANT|REVOKE|SET\s+(?:PASSWORD|DEFAULT\s+ROLE)"
    rb"|FLUSH\s+(?:LOCAL\s+|NO_WRITE_TO_BINLOG\s+)?PRIVILEGES)\b",
    re.IGNORECASE | re.DOTALL,
)
# mysqlbinlog names the table of changed rows in a comment above them.
_METADATA_ROWS = re.compile(rf"(?:#[^\n]*\n|\s)*?#[^\n`]*\sTable_map: `{METADATA_SCHEMA}`\.".encode())
_COMMENTS = re.compile(rb"(?:#[^\n]*\n|\s)*")
_EVENT = re.compile(rb"^#(\d{6} [ \d]\d:\d\d:\d\d) server id [^\t\n]*\t([\w-]+)", re.MULTILINE)
_EVENTS_OF_THE_FILE = frozenset({b"Start", b"Previous-GTIDs", b"Rotate", b"Stop"})


def without_accounts_and_metadata(statements: Iterable[bytes]) -> Iterator[bytes]:
    """A server keeps its own users and passwords, a cluster its members. ``statements`` come in chunks of any size."""
    for some in _split(statements):
        yield b"".join(one for one in some if not (_ACCOUNT.match(one) or _METADATA_ROWS.match(one)))


def statements_before(statements: Iterable[bytes], before_s: int) -> Iterator[bytes]:
    """Up to the first event of a transaction at or after that Unix time. ``statements`` were printed in UTC.

    ``--stop-datetime`` also stops at the beginning of a later file. But a member of a group that was down writes the
    transactions that it missed into a new file, with their earlier times.
    """
    at = datetime.fromtimestamp(before_s, UTC)
    stamp = f"{at:%y%m%d} {at.hour:2}:{at:%M:%S}".encode()
    batches = _split(statements)
    for some in batches:
        early = list(takewhile(lambda one: not _is_late(one, stamp), some))
        yield b"".join(early)
        if len(early) < len(some):
            deque(batches, maxlen=0)  # mysqlbinlog ends only when all that it prints is read
            return


def _is_late(statement: bytes, stamp: bytes) -> bool:
    """Only the comments above a statement count: its text is the user's."""
    comments = _COMMENTS.match(statement)
    events = _EVENT.findall(comments[0]) if comments else ()
    return any(time >= stamp and kind not in _EVENTS_OF_THE_FILE for time, kind in events)


def _split(chunks: Iterable[bytes]) -> Iterator[list[bytes]]:
    """The whole statements that each chunk completes, with their delimiters; then what is left."""
    buffer = bytearray()
    for chunk in chunks:
        searched = max(0, len(buffer) - len(_END))
        buffer += chunk
        end = buffer.rfind(_END, searched)
        if end >= 0:
            yield [one + _END for one in bytes(buffer[:end]).split(_END)]
            del buffer[: end + len(_END)]
    yield [bytes(buffer)]
