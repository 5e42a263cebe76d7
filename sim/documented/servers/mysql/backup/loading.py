"""Rewrites a dump so that it loads faster: secondary indexes are built after a table's rows are loaded. Pure.

InnoDB then sorts each index and writes it in order, instead of inserting row by row.
"""

from __future__ import annotations

import re
from collections.abc import Container, Iterable, Iterator, Sequence

from sim.errors import RigError

_LONG_LINE_BYTES = 65_536
_CREATE = re.compile(rb"CREATE TABLE (`(?:[^`]|``)+`) \(")
_ROWS_ARE_IN = re.compile(rb"/\*!40000 ALTER TABLE (`(?:[^`]|``)+`) ENABLE KEYS \*/;")
_COUNTER = re.compile(rb"^  (`(?:[^`]|``)+`) .* AUTO_INCREMENT", re.MULTILINE)
_INDEX = b"  KEY `"
_FOREIGN_KEY = b"  CONSTRAINT `"
_SPATIAL = b"  SPATIAL KEY `"
_PARENT = re.compile(rb" REFERENCES (?:`(?:[^`]|``)+`\.)?(`(?:[^`]|``)+`) \(")


def indexes_last(dump: Iterable[bytes]) -> Iterator[bytes]:
    """``dump`` as mysqldump writes it, in chunks of any size. Raises RigError at the end if it has another format."""
    definition: list[bytes] = []
    waiting: dict[bytes, bytes] = {}
    parents: set[bytes] = set()
    in_routine = False
    for begins, line in _lines(dump):
        if definition:
            definition.append(line)
            if line.startswith(b")"):
                parents.update(_PARENT.findall(b"".join(definition)))
                table, indexes = _without_indexes(definition, parents)
                yield table
                waiting |= indexes
                definition = []
            continue
        if begins and line.startswith(b"DELIMITER "):
            in_routine = line != b"DELIMITER ;\n"
        if begins and not in_routine:
            if _CREATE.match(line):
                definition = [line]
                continue
            if (found := _ROWS_ARE_IN.match(line)) and found[1] in waiting:
                yield b"ALTER TABLE " + found[1] + b" " + waiting.pop(found[1]) + b";\n"
        yield line
    if waiting:
        raise RigError("The dump has no marker for the end of its rows.", evidence=b", ".join(waiting).decode())


def _without_indexes(definition: Sequence[bytes], parents: Container[bytes]) -> tuple[bytes, dict[bytes, bytes]]:
    """The table's definition, and by its name the indexes to add later. ``parents``: of foreign keys so far."""
    first, *body, last = definition
    name, text = _CREATE.match(first), b"".join(body)
    indexes = [line for line in body if line.startswith(_INDEX)]
    counter = _COUNTER.search(text)
    # A foreign key needs its index at once, in both tables; so does an AUTO_INCREMENT column that is not the primary
    # key. Beside a spatial index, the order of the indexes would change.
    needed = _FOREIGN_KEY in text or (counter is not None and b"PRIMARY KEY (" + counter[1] not in text)
    if name is None or not indexes or needed or name[1] in parents or _SPATIAL in text:
        return b"".join(definition), {}
    kept = b"".join(line for line in body if line not in indexes).rstrip(b",\n")
    return first + kept + b"\n" + last, {name[1]: b", ".join(b"ADD " + line.strip(b" ,\n") for line in indexes)}


def _lines(chunks: Iterable[bytes]) -> Iterator[tuple[bool, bytes]]:
    """(text, whether it starts a line). Long lines, which hold rows, come in several pieces."""
    rest, begins = b"", True
    for chunk in chunks:
        *line_ends, unfinished = chunk.split(b"\n")
        for line_end in line_ends:
            yield begins, rest + line_end + b"\n"
            rest, begins = b"", True
        rest += unfinished
        if len(rest) > _LONG_LINE_BYTES:
            yield begins, rest
            rest, begins = b"", False
    if rest:
        yield begins, rest
