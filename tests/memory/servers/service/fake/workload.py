"""Adds up the CPU time and duration of the in-memory shop's requests, for the pods' CPU usage and metrics."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field

from tests.memory.servers.processes import FakeProcesses

GATEWAY_CPU_S = 0.0042
HANDLER_CPU_S = 0.0005
"""CPU seconds per request, used by the gateway and by the service's handler."""


_UNROUTED = "none"
_QUICK_S = 1.0
"""The only bound between the buckets of the modelled histograms."""


@dataclass(slots=True)
class Tally:
    count: int = 0
    seconds: float = 0.0
    quick: int = 0

    def add(self, seconds: float) -> None:
        self.count += 1
        self.seconds += seconds
        if seconds <= _QUICK_S:
            self.quick += 1


@dataclass(slots=True)
class Workload:
    """``handled``: pod → time in its handlers. ``answered``: service → time until the gateway answered.

    ``slow_s``: service → additional duration of its handlers, without CPU use. ``replied`` and ``passed_on`` count
    replies by status: those of each pod, and those that the gateway gave for each service.
    """

    processes: FakeProcesses
    slow_s: dict[str, float] = field(default_factory=dict)
    handled: dict[str, Tally] = field(default_factory=dict)
    answered: dict[str, Tally] = field(default_factory=dict)
    replied: Counter[tuple[str, int]] = field(default_factory=Counter)
    passed_on: Counter[tuple[str, int]] = field(default_factory=Counter)

    def handling_s(self, service: str) -> float:
        return HANDLER_CPU_S + self.slow_s.get(service, 0.0)

    def work(self, gateway: str, service: str, pod: str, seconds: float) -> None:
        """Record one request that ``gateway`` answered after ``seconds`` and ``pod`` handled."""
        self.processes[gateway].cpu_s += GATEWAY_CPU_S
        self.processes[pod].cpu_s += HANDLER_CPU_S
        self.handled.setdefault(pod, Tally()).add(self.handling_s(service))
        self.answered.setdefault(service, Tally()).add(seconds)

    def page(self, pod: str, *, gateway: bool) -> str:
        """The pod's request metrics in Prometheus' text format."""
        if gateway:
            name = "gateway_http_request_duration_seconds"
            answered = self.answered or {_UNROUTED: Tally()}
            times = "".join(_lines(name, f'service="{key}"', tally) for key, tally in sorted(answered.items()))
            passed_on = self.passed_on or {(_UNROUTED, 404): 0}
            times += 'service_dependency_up{dependency="rabbitmq"} 1\nservice_cache_rejections_total 0\n'
            return times + "".join(
                f'gateway_http_requests_total{{service="{service}",status="{status}"}} {count}\n'
                for (service, status), count in sorted(passed_on.items())
            )
        times = _lines("service_request_duration_seconds", 'route="any"', self.handled.get(pod, Tally()))
        return times + "".join(
            f'service_requests_total{{route="any",status="{status}"}} {count}\n'
            for (replying, status), count in sorted(self.replied.items())
            if replying == pod
        )


def _lines(name: str, labels: str, tally: Tally) -> str:
    buckets = ((_QUICK_S, tally.quick), ("+Inf", tally.count))
    return f"{name}_sum{{{labels}}} {tally.seconds}\n{name}_count{{{labels}}} {tally.count}\n" + "".join(
        f'{name}_bucket{{{labels},le="{bound}"}} {count}\n' for bound, count in buckets
    )
