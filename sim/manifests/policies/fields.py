"""A value in a manifest together with its position, so that every error message can name the line."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass

from sim.manifests.read.scalars import unquoted
from sim.support.marked_yaml import MarkedDocument, Plain
from sim.support.problems import Path, Problem, shown, suggest


@dataclass(frozen=True, slots=True)
class Field:
    """``data`` is None for a missing value and for null, as in the API. Errors are added to ``document.problems``."""

    document: MarkedDocument
    path: Path
    data: Plain

    @property
    def given(self) -> bool:
        return self.data is not None

    @property
    def written(self) -> str:
        if not self.given:
            return "nothing"
        written = self.document.position(self.path).written
        return written if isinstance(self.data, str) else written.strip("'")

    def refuse(self, message: str, *, at_key: bool = False) -> None:
        position = self.document.position(self.path)
        self.document.problems.append(Problem(position.key if at_key else position.value, self.path, message))

    def child(self, key: str) -> Field:
        """The value of ``key``; empty if there is none, even if this is no mapping: only ``mapping`` reports that."""
        data = self.data.get(key) if isinstance(self.data, dict) else None
        return self._inner(key, data)

    def _inner(self, part: str | int, data: Plain) -> Field:
        path = (*self.path, part)
        position = self.document.positions.get(path)
        if isinstance(data, str) and position is not None and not position.quoted:
            data = unquoted(data)
        return Field(self.document, path, data)

    def unless_empty(self) -> Field:
        """The same, for a field in which the API treats an empty string as a missing value."""
        return Field(self.document, self.path, None) if self.data == "" else self

    def mapping(self, known: Collection[str] | None = None) -> dict[str, Field]:
        """The members of a mapping. Anything else is an error, and so is a key that is not in ``known``."""
        if self.data is None:
            return {}
        if not isinstance(self.data, dict):
            self.refuse(f"expected a mapping, found {self.written}")
            return {}
        members = {key: self.child(key) for key in self.data}
        for key in members if known is not None else ():
            if key not in (known or ()):
                members[key].refuse(f"unknown field{suggest(key, known or ())}", at_key=True)
        return members

    def items(self) -> Iterator[Field]:
        """The entries of a list; null has none. Anything else is an error."""
        if self.data is None:
            return
        if not isinstance(self.data, list):
            self.refuse(f"expected a list, found {self.written}")
            return
        for index, data in enumerate(self.data):
            yield self._inner(index, data)

    def text(self, fault: Callable[[str], str | None] | None = None) -> str | None:
        """The text; None without an error if missing, with an error for another type or if ``fault`` finds one."""
        if self.data is None:
            return None
        if not isinstance(self.data, str):
            self.refuse(f"expected text, found {self.written}: put it in quotes")
            return None
        found = fault(self.data) if fault is not None else None
        if found is not None:
            self.refuse(f"{shown(self.data)}: {found}")
            return None
        return self.data

    def integer(self, fault: Callable[[int], str | None] | None = None) -> int | None:
        """Like ``text``, for a whole number."""
        if self.data is None:
            return None
        if isinstance(self.data, bool) or not isinstance(self.data, int):
            self.refuse(f"expected a whole number, found {self.written}")
            return None
        found = fault(self.data) if fault is not None else None
        if found is not None:
            self.refuse(f"{self.data}: {found}")
            return None
        return self.data

    def choice(self, options: Collection[str]) -> str | None:
        """Like ``text``, for one of ``options``."""
        value = self.text()
        if value is not None and value not in options:
            self.refuse(f"{shown(value)}: expected one of {', '.join(options)}")
            return None
        return value
