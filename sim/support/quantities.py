"""Parses and formats Kubernetes quantities: memory in bytes, CPU in cores, durations in seconds.

Source: Kubernetes "Resource units" (``Ki Mi Gi Ti``, ``m``) and Prometheus durations (``ms s m h d w y``, ``1h30m``).
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from decimal import Decimal
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from runpy import run_path
from typing import Any, NoReturn

from sim.support.unit_spellings import advice

_DURATION_UNITS_S = {
    "y": 365 * 86400.0,
    "w": 7 * 86400.0,
    "d": 86400.0,
    "h": 3600.0,
    "m": 60.0,
    "s": 1.0,
    "ms": 0.001,
}
# Common spellings of each unit in lower case; "o" is French for byte. Decimal and binary units differ by 2 to 10 %, so
# these are only suggested in the error message, never accepted.
_MEMORY_LOOKALIKES = {
    "": "",
    **dict.fromkeys(("b", "o", "byte", "bytes", "octet", "octets"), ""),
    **{
        f"{letter}{rest}": f"{letter.upper()}i" for letter in "kmgt" for rest in ("", "i", "b", "o", "ib", "io", "byte")
    },
}
_CPU_LOOKALIKES = {
    "m": "m",
    **dict.fromkeys(("", "c", "cpu", "cpus", "vcpu", "vcpus", "core", "cores"), ""),
    **dict.fromkeys(("mcpu", "millicpu", "millicores"), "m"),
}
_DURATION_LOOKALIKES = {
    **{unit: unit for unit in _DURATION_UNITS_S},
    **dict.fromkeys(("sec", "secs", "second", "seconds", "seconde", "secondes"), "s"),
    **dict.fromkeys(("min", "mins", "mn", "minute", "minutes"), "m"),
    **dict.fromkeys(("hr", "hrs", "hour", "hours", "heure", "heures"), "h"),
    **dict.fromkeys(("j", "day", "days", "jour", "jours"), "d"),
    **dict.fromkeys(("week", "weeks"), "w"),
    **dict.fromkeys(("msec", "millisecond", "milliseconds"), "ms"),
}
# Limited in length, so that no number becomes infinite.
_NUMBER = r"(?:[0-9]{1,15}|[0-9]{0,15}[.][0-9]{1,15})"
_ONE_DURATION = re.compile(rf"({_NUMBER})(ms|[smhdwy])")
# What a topology accepts, also for JSON Schema. Kubernetes accepts more, such as the typo 2048m for memory.
MEMORY_PATTERN = f"^{_NUMBER}(?:[eE][-+]?[0-9]{{1,2}})?(?:[KMGTP]i|[kMGTP])?$"
CPU_PATTERN = f"^{_NUMBER}m?$"
DURATION_PATTERN = f"^{''.join(f'(?:{_NUMBER}{unit})?' for unit in _DURATION_UNITS_S)}$"
_MAX_MEMORY_BYTES = 2**50
_MAX_CPU_CORES = 4096
_MAX_QUANTITY = Decimal(2**63 - 1)  # where Kubernetes caps it


@cache
def _client_module() -> Mapping[str, Any]:
    """``kubernetes.utils.quantity`` without its package, whose import would slow down every command."""
    package = find_spec("kubernetes")
    assert package and package.origin  # noqa: S101, PT018 - a dependency of sim
    return run_path(str(Path(package.origin).parent / "utils" / "quantity.py"))


def parse_quantity(value: object) -> Decimal:
    """``.5Gi`` → 536870912, ``500u`` → 0.0005. Raises ValueError for anything else, and below zero."""
    number: Decimal = _client_module()["parse_quantity"](_text(value))
    if not number.is_finite() or number < 0:
        raise ValueError(f"not a quantity: {value}")
    return min(number, _MAX_QUANTITY)


def parse_memory_bytes(value: object) -> int:
    """``512Mi`` → 536870912. Raises ValueError, with a suggestion for common misspellings (``512MB``, ``0,5Gi``)."""
    text = _text(value)
    if not re.fullmatch(MEMORY_PATTERN, text):
        _refuse("a memory quantity such as 512Mi or 2Gi", text, _MEMORY_LOOKALIKES)
    size_bytes = parse_quantity(text)
    if not 1 <= size_bytes <= _MAX_MEMORY_BYTES:
        raise ValueError("expected a memory quantity between 1 byte and 1024Ti")
    return int(size_bytes)


def parse_cpu_cores(value: object) -> float:
    """``500m`` → 0.5, ``2`` → 2.0. Raises ValueError otherwise."""
    text = _text(value)
    if not re.fullmatch(CPU_PATTERN, text):
        _refuse("a CPU quantity such as 500m or 2", text, _CPU_LOOKALIKES)
    cores = float(parse_quantity(text))
    if not 0.001 <= cores <= _MAX_CPU_CORES:
        raise ValueError(f"expected a CPU quantity between 1m and {_MAX_CPU_CORES}")
    return cores


def parse_duration_s(value: object, *, any_order: bool = False) -> float:
    """``1h30m`` → 5400.0, and with ``any_order`` also Go's ``30m1h``. Raises ValueError, also without a unit."""
    text = _text(value)
    parts = _ONE_DURATION.findall(text)
    sizes_s = [_DURATION_UNITS_S[unit] for _, unit in parts]
    is_in_order = any_order or sizes_s == sorted(set(sizes_s), reverse=True)
    if not parts or "".join(map("".join, parts)) != text or not is_in_order:
        _refuse("a duration with its unit such as 30s, 5m or 120h", text, _DURATION_LOOKALIKES)
    return sum(float(number) * size_s for (number, _), size_s in zip(parts, sizes_s, strict=True))


def _refuse(expected: str, text: str, lookalikes: Mapping[str, str]) -> NoReturn:
    meant = advice(text, lookalikes)
    raise ValueError(f"not {expected.partition(' such')[0]}: {meant}" if meant else f"expected {expected}")


def _text(value: object) -> str:
    """Numbers and text as text; anything else as an empty string, which is never a valid quantity."""
    return str(value) if isinstance(value, (str, int, float)) and not isinstance(value, bool) else ""


def format_memory(size_bytes: int) -> str:
    """The shortest exact Kubernetes notation, ``536870912`` → ``512Mi``."""
    for unit, unit_bytes in (("Ti", 2**40), ("Gi", 2**30), ("Mi", 2**20), ("Ki", 2**10)):
        if size_bytes and size_bytes % unit_bytes == 0:
            return f"{size_bytes // unit_bytes}{unit}"
    return str(size_bytes)


def format_cpu(cores: float) -> str:
    """``0.5`` → ``500m``, ``2.0`` → ``2``."""
    return f"{cores:g}" if float(cores).is_integer() else f"{round(cores * 1000)}m"


def format_duration(seconds: float) -> str:
    """The duration in the largest Prometheus unit that is exact, ``432000`` → ``5d``."""
    for unit in ("d", "h", "m", "s"):
        size_s = _DURATION_UNITS_S[unit]
        if seconds >= size_s and seconds % size_s == 0:
            return f"{int(seconds // size_s)}{unit}"
    return f"{round(seconds * 1000)}ms"
