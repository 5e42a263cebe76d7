"""Inconsistencies between parts of a topology, located by path; the loader converts paths to positions in the file."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from sim.support.problems import Path, shown, spell_path, suggest


@dataclass(frozen=True, slots=True)
class TopologyFinding:
    """``at_key``: the error is in the entry's name, not in its value."""

    path: Path
    message: str
    at_key: bool = False


def unknown(path: Path, noun: str, name: str, known: Iterable[str]) -> TopologyFinding:
    """A reference to a name that does not exist."""
    article = "an" if noun[0] in "aeiou" else "a"
    return TopologyFinding(path, f"expected the name of {article} {noun}, found {shown(name)}{suggest(name, known)}")


def duplicates(noun: str, claims: Iterable[tuple[str | int, Path]]) -> Iterator[TopologyFinding]:
    """One finding for each value that an earlier path already uses."""
    first: dict[str | int, Path] = {}
    for value, path in claims:
        if value in first:
            found = shown(str(value), quoted=isinstance(value, str))
            yield TopologyFinding(path, f"{noun} {found} is already taken by {spell_path(first[value])}")
        first.setdefault(value, path)
