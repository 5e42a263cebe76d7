"""A mypy plugin that rejects multiplying by a boolean, as in ``"s" * is_plural``. Often only the type shows it.

mypy accepts most products with an operand of type Any without a word from the plugin, so
``tests/unit/test_boolean_multiplication.py`` looks for those in the syntax.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from mypy.errorcodes import ErrorCode
from mypy.plugin import MethodContext, Plugin
from mypy.plugins.default import DefaultPlugin
from mypy.types import AnyType, Instance, LiteralType, TupleType, Type, UnionType, get_proper_type

BY_BOOLEAN = "Do not multiply by a boolean: write `if`"
BY_ANY = "This count has the type Any: write `if` for a boolean, or int(...) for a number"
_CODE = ErrorCode("boolean-multiplication", "Reject multiplying by a boolean", "General")
_METHODS = (".__mul__", ".__rmul__", ".__imul__")

_Hook = Callable[[MethodContext], Type]


class BooleanMultiplication(Plugin):
    """Checks the operands of every ``*`` and ``*=``."""

    def get_method_hook(self, fullname: str) -> _Hook | None:
        """Only one hook runs for a method, so this one calls mypy's own, which infers the length of ``tuple * 3``."""
        if not fullname.endswith(_METHODS):
            return None
        return partial(_check_operands, DefaultPlugin(self.options).get_method_hook(fullname))


def _check_operands(default_hook: _Hook | None, call: MethodContext) -> Type:
    arguments = [argument for group in call.arg_types for argument in group]
    if any(_is_a(operand, "builtins.bool") for operand in (call.type, *arguments)):
        call.api.fail(BY_BOOLEAN, call.context, code=_CODE)
    elif _is_a(call.type, "typing.Sequence") and any(map(_is_any, arguments)):
        call.api.fail(BY_ANY, call.context, code=_CODE)
    return default_hook(call) if default_hook else call.default_return_type


def _is_a(operand: Type, class_name: str) -> bool:
    """Whether the type, or one member of a union, is that class or a subclass."""
    proper = get_proper_type(operand)
    if isinstance(proper, UnionType):
        return any(_is_a(member, class_name) for member in proper.items)
    if isinstance(proper, LiteralType):
        return _is_a(proper.fallback, class_name)
    if isinstance(proper, TupleType):
        return _is_a(proper.partial_fallback, class_name)
    return isinstance(proper, Instance) and proper.type.has_base(class_name)


def _is_any(operand: Type) -> bool:
    return isinstance(get_proper_type(operand), AnyType)


def plugin(_version: str) -> type[Plugin]:
    """The entry point that mypy looks for."""
    return BooleanMultiplication
