"""The mutations that mutmut makes here: each is a condition that somebody could forget or reverse.

mutmut's own mostly change texts and arguments, and never drop one half of an ``and``.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

import libcst as cst

_REVERSED = {
    cst.LessThan: cst.GreaterThan,
    cst.LessThanEqual: cst.GreaterThanEqual,
    cst.GreaterThan: cst.LessThan,
    cst.GreaterThanEqual: cst.LessThanEqual,
}
_OTHER_QUANTIFIER = {"all": "any", "any": "all"}
_WORDING = re.compile(r'(message|text|evidence|lines|fix|details\["(fix|place)"\])( \+?=|\.append)|\w+ \+?= f?"')


def _drop_an_operand(node: cst.BooleanOperation) -> Iterator[cst.CSTNode]:
    """The dropped one is still evaluated, because it may bind a name."""
    if isinstance(node.right, cst.BaseString):
        return
    neutral = isinstance(node.operator, cst.And)
    if not isinstance(node.left, cst.BooleanOperation) or isinstance(node.left.operator, cst.And) != neutral:
        yield node.with_changes(left=_forced(node.left, value=neutral))
    yield node.with_changes(right=_forced(node.right, value=neutral))


def _force_a_branch(node: cst.If | cst.IfExp | cst.CompIf) -> Iterator[cst.CSTNode]:
    if isinstance(node.test, cst.BooleanOperation) or _chooses_words(node):
        return
    # A filter that is forgotten lets all through, and a branch that is forgotten is never taken.
    if not isinstance(node, cst.CompIf):
        yield node.with_changes(test=_forced(node.test, value=False))
    if not isinstance(node, cst.If) or ".passed(" in _code(node.body):
        yield node.with_changes(test=_forced(node.test, value=True))


def _reverse_an_order(node: cst.ComparisonTarget) -> Iterator[cst.CSTNode]:
    if reverse := _REVERSED.get(type(node.operator)):
        yield node.with_changes(operator=reverse())


def _swap_all_and_any(node: cst.Call) -> Iterator[cst.CSTNode]:
    if other := _OTHER_QUANTIFIER.get(_code(node.func)):
        yield node.with_changes(func=cst.Name(other))


def _drop_a_restriction(node: cst.BinaryOperation) -> Iterator[cst.CSTNode]:
    if isinstance(node.operator, cst.Subtract | cst.BitAnd):
        yield cst.parse_expression(f"({_code(node.left)})")


def _chooses_words(node: cst.CSTNode) -> bool:
    if isinstance(node, cst.IfExp):
        return isinstance(node.body, cst.BaseString) or isinstance(node.orelse, cst.BaseString)
    return isinstance(node, cst.If) and all(_WORDING.match(_code(line)) for line in node.body.body)


def _forced(condition: cst.BaseExpression, *, value: bool) -> cst.BaseExpression:
    return cst.parse_expression(f"(({_code(condition)}) {'or True' if value else 'and False'})")


def _code(node: cst.CSTNode) -> str:
    return cst.Module([]).code_for_node(node)


OPERATORS = [
    (cst.BooleanOperation, "operator", _drop_an_operand),
    (cst.If | cst.IfExp | cst.CompIf, "operator", _force_a_branch),
    (cst.ComparisonTarget, "operator", _reverse_an_order),
    (cst.Call, "operator", _swap_all_and_any),
    (cst.BinaryOperation, "operator", _drop_a_restriction),
]
