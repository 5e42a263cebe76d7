"""The changes of a workload's pods during a drill."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from sim.support.redaction import MARK
from sim.verify.events import operations as ops
from sim.verify.events.event import Event

STOPPED_BY_KUBELET = frozenset({0, 137, 143})
"""The exit codes of a container that the kubelet has stopped, as after a failed liveness probe."""


class PodTransition(StrEnum):
    CREATED = "created"
    READY = "ready"
    UNREADY = "unready"
    ENDING = "ending"
    STOPPED = "stopped"
    """A container of an ending pod has exited within the grace period."""
    KILLED = "killed"
    """It had not, and got SIGKILL."""
    GONE = "gone"
    RESTARTED = "restarted"
    LIVENESS_FAILED = "liveness-failed"
    LIVENESS_KILL = "liveness-kill"


@dataclass(frozen=True, kw_only=True)
class PodChange(Event):
    """Any change. Those that have further fields also have a type of their own."""

    op = ops.POD

    pod: str
    change: PodTransition

    @classmethod
    def describes(cls, detail: Mapping[str, Any]) -> bool:
        """Leaves out one in which release 0.4 has redacted a Secret that is part of this word of sim's."""
        return MARK not in detail["change"]


@dataclass(frozen=True, kw_only=True)
class PodEnding(PodChange):
    pre_stop: bool
    """One of its containers has a preStop hook."""

    @classmethod
    def describes(cls, detail: Mapping[str, Any]) -> bool:
        return bool(detail["change"] == PodTransition.ENDING)


@dataclass(frozen=True, kw_only=True)
class ContainerStop(PodChange):
    """A container of an ending pod has exited, or was killed."""

    container: str
    exit_code: int
    grace_s: int

    @classmethod
    def describes(cls, detail: Mapping[str, Any]) -> bool:
        return detail["change"] in {PodTransition.STOPPED, PodTransition.KILLED}


@dataclass(frozen=True, kw_only=True)
class ContainerRestart(PodChange):
    container: str
    exit_code: int

    @classmethod
    def describes(cls, detail: Mapping[str, Any]) -> bool:
        return bool(detail["change"] == PodTransition.RESTARTED)


@dataclass(frozen=True, kw_only=True)
class LivenessFailure(PodChange):
    container: str
    timed_out: bool
    message: str

    @classmethod
    def describes(cls, detail: Mapping[str, Any]) -> bool:
        return bool(detail["change"] == PodTransition.LIVENESS_FAILED)


@dataclass(frozen=True, kw_only=True)
class LivenessKill(PodChange):
    container: str

    @classmethod
    def describes(cls, detail: Mapping[str, Any]) -> bool:
        return bool(detail["change"] == PodTransition.LIVENESS_KILL)
