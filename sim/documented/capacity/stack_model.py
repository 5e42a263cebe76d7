"""Models a stack as it ran as a queueing network: its containers with their limits, and the machine they share."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from statistics import median

from sim.checks.operations import LIMITS, MACHINE, MIX, REST
from sim.checks.statistics.load_history import loads
from sim.checks.statistics.load_steps import STEP
from sim.documented.capacity.calibration import Latency
from sim.documented.capacity.demands import BEYOND, Demands, Level, TooLittleError, demands_of, levels_of
from sim.documented.capacity.network import Network, StationLoad
from sim.documented.capacity.stations import Station
from sim.history import Observation, Outcome, only

THE_MACHINE = "the machine"
MOST_UNEVEN = 20.0
"""Longer waits are caused by a stall, not by the rate."""
LOW_SHARE = 2 / 3
"""Rates up to this share of the lowest failed rate count as low: no resource is saturated yet."""


@dataclass(frozen=True, slots=True)
class StackModel:
    """``levels`` are all measured rates; ``costed`` are those from which the costs were derived.

    ``low_demands`` are the costs that the low rates alone give, up to ``low_per_s``.
    """

    demands: Demands
    low_demands: Demands
    low_per_s: float
    levels: tuple[Level, ...]
    costed: tuple[Level, ...]
    idle_cores: Mapping[str, float]
    cores: int
    network: Network

    def foreign_cores(self, rate_per_s: float) -> float | None:
        """Cores used by other processes at the first measured rate from this one on; None if that was not measured."""
        return next((level.foreign_cores for level in self.levels if level.rate_per_s >= rate_per_s), None)

    def beside(self, foreign_cores: float) -> Network:
        """The network on a machine where other processes use this many cores."""
        machine = self.network.loads.get(THE_MACHINE)
        if machine is None:
            return self.network
        taken = min(machine.idle_cores + foreign_cores, 0.99 * machine.station.cores)
        loads = {**self.network.loads, THE_MACHINE: replace(machine, idle_cores=taken)}
        return replace(self.network, loads=loads)

    def cores_at(self, rate_per_s: float, deployment: str | None = None) -> float:
        """The cores that platform and generator, or one deployment, use by the low rates' costs, idle included."""
        cores = rate_per_s * self.low_demands.cpu_s_at(rate_per_s)
        if deployment is None:
            return cores + sum(self.idle_cores.values())
        return cores * self.low_demands.shares.get(deployment, 0.0) + self.idle_cores.get(deployment, 0.0)


def build_stack_model(observations: Sequence[Observation], broken_per_s: float = math.inf) -> StackModel:
    """Builds the model from one history. Raises TooLittleError, and ValueError for unreadable observations."""
    seen = [o for o in observations if o.outcome is Outcome.OK]
    machine = next((o.detail for o in only(seen, MACHINE)), None)
    rests, limits, levels, mix = only(seen, REST), only(seen, LIMITS), levels_of(seen), only(seen, MIX)
    if machine is None or not rests or not limits or not levels or not mix:
        parts = {"machine": machine, "servers at rest": rests, "limits": limits, "rates": levels, "visits": mix}
        raise TooLittleError(f"not on record: {', '.join(what for what, found in parts.items() if not found)}")
    idle_cores: dict[str, float] = {}
    for o in rests:
        name = str(o.detail["deployment"])
        idle_cores[name] = idle_cores.get(name, 0.0) + float(o.detail["cores"])
    low = tuple(level for level in levels if level.rate_per_s <= LOW_SHARE * broken_per_s) or levels[:1]
    if not all(level.answered for level in low):
        raise TooLittleError(f"nothing was answered at {low[0].rate_per_s:g} requests/s")
    costed = (*low, *_cheaper(low[-1], [level for level in levels if level.rate_per_s < broken_per_s], idle_cores))
    # Near the knee the machine is full: above it, requests share no more work than they do there.
    beyond = 1.0 if math.isfinite(broken_per_s) else BEYOND
    demands, low_demands = demands_of(costed, idle_cores, beyond=beyond), demands_of(low, idle_cores)
    cores = int(machine["cores"])
    network = _network(demands, idle_cores, limits, cores, low[0].latency)
    even = StackModel(demands, low_demands, low[-1].rate_per_s, levels, costed, idle_cores, cores, network)
    unevenness = _unevenness(even, low[-1], _usual_p99_s(seen, low[-1]))
    return replace(even, network=replace(network, unevenness=unevenness))


def _cheaper(low: Level, carried: Sequence[Level], idle_cores: Mapping[str, float]) -> tuple[Level, ...]:
    """The rates above the low ones at which a request costs less than there.

    On a machine that is nearly full, requests wait together and are then handled together, above all by the broker: in
    seven runs a request cost 5 to 33 % less than at two thirds of the knee, which the low rates do not predict. A
    higher cost is left out: it comes from contention, and would hide the bottleneck that the model is meant to reveal.
    """
    idle = sum(idle_cores.values())
    most_cpu_s = low.request_cpu_s(idle)
    above = (level for level in carried if level.rate_per_s > low.rate_per_s and level.answered)
    return tuple(level for level in above if level.request_cpu_s(idle) < most_cpu_s)


def _usual_p99_s(seen: Sequence[Observation], level: Level) -> float:
    """The median of the 99th percentiles of a level's seconds, because a single stall would distort the overall one."""
    steps = [step for name, step in loads(seen).items() if name.startswith(STEP)]
    of_rate = [step.seconds for step in steps if step.rate_per_s == level.rate_per_s]
    p99_s = [second.latencies.quantile_s(0.99) for second in (of_rate[-1] if of_rate else ())]
    return median(p99_s) if p99_s else level.latency.p99_s


def _unevenness(even: StackModel, top: Level, usual_p99_s: float) -> float:
    """Compares measured with predicted waiting time at the highest low rate, beside other processes."""
    network = even.beside(top.foreign_cores or 0.0)
    predicted_s = network.latency(top.answered_per_s).p99_s - network.base.p99_s
    waited_s = usual_p99_s - network.base.p99_s
    if not 0 < predicted_s < math.inf:
        return 1.0
    return min(MOST_UNEVEN, max(1.0, waited_s / predicted_s))


def _network(
    demands: Demands, idle_cores: Mapping[str, float], limits: Sequence[Observation], cores: int, base: Latency
) -> Network:
    whole = float(cores) or math.inf
    loads: dict[str, StationLoad] = {}
    for o in limits:
        name, pods = str(o.detail["deployment"]), int(o.detail["pods"])
        each = min(float(o.detail["threads"]), float(o.detail["limit_cores"]) or whole, whole)
        station = Station.of(each, pods)
        loads[name] = _load(station, demands, demands.shares.get(name, 0.0), idle_cores.get(name, 0.0))
    if cores:  # a remote engine's machine is not visible
        loads[THE_MACHINE] = _load(Station.of(whole, 1), demands, 1.0, sum(idle_cores.values()))
    return Network(loads, base)


def _load(station: Station, demands: Demands, share: float, idle_cores: float) -> StationLoad:
    cpu_s = share * demands.whole_cpu_s
    return StationLoad(station, cpu_s, idle_cores, demands.efficiency_slope, cpu_s / demands.most_efficiency)
