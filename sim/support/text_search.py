"""Finds any of many strings in a text, in a time that is linear in both."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

MIN_LENGTH = 4
_PREFIX_LENGTH = 6
_LONG = 256
_SUFFIX_LENGTH = 32


class TextSearch:
    """A set of strings of at least ``MIN_LENGTH`` characters, which may grow between two searches.

    An Aho-Corasick automaton finds their prefixes, and a hash lookup confirms the rest. An automaton of the whole
    strings would take half a second and 50 MB for each MiB of them.
    """

    def __init__(self) -> None:
        self._strings: set[str] = set()
        self._lengths_by_prefix: dict[str, tuple[int, ...]] = {}
        self._suffixes_of_long: set[str] = set()
        self._automaton: Any = None

    def add(self, string: str) -> None:
        prefix, length = string[:_PREFIX_LENGTH], len(string)
        lengths = self._lengths_by_prefix.get(prefix, ())
        if not lengths:
            self._automaton = None
        if length not in lengths:
            self._lengths_by_prefix[prefix] = (*lengths, length)
        self._strings.add(string)
        if length >= _LONG:
            self._suffixes_of_long.add(string[-_SUFFIX_LENGTH:])

    def occurrences(self, text: str) -> Iterator[tuple[int, int]]:
        """Yields the start and the end of each, also of those that overlap."""
        if not self._strings:
            return
        if self._automaton is None:
            self._automaton = self._build_automaton()
        for last, prefix in self._automaton.iter(text):
            start = last + 1 - len(prefix)
            for length in self._lengths_by_prefix[prefix]:
                if self._has(text, start, start + length):
                    yield start, start + length

    def _has(self, text: str, start: int, end: int) -> bool:
        """A long one's end is checked first: it may begin with a common word, and hashing it costs its size."""
        if end - start >= _LONG and text[end - _SUFFIX_LENGTH : end] not in self._suffixes_of_long:
            return False
        return end <= len(text) and text[start:end] in self._strings

    def _build_automaton(self) -> Any:
        import ahocorasick  # noqa: PLC0415 - most commands know no secret

        automaton = ahocorasick.Automaton()
        for prefix in self._lengths_by_prefix:
            automaton.add_word(prefix, prefix)
        automaton.make_automaton()
        return automaton
