"""Recognises the runtimes that free memory long after its last use, and reads a JVM's own counters."""

from __future__ import annotations

import re
import struct
from contextlib import suppress
from pathlib import Path

JAVA, GO = "Java", "Go"
_MAPPED_FILES = {
    JAVA: r"/libjvm\.so",
    "JavaScript": r"/(?:node|nodejs|bun|deno)$|/libnode\.so",
    ".NET": r"/libcoreclr\.so",
    "Ruby": r"/ruby[\d.]*$|/libruby",
    "Erlang": r"/beam\.smp$",
}
_GO_NOTE = b"\4\0\0\0Go\0\0"
"""The type and the name of the ELF note with its build id."""
_HEAD_BYTES = 8192
_COUNTER_FILE_BYTES = 2**20


def runtime_of(process: Path) -> str:
    """Empty for any other."""
    with suppress(OSError):
        mapped = (process / "maps").read_text(errors="replace")
        for runtime, pattern in _MAPPED_FILES.items():
            if re.search(pattern, mapped, re.MULTILINE):
                return runtime
        with (process / "exe").open("rb") as program:
            return GO if _GO_NOTE in program.read(_HEAD_BYTES) else ""
    return ""


def java_heap(process: Path) -> tuple[int, int, int] | None:
    """Returns the bytes that have survived a collection, those that the heap has reserved, and the most that can stay.

    They are in the file that ``jstat`` reads. None without it, or for a collector without a young generation.
    """
    with suppress(OSError, KeyError, ValueError, struct.error):
        if mapped := re.search(r"/tmp/hsperfdata_\S+", (process / "maps").read_text(errors="replace")):  # noqa: S108
            with Path(f"{process}/root{mapped[0]}").open("rb") as file:
                sizes = _generation_counters(file.read(_COUNTER_FILE_BYTES))
            survived = sizes["0.space.1.used"] + sizes["0.space.2.used"] + sizes["1.space.0.used"]
            return survived, sizes["0.capacity"] + sizes["1.capacity"], sizes["1.maxCapacity"]
    return None


def _generation_counters(data: bytes) -> dict[str, int]:
    """Source: HotSpot, runtime/perfMemory.hpp."""
    values = {}
    offset, count = struct.unpack_from("=ii", data, 24)
    for _ in range(min(count, len(data))):
        length, name_at, kind, value_at = struct.unpack_from("=ii4xc3xi", data, offset)
        name = data[offset + name_at : data.index(b"\0", offset + name_at)].decode()
        if kind == b"J":
            (values[name.removeprefix("sun.gc.generation.")],) = struct.unpack_from("=q", data, offset + value_at)
        offset += length
    return values
