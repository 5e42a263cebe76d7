"""Estimates on two cores for scenarios that state no duration. A measured one counts first."""

from __future__ import annotations

from dataclasses import replace
from fnmatch import fnmatchcase

from sim.scenario import Scenario

_ESTIMATED_S = {
    "isolation/*-under-policies": 15,
    "isolation/mutations*": 90,
    "as-written/disruption-budget": 30,
    "platform/bad-messages": 90,
    "platform/service-trouble": 60,
    "platform/orders-killed-at-commit": 120,
    "observability/state-*": 15,
    "recovery/*": 20,
    "secrets/rotation*": 90,
    "secrets/store-away": 60,
    "limits/rabbitmq": 180,
    "limits/*": 25,
    "throughput/broker-delivery": 23,
    "throughput/requests": 30,
    "throughput/gateway": 45,
    "throughput/knee": 60,
    "throughput/capacity-model": 120,
    "throughput/autoscaling-live": 110,
    "throughput/broker-loss": 130,
    "kubernetes/*": 15,
}
"""From their segments, their waits and what they restart. The first pattern that matches counts."""


def with_duration(scenario: Scenario) -> Scenario:
    if scenario.expected_duration_s:
        return scenario
    found_s = next((seconds for pattern, seconds in _ESTIMATED_S.items() if fnmatchcase(scenario.name, pattern)), 0)
    return replace(scenario, expected_duration_s=float(found_s)) if found_s else scenario
