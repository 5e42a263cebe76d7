"""What a pod of each changed program takes for the same requests, just after its start on either side."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from http import HTTPStatus

from sim.cluster.nodes.pods import read_pressures
from sim.cluster.probing.http_clients import HttpClient
from sim.cluster.resources import uid_of
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.checks.survives.upgrade.side_effects import needs_more_memory
from sim.verify.cluster.deployed import Deployed
from sim.verify.events.upgrade import CostCompared, RequestCost
from sim.verify.observers.http.http_requests import ask, reachable_routes
from sim.verify.observers.http.request_paths import ServicePath
from sim.verify.observers.load.containers import Containers, RunningContainer
from sim.verify.options import LiveOptions

_MAX_PATHS = 4
_ROUNDS = 3
"""The cheapest counts: a first request, a compiler or a garbage collection only ever adds."""
_ROUND_S, _MIN_REQUESTS, _MAX_REQUESTS = 0.4, 2, 25
_GROWTH_TIMEOUT_S = 20.0
_MIB = 2**20

_Path = tuple[int, str]
"""The port of a Service, and the path."""


@dataclass(slots=True)
class PodCost:
    workload: Workload
    containers: Sequence[RunningContainer]
    cpu_ms: dict[_Path, float] = field(default_factory=dict)
    """For one request."""
    memory_mib: float = 0.0
    contention: tuple[tuple[float, ...], ...] = ()

    def read_memory(self) -> None:
        holdings = (running.group.holdings(()) for running in self.containers)
        self.memory_mib = sum(held["memory_bytes"] for held in holdings if held) / _MIB


Costs = Mapping[ObjectId, PodCost]


def measure_costs(platform: Deployed, options: LiveOptions, programs: Collection[ObjectId]) -> Costs:
    """Measures one pod of each of these that runs. Raises SimError."""
    running = [each for each in platform.running() if each.id in programs and each in platform.programs()]
    costs = [cost for workload in running if (cost := _first_pod(platform, workload))]
    if not costs:
        return {}
    platform.say("measuring the CPU and memory of what has changed")
    routes = sorted(reachable_routes(platform, options), key=lambda route: (not route.is_named, route.probe))
    own_routes = {cost.workload.id: [each for each in routes if each.leads_to(cost.workload)] for cost in costs}
    began_s = platform.recorder.clock.now_s()
    for index in range(_MAX_PATHS):
        turn = [(cost, own[index]) for cost in costs if index < len(own := own_routes[cost.workload.id])]
        _measure_requests(platform, turn)
    for cost in costs:
        cost.read_memory()
        cost.contention = platform.contention(began_s)
    return {cost.workload.id: cost for cost in costs}


def _first_pod(platform: Deployed, workload: Workload) -> PodCost | None:
    containers = Containers(platform).of([workload])
    own = [running for running in containers if uid_of(running.pod) == uid_of(containers[0].pod)]
    return PodCost(workload, own) if own else None


def _measure_requests(platform: Deployed, turn: Sequence[tuple[PodCost, ServicePath]]) -> None:
    """One path of each pod, side by side. A path that fails has no cost."""
    counts = dict.fromkeys(range(len(turn)), _MIN_REQUESTS)
    spent_ms: dict[int, list[float]] = {number: [] for number in counts}
    for _ in range(_ROUNDS + 1):
        numbers = list(counts)
        before_s = [_cpu_s(turn[number][0]) for number in numbers]
        answers = ask(platform, [_client(*turn[number], counts[number]) for number in numbers])
        for client, number in enumerate(numbers):
            own = [answer for answer in answers if answer.client == client]
            if not own or any(answer.failure or answer.status >= HTTPStatus.BAD_REQUEST for answer in own):
                del counts[number]
                continue
            spent_ms[number].append(1000 * (_cpu_s(turn[number][0]) - before_s[client]) / len(own))
            fitting = int(_ROUND_S / max(min(answer.latency_s for answer in own), _ROUND_S / _MAX_REQUESTS))
            counts[number] = max(_MIN_REQUESTS, fitting)
    for number in counts:
        cost, route = turn[number]
        if min(spent_ms[number]) > 0:  # or else it was restarted
            cost.cpu_ms[route.port.number, route.path] = min(spent_ms[number][1:])


def _client(cost: PodCost, route: ServicePath, count: int) -> HttpClient:
    address = cost.containers[0].pod["status"]["podIP"]
    return HttpClient(address, route.port.target_in(cost.workload) or route.port.number, [route.request], count)


def _cpu_s(cost: PodCost) -> float:
    pressures = read_pressures([running.group for running in cost.containers])
    return sum(pressure["cpu_s"] for pressure in pressures if pressure)


def compare_costs(old_platform: Deployed, old: Costs, new: Costs) -> Iterator[CostCompared]:
    """An old pod that seems to need less memory gets time to grow: it may be Ready before it has loaded."""
    both = sorted(old.keys() & new.keys())

    def has_caught_up() -> bool:
        smaller = [old[each] for each in both if needs_more_memory(old[each].memory_mib, new[each].memory_mib)]
        for cost in smaller:
            cost.read_memory()
        return not smaller

    poll(has_caught_up, old_platform.recorder.clock, deadline_s=_GROWTH_TIMEOUT_S, poll_s=1.0)
    for program in both:
        before, after = old[program], new[program]
        requests = (
            RequestCost(path=path, old_cpu_ms=round(before.cpu_ms[port, path], 2), new_cpu_ms=round(cpu_ms, 2))
            for (port, path), cpu_ms in after.cpu_ms.items()
            if (port, path) in before.cpu_ms
        )
        if before.memory_mib and after.memory_mib:
            yield CostCompared(
                target=str(program),
                outcome=Outcome.OK,
                requests=tuple(requests),
                old_memory_mib=round(before.memory_mib, 1),
                new_memory_mib=round(after.memory_mib, 1),
                old_contention=before.contention,
                new_contention=after.contention,
            )
