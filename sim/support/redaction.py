"""The one gate through which text leaves sim: it knows the secrets that this process has read, and removes them.

Whatever reads or generates a secret tells :data:`GATE` at once. Every screen, report and page passes
:meth:`Gate.safeguard`, by way of :mod:`.gated_output`. Text that sim quotes passes :meth:`Gate.redact` before it is cut
or put into a format.
"""

from __future__ import annotations

import re
import threading
from collections.abc import Iterable, Iterator
from dataclasses import fields, is_dataclass, replace
from enum import Enum
from typing import Any, TypeVar

from sim.support.secret_syntax import Span, generated_passwords, is_distinctive, password_starts, url_logins
from sim.support.spellings import escaped_spellings, is_binary, spellings
from sim.support.text_search import MIN_LENGTH, TextSearch

MARK = "[redacted]"

_EVERYDAY = (
    "root admin guest user password secret token true false default test local production development staging"
    " value placeholder example redacted debug info warning error application/json"
    " http://localhost https://localhost http://127.0.0.1 https://127.0.0.1"
)
_EVERYDAY_IN_CAPITALS = frozenset(_EVERYDAY.upper().split())
_MIN_LINE_LENGTH = 16
_MAX_NAME_LENGTH = 253
_NAME = re.compile(r"[\w.-]*")
_ONE_WORD = re.compile(r"[\w+/=.-]+")
_WORD_GOES_ON = re.compile(r"[\w-]")

T = TypeVar("T")


class Gate:
    """The known secrets, and the names that must stay readable. All threads may share it.

    A secret that is also an everyday word or a name, such as the password ``mysql``, is removed only where it stands as
    a password: removing every "mysql" would ruin a report and give the password away.
    """

    def __init__(self) -> None:
        self._lock = threading.RLock()
        self.forget()

    def forget(self) -> None:
        with self._lock:
            self._secrets: set[str] = set()
            self._secret_by_spelling: dict[str, str] = {}
            self._search = TextSearch()
            self._short_secrets: set[str] = set()
            self._names: set[str] = set()
            self._public: set[str] = {_EVERYDAY}
            self._public_text = ""
            self._is_everyday_by_secret: dict[str, bool] = {}

    def knows(self, value: str) -> bool:
        return value in self._secrets

    def secrets_in(self, text: str) -> set[str]:
        """Those that the text has in any spelling, except for the shortest."""
        with self._lock:
            found = {self._secret_by_spelling[text[start:end]] for start, end in self._search.occurrences(text)}
            return found & self._secrets

    def learn(self, secrets: Iterable[str]) -> None:
        """From now on these values are removed, also escaped or in base64, and so is each of their long lines."""
        new = set(secrets) - self._secrets - {""}
        with self._lock:
            for secret in new:
                self._secrets.add(secret)
                if len(secret) < MIN_LENGTH:
                    self._short_secrets.add(secret)
                    continue
                self._add_spellings(secret, spellings(secret))
                for line in _long_lines(secret):  # a log or an error may quote one line of a key or a file
                    if line not in self._secret_by_spelling:
                        self._add_spellings(line, escaped_spellings(line))

    def learn_names(self, names: Iterable[str]) -> None:
        """These names, such as those of keys and labels, stay whole even if a secret is a part of one."""
        new = set(names)
        with self._lock:
            self._names |= new

    def learn_public(self, texts: Iterable[str]) -> None:
        """A secret that is a part of one of these texts is an everyday word. Other names derive from an object's."""
        new = set(texts) - self._public
        if new:
            with self._lock:
                self._public |= new
                self._public_text = ""
                self._is_everyday_by_secret.clear()

    def redact(self, text: str) -> str:
        """Removes every secret from a text that sim quotes: a log, an error, a value of a manifest."""
        spans = [*url_logins(text), *generated_passwords(text)]
        with self._lock:
            ambiguous = []
            for start, end in self._search.occurrences(text):
                if self._is_readable(text, start, end):
                    ambiguous.append((start, end))
                else:
                    spans.append((start, end))
            if ambiguous or self._short_secrets:
                spans += self._used_as_passwords(text, ambiguous)
        return _with_marks(text, spans)

    def redact_all(self, value: T) -> T:
        """Returns a frozen value (dataclass, mapping, list, tuple, string) with every string in it redacted."""
        redacted: T = self._redact_all(value)
        return redacted

    def safeguard(self, output: str, *, strictly: bool = False) -> str:
        """Removes the distinctive secrets from finished output, such as a screen, JSON or a page.

        A Secret may hold ``error``, ``8080`` or a line of XML. Those are also sim's own words, numbers and markup, so
        they go only ``strictly``.
        """
        spans = list(url_logins(output))
        with self._lock:
            for start, end in self._search.occurrences(output):
                is_certain = strictly or self._is_distinctive(output[start:end])
                if is_certain and not self._is_readable(output, start, end):
                    spans.append((start, end))
        return _with_marks(output, spans)

    def _add_spellings(self, secret: str, forms: Iterable[str]) -> None:
        for spelling in forms:
            self._secret_by_spelling[spelling] = secret
            self._search.add(spelling)

    def _is_distinctive(self, spelling: str) -> bool:
        secret = self._secret_by_spelling[spelling]
        is_only_a_line = secret not in self._secrets
        return is_distinctive(spelling) and (not is_only_a_line or bool(_ONE_WORD.fullmatch(secret)))

    def _is_readable(self, text: str, start: int, end: int) -> bool:
        """Whether that place has an everyday word, or a part of a name."""
        if self._is_everyday(self._secret_by_spelling[text[start:end]]):
            return True
        return not self._names.isdisjoint(_names_around(text, start, end))

    def _is_everyday(self, secret: str) -> bool:
        if secret not in self._is_everyday_by_secret:
            self._public_text = self._public_text or "\n".join(self._public)
            self._is_everyday_by_secret[secret] = secret in _EVERYDAY_IN_CAPITALS or secret in self._public_text
        return self._is_everyday_by_secret[secret]

    def _used_as_passwords(self, text: str, ambiguous: Iterable[Span]) -> Iterator[Span]:
        """Yields those of the places, and of the short secrets, that stand where a password does."""
        starts = password_starts(text)
        candidates = [(start, end) for start, end in ambiguous if start in starts]
        for start in starts:
            ends = range(start + 1, start + MIN_LENGTH)
            candidates += [(start, end) for end in ends if text[start:end] in self._short_secrets]
        for start, end in candidates:
            if not _WORD_GOES_ON.match(text, end):
                yield start, end

    def _redact_all(self, value: Any) -> Any:
        if isinstance(value, str):
            return value if isinstance(value, Enum) else self.redact(value)
        if is_dataclass(value) and not isinstance(value, type):
            redacted = {field.name: self._redact_all(getattr(value, field.name)) for field in fields(value)}
            return replace(value, **redacted)
        if isinstance(value, dict):
            return {self._redact_all(key): self._redact_all(item) for key, item in value.items()}
        if type(value) in {tuple, list}:
            return type(value)(map(self._redact_all, value))
        return value


GATE = Gate()
"""The gate of this process."""


def without_values(text: str, values: Iterable[str]) -> str:
    """Removes values that are confidential in this one text, such as those of the request that it answers."""
    search = TextSearch()
    for value in values:
        if len(value) >= MIN_LENGTH:
            for spelling in spellings(value):
                search.add(spelling)
    return _with_marks(text, search.occurrences(text))


def without_generated_passwords(log: str) -> str:
    """Call it before the log is cut, which may part a password from the words that announce it."""
    return _with_marks(log, generated_passwords(log))


def _long_lines(secret: str) -> Iterator[str]:
    if "\n" in secret and not is_binary(secret):
        for line in map(str.strip, secret.splitlines()):
            if len(line) >= _MIN_LINE_LENGTH:
                yield line


def _names_around(text: str, start: int, end: int) -> tuple[str, str]:
    """The name that this place is a part of: with the dots that a key may have, and up to those of a field's path."""
    before = _leading_name(text[max(0, start - _MAX_NAME_LENGTH) : start][::-1])[::-1]
    after = _leading_name(text[end : end + _MAX_NAME_LENGTH]).rstrip(".")
    middle = text[start:end]
    return before + middle + after, before.rpartition(".")[2] + middle + after.partition(".")[0]


def _leading_name(text: str) -> str:
    name = _NAME.match(text)
    return name[0] if name else ""


def _with_marks(text: str, spans: Iterable[Span]) -> str:
    """Puts one mark in the place of each span, or of several that overlap."""
    pieces = []
    position = 0
    for start, end in sorted(spans):
        if start >= position:
            pieces += [text[position:start], MARK]
        position = max(position, end)
    return "".join(pieces) + text[position:]
