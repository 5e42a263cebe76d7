"""The history of a run: every operation and its outcome, append-only, one JSON object per line.

Outcomes follow Jepsen: ``OK`` happened, ``FAILED`` surely did not happen, ``INDETERMINATE`` may have happened (a
time-out, a connection lost before the answer).
"""

from __future__ import annotations

import json
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path
from typing import Any, BinaryIO

from pydantic_core import PydanticSerializationError, from_json, to_json

from sim.errors import BadInput
from sim.nesting import MAX_DEPTH, parse_stored_json

ATTEMPT_MARK = "sim-attempt"
"""The operation that sets apart the attempts of what was repeated, with the attempt's ``number``.

A scenario's second or third attempt begins with it. In ``sim verify`` each attempt of a drill's ``turn`` ends with it.
"""
TIME_DECIMALS = 6
"""A history file has its times to the microsecond."""
NOT_WRITTEN = {"written": False}
"""The metadata of a typed record's field that its observation's ``detail`` leaves out."""
_FLUSH_EVERY_S = 0.25


class Outcome(StrEnum):
    OK = "OK"
    FAILED = "FAILED"
    INDETERMINATE = "UNSURE"  # as history files have it


@dataclass(frozen=True, slots=True)
class Observation:
    """One line of history.

    ``t_s``: seconds since the run began; ``scenario``: its name; ``actor``: who acted (a client, a fault, ``rig`` for
    sim itself); ``op``: the operation (``login``, ``publish``, ``variables``); ``target``: the server's name;
    ``detail``: JSON values only, never a secret.
    """

    t_s: float
    scenario: str
    actor: str
    op: str
    target: str
    outcome: Outcome
    detail: Mapping[str, Any] = field(default_factory=dict)

    def to_json(self) -> str:
        return self.line().decode()

    def line(self) -> bytes:
        """One JSON object in UTF-8, without a line break. Kept fast: a ledger writes thousands per second."""
        document = {
            "t_s": round(self.t_s, TIME_DECIMALS),
            "scenario": self.scenario,
            "actor": self.actor,
            "op": self.op,
            "target": self.target,
            "outcome": self.outcome.value,
            "detail": self.detail,
        }
        try:
            return to_json(document, inf_nan_mode="constants")
        except PydanticSerializationError:
            # Undecodable bytes, for example from a server's log, become lone surrogates, which only this encoder
            # writes.
            return json.dumps(document, ensure_ascii=False).encode("utf-8", "backslashreplace")


class History:
    """Appends observations, from any thread, in memory and to ``path`` when given.

    The file is flushed with the first line that comes 0.25 s or more after the last flush, so a killed process loses at
    most the lines of 0.25 s. ``listen`` is called with each observation, on the thread that appends it.
    """

    def __init__(self, path: Path | None = None, listen: Callable[[Observation], None] | None = None) -> None:
        self._listen = listen
        self._lock = threading.Lock()
        self._observations: list[Observation] = []
        self._file: BinaryIO | None = path.open("ab") if path else None
        self._handed_over_s = 0.0

    def append(self, observation: Observation) -> None:
        line = observation.line() + b"\n" if self._file else b""
        with self._lock:
            self._observations.append(observation)
            if self._file:
                self._file.write(line)
                now_s = time.monotonic()
                if now_s - self._handed_over_s >= _FLUSH_EVERY_S:
                    self._file.flush()
                    self._handed_over_s = now_s
        if self._listen is not None:
            self._listen(observation)

    def scratch(self) -> History:
        """An empty history in memory with the same listener, for observations that need not all be kept."""
        return History(listen=self._listen)

    def archive(self, scratch: Iterable[Observation]) -> None:
        """Keep observations of a scratch history: in the file alone if there is one. The listener has seen them."""
        with self._lock:
            if self._file:
                self._file.writelines(observation.line() + b"\n" for observation in scratch)
            else:
                self._observations.extend(scratch)

    def size_bytes(self) -> int:
        """Of the file; 0 without one."""
        with self._lock:
            return self._file.tell() if self._file else 0

    def of(self, scenario: str) -> tuple[Observation, ...]:
        """The observations of one scenario's latest attempt, in order."""
        with self._lock:
            return last_attempt([o for o in self._observations if o.scenario == scenario])

    def __iter__(self) -> Iterator[Observation]:
        with self._lock:
            return iter(tuple(self._observations))

    def forget(self) -> None:
        """Free the observations in memory. The file keeps them."""
        with self._lock:
            self._observations = []

    def flush(self) -> None:
        with self._lock:
            if self._file:
                self._file.flush()

    def close(self) -> None:
        with self._lock:
            if self._file:
                self._file.close()
                self._file = None


def read_history(path: Path) -> Iterator[Observation]:
    """Stream a history file. Raises BadInput naming the first invalid line."""
    with path.open(encoding="utf-8") as lines:
        for number, line in enumerate(lines, start=1):
            try:
                raw = _parse_line(line, path, number)
                yield Observation(
                    float(raw["t_s"]),
                    str(raw["scenario"]),
                    str(raw["actor"]),
                    str(raw["op"]),
                    str(raw["target"]),
                    _OUTCOMES[raw["outcome"]],
                    _object(raw["detail"]),
                )
            except (ValueError, KeyError, TypeError) as error:
                raise BadInput(
                    f"{path}:{number}: not an observation ({type(error).__name__}: {error}).",
                    next_step="run the scenarios again; do not edit the history by hand",
                ) from error


_OUTCOMES = {outcome.value: outcome for outcome in Outcome}


def _parse_line(line: str, path: Path, number: int) -> Any:
    """Prefer the fast parser: it shares equal strings, which halves the memory of a long history.

    It rejects lone surrogates, which the other parser accepts, and does not know the limit on nesting.
    """
    if line.count("{") + line.count("[") <= MAX_DEPTH:
        with suppress(ValueError):
            return from_json(line)
    return parse_stored_json(line, f"{path}:{number}")


def _object(value: Any) -> dict[str, Any]:
    if not isinstance(value, dict):
        raise TypeError("detail is not an object")
    return value


def last_attempt(observations: Sequence[Observation]) -> tuple[Observation, ...]:
    """Of one scenario's observations, those of the attempt that gave its verdict."""
    markers = (number for number, observation in enumerate(observations) if observation.op == ATTEMPT_MARK)
    return tuple(observations[max(markers, default=-1) + 1 :])


def only(observations: Iterable[Observation], op: str) -> tuple[Observation, ...]:
    """The observations of one operation, in order."""
    return tuple(o for o in observations if o.op == op)
