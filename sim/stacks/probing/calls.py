"""HTTPS requests that a pod sends from its own address, and their results."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path

_PROGRAM = Path(__file__).with_name("calling.py")


@dataclass(frozen=True, slots=True)
class Series:
    """The same request again and again, ``every_s`` after each answer.

    It ends after ``times`` requests, after ``lasts_s``, or with the first answer whose status is in ``until``. Status 0
    stands for no answer. ``afresh``: each over a new connection; ``at_once``: by so many clients of the pod.
    """

    path: str
    method: str = "GET"
    body: str = ""
    headers: Mapping[str, str] = field(default_factory=dict)
    times: int = 1
    every_s: float = 0.0
    until: tuple[int, ...] = ()
    lasts_s: float = 20.0
    timeout_s: float = 5.0
    afresh: bool = False
    at_once: int = 1


@dataclass(frozen=True, slots=True)
class CallTarget:
    """Where requests go: the address of a pod, a port, and the host name that they ask for."""

    address: str
    port: int
    host: str


@dataclass(frozen=True, slots=True)
class Called:
    """One request: when it was sent, in seconds since the first, and its answer's status, duration and beginning."""

    sent_s: float
    status: int
    took_s: float
    text: str


def command(target: CallTarget, series: Sequence[Series]) -> tuple[str, ...]:
    """The program to run in the pod's network, with Python."""
    asked = {"to": [target.address, target.port, target.host], "series": [asdict(one) for one in series]}
    return ("python3", "-c", _PROGRAM.read_text(encoding="utf-8"), json.dumps(asked))


def read(output: str) -> tuple[tuple[Called, ...], ...]:
    """Parse that program's output. Raises ValueError when it has another format."""
    found = json.loads(output)
    try:
        return tuple(tuple(Called(*one) for one in series) for series in found)
    except TypeError as error:
        raise ValueError(str(error)) from error
