"""Converts the documented Redis command line (``redis-server --maxmemory 20mb``) to lines of a configuration file.

Redis treats its arguments as additional lines of that file, so the effect is the same, and a password among the
arguments does not appear in process lists.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

PROGRAM = "redis-server"
PASSWORD = "requirepass"  # noqa: S105 - the directive's name
_PLAIN = re.compile(r"""[^\s"'\\]+""")
_VARIABLE = re.compile(r"\$\(([A-Za-z_][A-Za-z0-9_]*)\)")


@dataclass(frozen=True, slots=True)
class Arguments:
    """``directives`` are (name, values) in the given order; ``ignored`` are other words, such as a script's name."""

    directives: tuple[tuple[str, tuple[str, ...]], ...]
    ignored: tuple[str, ...]

    @classmethod
    def of(cls, args: Sequence[str]) -> Arguments:
        """Split arguments as Redis does: ``--name`` begins a directive, the words after it are its values."""
        found: list[tuple[str, list[str]]] = []
        ignored: list[str] = []
        for number, arg in enumerate(args):
            if arg.startswith("--"):
                # One argument may also hold a whole directive: "--maxmemory 20mb".
                name, *values = arg[2:].split()
                found.append((name.lower(), values))
            elif found:
                found[-1][1].append(arg)
            elif number or arg.rpartition("/")[2] != PROGRAM:
                ignored.append(arg)
        return cls(tuple((name, tuple(values)) for name, values in found), tuple(ignored))

    def lines(self, password: str) -> Iterator[str]:
        """All directives except the password's, with each ``$(VARIABLE)`` replaced by ``password``."""
        for name, values in self.directives:
            if name != PASSWORD:
                words = [_quoted(_VARIABLE.sub(lambda _: password, value)) for value in values]
                # ``save`` is the one directive that Redis accepts without a value on the command line but not in the
                # file.
                yield " ".join((name, *(words or ['""'] if name == "save" else words)))

    def value(self, name: str) -> str | None:
        """The last value given for a directive, which is the one Redis uses."""
        return next((" ".join(values) for given, values in reversed(self.directives) if given == name), None)


def _quoted(value: str) -> str:
    if _PLAIN.fullmatch(value):
        return value
    escaped = value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
    return f'"{escaped}"'
