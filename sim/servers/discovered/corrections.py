"""The settings that ``sim verify --fix`` changes: the ``CORRECTIONS`` of a server's ``corrections.py``."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum, auto

from sim.servers.discovered.container import Container


class Concern(Enum):
    FLUSH = auto()
    """It acknowledges writes before they are on disk."""
    CRASH = auto()
    """It loses writes when its process ends."""
    MEMORY = auto()
    """The amount is the size in bytes that it may use."""
    LOG = auto()
    """The amount is the size of its volume in bytes."""
    PARTITION = auto()
    QUORUM = auto()
    """The amount is the number of monitors that have to agree."""


@dataclass(frozen=True, slots=True)
class Correction:
    """``name`` is a regular expression for what stands before the value, in a command or a configuration file.

    Where it is not written, ``arguments`` are added to the command, or ``line`` to the file that ends with ``file``.
    """

    name: str
    value: str
    arguments: tuple[str, ...] = ()
    cost: str = ""
    line: str = ""
    file: str = ""
    loses_data: bool = False
    """The server starts empty with it, which its ``cost`` says."""


Corrections = Mapping[Concern, Callable[[Container, int], Sequence[Correction]]]
"""Each function takes the server's container and the concern's amount."""
