"""The source says ``if`` instead of multiplying by a boolean.

``tests/mypy_plugin.py`` enforces that wherever the types are known. The syntax shows the rest.
"""

from __future__ import annotations

import ast
import subprocess
import sys
from pathlib import Path

import pytest

_ROOT = Path(__file__).parents[2]
_SEQUENCES = (ast.List, ast.Tuple, ast.ListComp, ast.JoinedStr)
_PREDICATES = frozenset({"bool", "any", "all", "isinstance"})

_TYPED = """\
from typing import Any
def example(flag: bool, count: int, share: float, names: list[str], pair: tuple[str, ...], untyped: Any) -> None:
"""
_BAD_BY_TYPE = (
    '"s" * flag',
    'flag * "s"',
    'b"s" * flag',
    "[count] * flag",
    "(count,) * flag",
    "pair * flag",
    "count * flag",
    "flag * share",
    "names *= flag",
    "[count] * untyped",
)
_HEALTHY = ('"-" * count', "[None] * count", "share * untyped", "zeros: tuple[int, int] = (0,) * 2")


def _is_boolean(node: ast.expr) -> bool:
    match node:
        case ast.Compare() | ast.UnaryOp(op=ast.Not()):
            return True
        case ast.Call(func=ast.Name(id=name)):
            return name in _PREDICATES
        case ast.BoolOp(values=values):
            return any(map(_is_boolean, values))
    return False


def _is_sequence(node: ast.expr) -> bool:
    return isinstance(node, _SEQUENCES) or (isinstance(node, ast.Constant) and isinstance(node.value, str | bytes))


def _is_lookup(node: ast.expr) -> bool:
    """Whether it reads like ``detail["ready"]`` or ``detail.get("ready")``, whose type is often Any."""
    match node:
        case ast.Subscript() | ast.Call(func=ast.Attribute(attr="get")):
            return True
    return False


def _offending_lines(source: str) -> list[int]:
    lines = []
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.BinOp(left, ast.Mult(), right) | ast.AugAssign(left, ast.Mult(), right):
                operands = (left, right)
                repeats_by_lookup = any(map(_is_sequence, operands)) and any(map(_is_lookup, operands))
                if repeats_by_lookup or any(map(_is_boolean, operands)):
                    lines.append(node.lineno)
    return lines


def test_the_source_does_not_multiply_by_a_boolean() -> None:
    places = []
    for file in (*(_ROOT / "sim").rglob("*.py"), *(_ROOT / "scenarios").rglob("*.py")):
        source = file.read_text(encoding="utf-8")
        if "* " in source or "*=" in source:
            places += [f"{file.relative_to(_ROOT)}:{line}" for line in _offending_lines(source)]

    assert not places, f"Write `if` for a boolean, or int(...) for a number: {', '.join(places)}"


@pytest.mark.parametrize(
    "code", ['"s" * detail["ready"]', '(x,) * detail.get("ready")', "x * (a > b)", "(a and not b) * x", "x *= any(y)"]
)
def test_the_syntax_shows_a_boolean_among_untyped_operands(code: str) -> None:
    assert _offending_lines(code) == [1]


@pytest.mark.parametrize("code", ['"-" * width', '"-" * int(detail["width"])', '1000 * detail["s"]', "(s or 0) * 1000"])
def test_the_syntax_of_a_count_or_a_factor_is_accepted(code: str) -> None:
    assert not _offending_lines(code)


def test_mypy_rejects_a_boolean_and_accepts_a_count(tmp_path: Path) -> None:
    source = _TYPED + "".join(f"    {line}\n" for line in (*_HEALTHY, *_BAD_BY_TYPE))
    (tmp_path / "example.py").write_text(source)
    (tmp_path / "mypy.ini").write_text(f"[mypy]\nplugins = {_ROOT / 'tests/mypy_plugin.py'}\n")

    command = (sys.executable, "-m", "mypy", "--cache-dir=cache", "example.py")
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout

    errors = [line for line in output.splitlines() if ": error: " in line]
    code = [source.splitlines()[int(error.split(":")[1]) - 1].strip() for error in errors]
    assert set(code) == set(_BAD_BY_TYPE), output
    assert {line for line, error in zip(code, errors, strict=True) if "write `if`" in error} == set(_BAD_BY_TYPE)
