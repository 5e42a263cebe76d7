"""Errors in a topology file: position, expected and actual value, reported together in one exception."""

from __future__ import annotations

import difflib
import re
import unicodedata
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import NoReturn

from sim.errors import BadInput

Path = tuple[str | int, ...]

_LISTED_PROBLEMS = 10
_EXCERPT_WIDTH = 100
_SHOWN_WIDTH = 60
ODD_SPACES = "\u00a0\u2000-\u200b\u202f\u205f\u2060\u3000\ufeff"  # characters that look like a space or are invisible
_ODD_SPACE = re.compile(f"[{ODD_SPACES}]")


@dataclass(frozen=True, slots=True, order=True)
class Mark:
    """A position in the file; lines and columns count from one, as in editors."""

    line: int
    column: int


@dataclass(frozen=True, slots=True)
class Problem:
    mark: Mark
    path: Path
    message: str


def spell_path(path: Path) -> str:
    """``("broker", "exchanges", 1, "type")`` → ``broker.exchanges[1].type``."""
    spelled = ""
    for part in path:
        spelled += f"[{part}]" if isinstance(part, int) else f".{shown(part, quoted=False)}"
    return spelled.removeprefix(".")


def shown(text: str, *, quoted: bool = True, width: int = _SHOWN_WIDTH) -> str:
    """``text`` for a message: on one line, with unusual spaces as their code points, shortened to ``width``."""
    flat = _ODD_SPACE.sub(lambda found: f"<U+{ord(found.group()):04X}>", re.sub(r"[ \t\r\n]+", " ", text).strip(" "))
    clipped = flat if len(flat) <= width else f"{flat[:width]}…"
    return f"'{clipped}'" if quoted else clipped


def near(name: str, options: Iterable[str]) -> str | None:
    """The option that ``name`` probably means: equal except for case and dashes, otherwise the closest spelling."""
    known = list(options)
    bare = {_bare(option): option for option in known}
    if _bare(name) in bare:
        return bare[_bare(name)]
    matches = difflib.get_close_matches(name[:_EXCERPT_WIDTH], known, n=1, cutoff=0.6)
    return matches[0] if matches else None


def suggest(name: str, options: Iterable[str]) -> str:
    """``; did you mean 'auth'?``, or a list of the options."""
    known = list(options)
    guess = near(name, known)
    if guess is not None:
        return f"; did you mean '{guess}'?"
    return f"; known: {', '.join(known)}" if known else "; there are none"


def refuse(source: str, text: str, problems: Sequence[Problem]) -> NoReturn:
    """Raises BadInput with the first problem in full, a list of the next ones and the number of the rest."""
    first, *others = sorted(problems, key=lambda problem: problem.mark)
    lines = [_spell(source, first), *_excerpt(text, first.mark)]
    if others:
        lines.append(f"{len(others)} more problem{'s' if len(others) > 1 else ''}:")
        lines += [f"  {_spell(source, problem)}" for problem in others[:_LISTED_PROBLEMS]]
    if len(others) > _LISTED_PROBLEMS:
        lines.append(f"  and {len(others) - _LISTED_PROBLEMS} not listed")
    raise BadInput("\n".join(lines))


def _spell(source: str, problem: Problem) -> str:
    where = f"{source}:{problem.mark.line}:{problem.mark.column}: "
    return f"{where}{spell_path(problem.path)}: {problem.message}" if problem.path else f"{where}{problem.message}"


def _excerpt(text: str, mark: Mark) -> tuple[str, ...]:
    lines = text.splitlines()
    if not 1 <= mark.line <= len(lines):
        return ()
    start = max(0, mark.column - 1 - _EXCERPT_WIDTH // 2) if mark.column > _EXCERPT_WIDTH else 0
    line = "".join(c if c.isprintable() else " " for c in lines[mark.line - 1][start : start + _EXCERPT_WIDTH])
    number = str(mark.line)
    return (f"  {number} | {line}", f"  {' ' * len(number)} | {' ' * (mark.column - 1 - start)}^")


def _bare(name: str) -> str:
    ordinary = unicodedata.normalize("NFKC", name)  # converts full-width letters to ordinary ones
    return re.sub(r"[-_\s.]", "", ordinary.lower())
