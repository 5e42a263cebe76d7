"""Which part of a run or a verification one of several machines takes."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Self

from sim.errors import BadInput

MOST_SHARDS = 256
"""The largest matrix of GitHub Actions."""


@dataclass(frozen=True, slots=True)
class ShardChoice:
    """``--shard number/count``."""

    number: int
    count: int

    @classmethod
    def parse(cls, text: str) -> Self:
        """Raises BadInput."""
        found = re.fullmatch(r"([0-9]{1,9})/([0-9]{1,9})", text)
        if not found:
            raise BadInput(f"--shard {text!r} is not I/N.", next_step="--shard 2/4 runs the second of four shards")
        number, count = int(found[1]), int(found[2])
        if not 1 <= count <= MOST_SHARDS:
            raise BadInput(f"--shard {text}: N is out of range.", next_step=f"use 1 to {MOST_SHARDS} shards")
        if not 1 <= number <= count:
            raise BadInput(f"--shard {text}: there is no such shard.", next_step=f"1/{count} to {count}/{count}")
        return cls(number, count)
