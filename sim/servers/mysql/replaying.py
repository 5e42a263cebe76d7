"""Filters what ``mysqlbinlog`` prints: a server keeps its own users and passwords, a cluster its own members. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

from sim.servers.mysql.plan import METADATA_SCHEMA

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


def without_servers_own(statements: Iterable[bytes]) -> Iterator[bytes]:
    """``statements`` come in chunks of any size, as a program printed them."""
    buffer = bytearray()
    for chunk in statements:
        searched = max(0, len(buffer) - len(_END))
        buffer += chunk
        end = buffer.rfind(_END, searched)
        if end >= 0:
            complete = bytes(buffer[:end]).split(_END)
            del buffer[: end + len(_END)]
            yield b"".join(one + _END for one in complete if not (_ACCOUNT.match(one) or _METADATA_ROWS.match(one)))
    yield bytes(buffer)
