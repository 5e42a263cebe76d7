"""Reads the load tests at a rising rate from a history. A flow is the load on one server, one journey, or the checkout.

Operations: ``intent`` lists the ``flows`` that are to be measured. Each has a ``load-flow`` (:class:`FlowTerms`),
and a ``stage`` for each of its rates (:class:`StageEntry`), which names a ``segment``.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

import msgspec

from sim.checks import operations as ops
from sim.checks.climb.stage import Stage
from sim.checks.statistics.load_history import Load, loads
from sim.history import Observation, only
from sim.rate_results import RateResult
from sim.support.contention import Contention
from sim.support.settings.objectives import Objective

RISING_RATE = "rising-rate"
"""Among the ``tries`` of the ``intent``. Releases up to 0.7 sent one fixed rate instead."""


class Purpose(StrEnum):
    """Why a stage was sent. The values begin the names of their segments."""

    OBJECTIVE = "measured"
    COMPARISON = "compared"
    CLIMB = "climb"


@dataclass(frozen=True, slots=True, kw_only=True)
class FlowTerms:
    """What a flow is, and what it is held to. ``unit`` names its operations, such as "checkouts"."""

    name: str
    label: str
    unit: str
    entry: str
    """The workload that takes the requests."""
    under_test: tuple[str, ...]
    """The workloads whose CPU time is compared."""
    requests_per_operation: int = 1
    is_serial: bool = False
    is_journey: bool = False
    has_control: bool = False
    stands_for: tuple[str, ...] = ()
    objective: Objective
    objective_key: str = ""
    """Empty for the topology's objective."""
    against: str = ""
    earlier: RateResult | None = None
    """Its result in the run ``against``."""
    was_undecided: bool = False
    """That run has tried to measure it, and was UNKNOWN. A flow that it did not have is new, and cannot be worse."""
    other_machine: str = ""
    """How that run's machine differed from this one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StageEntry:
    """``cores``: what the workloads under test used, second by second."""

    flow: str
    purpose: Purpose
    segment: str
    stage: Stage
    cores: tuple[float, ...]


@dataclass(frozen=True, slots=True)
class SentStage:
    purpose: Purpose
    stage: Stage
    cores: tuple[float, ...]
    load: Load


@dataclass(frozen=True, slots=True)
class FlowHistory:
    """Implements :class:`sim.checks.climb.stage.Climbed`."""

    terms: FlowTerms
    sent: tuple[SentStage, ...]

    @property
    def target(self) -> str:
        return self.terms.entry

    @property
    def stages(self) -> Sequence[Stage]:
        return [one.stage for one in self.sent]

    @property
    def workers(self) -> Sequence[str]:
        """A service of the topology consumes its queues itself."""
        return ()

    @property
    def is_serial(self) -> bool:
        return self.terms.is_serial

    def sent_for(self, *purposes: Purpose) -> list[SentStage]:
        return [one for one in self.sent if one.purpose in purposes]


def intended_flows(observations: Sequence[Observation]) -> list[str]:
    """Empty for a history without a rising rate."""
    names = []
    for intent in only(observations, ops.INTENT):
        if RISING_RATE in intent.detail.get("tries", ()):
            names += intent.detail["flows"]
    return names


def flows_in(observations: Sequence[Observation], contention: Contention | None = None) -> dict[str, FlowHistory]:
    """By name. A stage without its segment is left out. Raises ValueError or KeyError for an invalid history."""
    entries = [msgspec.convert(line.detail, StageEntry) for line in only(observations, ops.STAGE)]
    segments = loads(observations) if entries else {}
    flows = {}
    for line in only(observations, ops.LOAD_FLOW):
        terms = msgspec.convert(line.detail, FlowTerms)
        sent = []
        for entry in entries:
            load = segments.get(entry.segment)
            if entry.flow == terms.name and load is not None and load.seconds:
                lost = (contention or Contention()).during(*load.span_s)
                stage = replace(entry.stage, contention=tuple(map(tuple, lost.rows())), lost_s=lost.lost_s())
                sent.append(SentStage(entry.purpose, stage, entry.cores, load))
        flows[terms.name] = FlowHistory(terms, tuple(sent))
    return flows
