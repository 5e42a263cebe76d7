"""Converts unquoted YAML words as Kubernetes does: ``y`` is true, ``017`` is 15, ``1e3`` is 1000; none is text."""

from __future__ import annotations

import re

_TRUE = frozenset({"y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON"})
_FALSE = frozenset({"n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF"})
_INTEGER = re.compile(r"[-+]?(?:0[xX][0-9a-fA-F]+|0[oO]?[0-7]+|0[bB][01]+|0|[1-9][0-9]*)")
_DECIMAL = re.compile(r"[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?")
_ENDLESS = re.compile(r"[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN)")
_LONGEST_NUMBER = 40


def unquoted(word: str) -> str | int | float | bool:
    """The value of ``word``, which is ``word`` itself if it is text."""
    if word in _TRUE or word in _FALSE:
        return word in _TRUE
    if not word or word[0] not in "+-.0123456789" or len(word) > _LONGEST_NUMBER:
        return word
    digits = word.replace("_", "")
    if _INTEGER.fullmatch(digits):
        return _integer(digits)
    if _DECIMAL.fullmatch(digits):
        number = float(digits)
        return int(number) if number.is_integer() else number
    return float(word.lower().replace(".", "")) if _ENDLESS.fullmatch(word) else word


def _integer(digits: str) -> int:
    old_octal = re.fullmatch(r"([-+]?)0([0-7]+)", digits)
    return int(f"{old_octal[1]}0o{old_octal[2]}" if old_octal else digits, 0)
