"""Measured costs of requests: the CPU time of each component for each kind of visit, with place and date."""

from __future__ import annotations

import functools
import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from sim.documented.record import plain
from sim.errors import BadInput
from sim.support.stored_files import read_text

SCHEMA = 1
HOW_TO_CALIBRATE = "sim up with your service (sim docs own-services), then sim capacity --calibrate"
_AGAIN = "sim capacity --calibrate measures the costs again"


@dataclass(frozen=True, slots=True)
class Visit:
    """One kind of visit: its weight in the mix, its requests and pauses, and the cost of one request.

    ``cpu_s`` by deployment is the mean over this visit's requests, including work done later.
    """

    weight: float
    requests: float
    think_s: float
    sampled: int
    cpu_s: Mapping[str, float]


@dataclass(frozen=True, slots=True)
class Latency:
    """Latencies of the whole mix at the low rate of the measurement, in seconds."""

    mean_s: float
    p50_s: float
    p95_s: float
    p99_s: float


@dataclass(frozen=True, slots=True)
class Calibration:
    """``idle_cores`` and ``memory_bytes`` by deployment, for one idle pod; ``fidelity`` by component.

    ``journeys``: the names of those that were sent; empty for the shop's usual mix. ``uses_contract``: some of
    their requests were those of the services' contract.
    """

    measured_at: str
    host: str
    cores: int
    environment: str
    fidelity: Mapping[str, str]
    rate_per_s: float
    latency: Latency
    visits: Mapping[str, Visit]
    idle_cores: Mapping[str, float]
    memory_bytes: Mapping[str, int]
    notes: tuple[str, ...] = ()
    journeys: tuple[str, ...] = ()
    uses_contract: bool = True
    schema: int = field(default=SCHEMA)

    @property
    def requests_per_visit(self) -> float:
        weights = sum(v.weight for v in self.visits.values())
        return sum(v.weight * v.requests for v in self.visits.values()) / weights

    @property
    def think_s_per_request(self) -> float:
        """The average pause before a request over the mix."""
        weights = sum(v.weight for v in self.visits.values())
        return sum(v.weight * v.think_s for v in self.visits.values()) / weights / self.requests_per_visit

    def shares(self) -> Mapping[str, float]:
        """The share of each kind of visit in all requests."""
        requests = {name: v.weight * v.requests for name, v in self.visits.items()}
        return {name: count / sum(requests.values()) for name, count in requests.items()}

    def cpu_s(self) -> Mapping[str, float]:
        """The CPU time of one average request, by deployment."""
        spent: dict[str, float] = {}
        for name, share in self.shares().items():
            for deployment, cpu_s in self.visits[name].cpu_s.items():
                spent[deployment] = spent.get(deployment, 0.0) + share * cpu_s
        return spent

    def to_json(self) -> str:
        return json.dumps(plain(self), sort_keys=True, indent=2, ensure_ascii=False, allow_nan=False) + "\n"


def parse_calibration(text: str, source: str) -> Calibration:
    """Raises BadInput with ``source`` and the first problem."""
    try:
        found = _adapter().validate_json(text)
    except (ValidationError, RecursionError) as error:
        raise BadInput(f"{source}: no calibration ({_first_problem(error)}).", next_step=_AGAIN) from error
    if found.schema != SCHEMA:
        raise BadInput(f"{source}: its schema is {found.schema}; this sim reads {SCHEMA}.", next_step=_AGAIN)
    wrong = _inconsistency(found)
    if wrong:
        raise BadInput(f"{source}: no calibration ({wrong}).", next_step=_AGAIN)
    return found


def _first_problem(error: ValidationError | RecursionError) -> str:
    if isinstance(error, RecursionError):
        return "nested too deeply"
    problem = error.errors(include_url=False, include_context=False, include_input=False)[0]
    return f"{'.'.join(map(str, problem['loc']))}: {problem['msg']}".lstrip(": ")


def _inconsistency(found: Calibration) -> str:
    if not found.visits or not any(v.weight > 0 for v in found.visits.values()):
        return "no visits with a weight"
    for name, visit in found.visits.items():
        if visit.requests < 1 or visit.weight < 0 or visit.think_s < 0:
            return f"visits.{name}: requests, weight or think_s is too low"
        if any(not 0 <= cost < 3600 for cost in visit.cpu_s.values()):
            return f"visits.{name}.cpu_s: not a valid cost"
    return "" if any(found.cpu_s().values()) else "all costs are zero"


def read_calibration(path: Path) -> Calibration:
    return parse_calibration(read_text(path), str(path))


@functools.cache
def _adapter() -> TypeAdapter[Calibration]:
    return TypeAdapter(Calibration)
