"""Finds any of many strings in a text, in a time that is linear in both."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Any

MIN_LENGTH = 4
_PREFIX_LENGTH = 6


class TextSearch:
    """A set of strings of at least ``MIN_LENGTH`` characters, which may grow between two searches.

    An Aho-Corasick automaton finds their prefixes, and a hash lookup confirms the rest. An automaton of the whole
    strings would take half a second and 50 MB for each MiB of them.
    """

    def __init__(self) -> None:
        self._strings: set[str] = set()
        self._lengths_by_prefix: dict[str, set[int]] = defaultdict(set)
        self._automaton: Any = None

    def add(self, string: str) -> None:
        prefix = string[:_PREFIX_LENGTH]
        if prefix not in self._lengths_by_prefix:
            self._automaton = None
        self._lengths_by_prefix[prefix].add(len(string))
        self._strings.add(string)

    def occurrences(self, text: str) -> Iterator[tuple[int, int]]:
        """Yields the start and the end of each, also of those that overlap."""
        if not self._strings:
            return
        if self._automaton is None:
            self._automaton = self._build_automaton()
        for last, prefix in self._automaton.iter(text):
            start = last + 1 - len(prefix)
            for length in self._lengths_by_prefix[prefix]:
                end = start + length
                if end <= len(text) and text[start:end] in self._strings:
                    yield start, end

    def _build_automaton(self) -> Any:
        import ahocorasick  # noqa: PLC0415 - most commands know no secret

        automaton = ahocorasick.Automaton()
        for prefix in self._lengths_by_prefix:
            automaton.add_word(prefix, prefix)
        automaton.make_automaton()
        return automaton
