"""Which files of a build context BuildKit leaves out. Compose's watch has the same patterns."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path, PurePath

from sim.support.settings.image_build import Build

_TOKEN = re.compile(r"\*\*/?|\\.|\[(?:\\.|[^\]\\])+\]|.")
_WILDCARDS = {"*": "[^/]*", "?": "[^/]"}


@dataclass(frozen=True, slots=True)
class _Rule:
    paths: re.Pattern[str]
    is_exception: bool


class Patterns:
    """Those of a ``.dockerignore``. They are anchored at its folder and case-sensitive; the last that matches wins."""

    def __init__(self, lines: Iterable[str]) -> None:
        self._rules = [rule for line in lines if (rule := _rule_of(line.strip()))]

    def matches(self, relative: PurePath) -> bool:
        """Descends to it as BuildKit does: a rule that has decided about a folder also applies to all below it."""
        applying: set[int] = set()
        is_matched = False
        for depth in range(1, len(relative.parts) + 1):
            path, is_matched = "/".join(relative.parts[:depth]), False
            for number, rule in enumerate(self._rules):
                would_change_it = rule.is_exception == is_matched
                if number in applying or (would_change_it and rule.paths.fullmatch(path)):
                    applying.add(number)
                    is_matched = not rule.is_exception
        return is_matched


def possible_ignore_files(build: Build) -> tuple[Path, Path]:
    """That of the Dockerfile, which takes precedence, and that of the context."""
    return build.folder / f"{build.dockerfile}.dockerignore", build.folder / ".dockerignore"


def ignore_file_of(build: Build) -> Path | None:
    return next(filter(Path.is_file, possible_ignore_files(build)), None)


def ignored_in(build: Build) -> Patterns:
    """Raises OSError."""
    file = ignore_file_of(build)
    lines = file.read_text(encoding="utf-8-sig", errors="replace").splitlines() if file else []
    return Patterns(line for line in lines if not line.startswith("#"))


def _rule_of(line: str) -> _Rule | None:
    """None for an empty line, and for a malformed pattern, which the build reports."""
    written = line.removeprefix("!").strip()
    if not written:
        return None
    try:
        paths = re.compile(_expression_of(posixpath.normpath(written).lstrip("/")))
    except re.error:
        return None
    return _Rule(paths, is_exception=line.startswith("!"))


def _expression_of(pattern: str) -> str:
    tokens = _TOKEN.findall(pattern)
    is_a_suffix = pattern.startswith("**") and not re.search(r"[*?\[\\]", pattern[2:])
    parts = []
    for position, token in enumerate(tokens, 1):
        if token == "**" and (position == len(tokens) or is_a_suffix):  # noqa: S105 - no password
            parts.append(".*")
        elif token.startswith("**"):
            parts.append("(?:.*/)?")
        elif token.startswith("[") and token.endswith("]"):
            parts.append("[" + token[1:].replace("[", r"\["))
        else:
            parts.append(_WILDCARDS.get(token) or re.escape(token[-1]))
    return "".join(parts)
