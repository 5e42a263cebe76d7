"""What users read has the terms that a Kubernetes engineer would search for."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

_ROOT = Path(__file__).parents[2]
_INSTEAD = {
    "mend": "fix",
    "undecided": "UNKNOWN",
    "control group": "cgroups",
    "time without service": "downtime",
    "data folder": "data directory",
    "the rig": "sim",
    "can be had": "is available",
    "cannot be had": "is not available",
    "for want of memory": "OOMKilled",
    "a cluster of yours": "your cluster",
    "fits on no node": "is unschedulable",
    "takes no connection": "refuses connections",
    "plug-in": "plugin",
    "time-out": "timeout",
}
_DIALECT = re.compile(rf"(?<![\w./-])(?:{'|'.join(_INSTEAD)})(?:s|ed|ing)?(?![\w/-])", re.IGNORECASE)
_NOT_READ = (
    "sim/services/",  # runs inside containers
    "sim/verify/earlier_releases.py",  # the words of stored reports
)
_RELEASED = ("control groups", "install a plug-in")
"""Whole literals that are released values in JSON, and so must stay."""


def _in_python(source: str) -> Iterator[str]:
    """Literals of several words, and the docstrings that ``--help`` prints."""
    nodes = list(ast.walk(ast.parse(source)))
    docstrings = {id(each.value) for each in nodes if isinstance(each, ast.Expr)}
    for node in nodes:
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and id(node) not in docstrings:
            yield node.value * (" " in node.value and node.value not in _RELEASED)
        elif isinstance(node, ast.FunctionDef) and re.search(
            r"\.(command|group)\(", " ".join(map(ast.unparse, node.decorator_list))
        ):
            yield ast.get_docstring(node) or ""


def _dialect_in(text: str, suffix: str) -> list[str]:
    lowered = text.lower()
    if not any(word in lowered for word in _INSTEAD):  # much quicker than parsing
        return []
    if suffix == ".py":
        text = "\n".join(_in_python(text))
    elif suffix == ".j2":
        text = re.sub(r"\{\{.*?\}\}|\{%.*?%\}|\{#.*?#\}|<[^<>]*>", " ", text, flags=re.DOTALL)
    else:
        text = re.sub(r"`\w+`", "", text)  # a released JSON key
    return [each[0] for each in _DIALECT.finditer(text)]


def test_no_text_for_users_has_a_word_of_our_own() -> None:
    patterns = ("sim/**/*.py", "scenarios/**/*.py", "sim/**/*.j2", "docs/**/*.md", "compose/*.md", "README.md")
    files = {file.relative_to(_ROOT).as_posix(): file for pattern in patterns for file in _ROOT.glob(pattern)}
    found = {
        name: words
        for name, file in files.items()
        if not name.startswith(_NOT_READ) and (words := _dialect_in(file.read_text(encoding="utf-8"), file.suffix))
    }
    assert len(files) > 100
    assert not found, f"{found}\nWrite instead: {_INSTEAD}"


@pytest.mark.parametrize(
    ("suffix", "read", "not_read"),
    [
        (".py", 'print(f"Mend the {x}")', '"""To mend it."""\nmend = {"mend": 1}  # mend it'),
        (".py", '@cli.command()\ndef run():\n    """Mend it."""', 'def run():\n    """Mend it."""'),
        (".j2", "<b>Mend</b>", '<p class="mend">{{ mend }}</p>'),
        (".md", "Mend it.", "The key `mend` recommends a fix."),
    ],
)
def test_it_sees_what_users_read_and_nothing_else(suffix: str, read: str, not_read: str) -> None:
    assert (_dialect_in(read, suffix), _dialect_in(not_read, suffix)) == (["Mend"], [])
