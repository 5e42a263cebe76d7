"""The replicas needed for one resource: pods * utilisation / target, with safe assumptions for missing metrics."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sim.documented.autoscaling.model import (
    CPU,
    MetricUnavailable,
    PodPhase,
    ScaledPod,
    Timing,
    Usage,
    UtilizationTarget,
)


@dataclass(frozen=True, slots=True)
class Grouped:
    """Pods by the state of their metrics. Failed and terminating pods are in no group."""

    ready: frozenset[str]
    unready: frozenset[str]
    missing: frozenset[str]


@dataclass(frozen=True, slots=True)
class Proposal:
    """``percent`` is the average utilisation of the pods that count, in whole per cent, rounded down."""

    replicas: int
    percent: int


def group(
    pods: Sequence[ScaledPod], usage: Mapping[str, Usage], resource: str, timing: Timing, now_s: float
) -> Grouped:
    """Pending pods are unready. For CPU, starting pods are too, because start-up usage does not indicate load."""
    ready, unready, missing = set(), set(), set()
    for pod in pods:
        if pod.deleting or pod.phase is PodPhase.FAILED:
            continue
        seen = usage.get(pod.name)
        if pod.phase is PodPhase.PENDING:
            unready.add(pod.name)
        elif seen is None:
            missing.add(pod.name)
        elif resource == CPU and _is_starting(pod, seen, timing, now_s):
            unready.add(pod.name)
        else:
            ready.add(pod.name)
    return Grouped(frozenset(ready), frozenset(unready), frozenset(missing))


def _is_starting(pod: ScaledPod, seen: Usage, timing: Timing, now_s: float) -> bool:
    if pod.ready_changed_s is None or pod.started_s is None:
        return True
    if pod.started_s + timing.cpu_initialisation_s > now_s:
        # Not ready, or no complete window measured since readiness last changed.
        return not pod.ready or seen.at_s < pod.ready_changed_s + seen.window_s
    # Never ready: its readiness changed only once, at the start.
    return not pod.ready and pod.started_s + timing.initial_readiness_delay_s > pod.ready_changed_s


def propose(
    current: int,
    target: UtilizationTarget,
    pods: Sequence[ScaledPod],
    usage: Mapping[str, Usage],
    *,
    timing: Timing,
    now_s: float,
) -> Proposal:
    """Calculate the replicas for one resource. Raises MetricUnavailable when it has no usable metrics."""
    if not usage:
        raise MetricUnavailable(f"no metrics for resource {target.resource}")
    if not pods:
        raise MetricUnavailable("no pods")
    grouped = group(pods, usage, target.resource, timing, now_s)
    requests = _requests(pods, target.resource)
    # Metrics of pods that no longer exist are counted as long as their requests are known.
    ignored = grouped.unready | {p.name for p in pods if p.deleting or p.phase is PodPhase.FAILED}
    counted = {name: seen.milli for name, seen in usage.items() if name not in ignored}
    if not counted:
        raise MetricUnavailable("no metrics for any ready pod")
    ratio, percent = _ratio(counted, requests, target.percent)
    scale_up_held = bool(grouped.unready) and ratio > 1.0
    if not scale_up_held and not grouped.missing:
        within = abs(1.0 - ratio) <= timing.tolerance
        return Proposal(current if within else math.ceil(ratio * len(grouped.ready)), percent)
    assumed = _assumed(ratio, target, grouped, requests, scale_up_held=scale_up_held)
    counted |= assumed
    again, _ = _ratio(counted, requests, target.percent)
    replicas = math.ceil(again * len(counted))
    turned = (ratio < 1.0 < again) or (again < 1.0 < ratio)
    against = (again < 1.0 and replicas > current) or (again > 1.0 and replicas < current)
    keep = abs(1.0 - again) <= timing.tolerance or turned or against
    return Proposal(current if keep else replicas, percent)


def _assumed(
    ratio: float, target: UtilizationTarget, grouped: Grouped, requests: Mapping[str, int], *, scale_up_held: bool
) -> dict[str, int]:
    """Assumed usage of pods without metrics.

    When scaling up none; when scaling down their whole request, or the target if that is higher.
    """
    assumed: dict[str, int] = {}
    if ratio < 1.0:
        assumed |= {name: requests[name] * max(100, target.percent) // 100 for name in grouped.missing}
    elif ratio > 1.0:
        assumed |= dict.fromkeys(grouped.missing, 0)
    if scale_up_held:
        assumed |= dict.fromkeys(grouped.unready, 0)
    return assumed


def _ratio(usage: Mapping[str, int], requests: Mapping[str, int], percent: int) -> tuple[float, int]:
    """(utilisation / target, utilisation). Like Kubernetes, truncate utilisation to whole per cent before dividing."""
    known = [name for name in usage if name in requests]
    requested = sum(requests[name] for name in known)
    if requested == 0:
        raise MetricUnavailable("no metrics returned matched known pods")
    utilisation = sum(usage[name] for name in known) * 100 // requested
    return utilisation / percent, utilisation


def _requests(pods: Sequence[ScaledPod], resource: str) -> dict[str, int]:
    for pod in pods:
        if resource not in pod.requests_milli:
            raise MetricUnavailable(f"missing request for {resource} of pod {pod.name}")
    return {pod.name: pod.requests_milli[resource] for pod in pods}
