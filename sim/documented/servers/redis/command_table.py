"""Reads Redis' command table (``COMMAND``) for commands without key arguments, which key patterns cannot restrict."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

_NAME, _ARITY, _FLAGS, _KEYS, _SUBCOMMANDS = 0, 1, 2, 8, 9
_ARGUMENT = "sim-probe"


def keyless(table: Sequence[Sequence[Any]]) -> Mapping[str, tuple[str, ...]]:
    """Command (``client|list``) → valid arguments for it; empty for a table without key data, as before Redis 7."""
    found = (row for row in _rows(table) if not _names_keys(row) and "module" not in row[_FLAGS])
    return {str(row[_NAME]): _words(row) for row in found}


def _rows(table: Sequence[Sequence[Any]]) -> Iterator[Sequence[Any]]:
    """All commands; a command with subcommands is replaced by them."""
    for row in table:
        if len(row) <= _SUBCOMMANDS:
            continue
        if row[_SUBCOMMANDS]:
            yield from _rows(row[_SUBCOMMANDS])
        else:
            yield row


def _names_keys(row: Sequence[Any]) -> bool:
    """Shard channels are listed as keys with the flag ``not_key``: they do not count."""
    specifications = (dict(zip(keys[::2], keys[1::2], strict=True)) for keys in row[_KEYS])
    return any("not_key" not in keys["flags"] for keys in specifications)


def _words(row: Sequence[Any]) -> tuple[str, ...]:
    """Arity includes the command's name and subcommand; a negative arity is a minimum."""
    name = str(row[_NAME]).split("|")
    return (*name, *[_ARGUMENT] * (abs(int(row[_ARITY])) - len(name)))
