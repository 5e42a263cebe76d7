"""The one figure that a reader looks for first in a scenario's result."""

from __future__ import annotations

from sim.documented.record import ScenarioResult
from sim.documented.report.rates import held_text
from sim.report.labels import duration_text, number_text
from sim.verdict import Status


def key_number(result: ScenarioResult) -> str:
    """Such as ``RTO 257 ms, 0 lost``. Empty if the scenario measured none of the numbers known here.

    Also empty for UNKNOWN: "0 lost" without evidence would read like a pass.
    """
    if result.verdict is Status.UNKNOWN:
        return ""
    if result.rates:
        capacities = [rate.capacity for rate in result.rates if rate.capacity]
        lowest = min(capacities, key=lambda capacity: capacity.held_per_s, default=None)
        return f"held {held_text(lowest)}" if lowest and lowest.held_per_s else ""
    return _key_number(result)


def _key_number(result: ScenarioResult) -> str:
    numbers = result.numbers
    if "fired_after_ms" in numbers:  # an alert's scenario also has an RTO, which is only the time until it resolves
        return f"fired after {_duration(numbers['fired_after_ms'])}"
    recovery = []
    if "rto_ms" in numbers:
        delay = f" + {result.probe_delay_s:g} s probe delay" if result.probe_delay_s else ""
        recovery.append(f"RTO {_duration(numbers['rto_ms'])}{delay}")
    if "lost" in numbers:
        recovery.append(f"{number_text(numbers['lost'])} lost")
    if recovery:
        return ", ".join(recovery)
    if "knee_per_s" in numbers:
        return f"knee at {number_text(round(numbers['knee_per_s']))}/s"
    if "achieved_per_s" in numbers:
        latency = f", p99 {_duration(numbers['p99_ms'])}" if "p99_ms" in numbers else ""
        minimum = "min. " if result.verdict is Status.PASS else ""  # the rate is fixed, so more may be possible
        return f"{minimum}{number_text(round(numbers['achieved_per_s']))}/s{latency}"
    if "breaches" in numbers:
        return f"{number_text(numbers['breaches'])} {'breach' if numbers['breaches'] == 1 else 'breaches'}"
    return ""


def _duration(milliseconds: float) -> str:
    return duration_text(milliseconds / 1000) if milliseconds else "0 ms"
