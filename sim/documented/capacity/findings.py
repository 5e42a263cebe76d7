"""Problems in the document's autoscaling table: maxima that are never reached or useless, limits that are too low."""

from __future__ import annotations

import math
from dataclasses import dataclass
from enum import StrEnum

from sim.documented.capacity.forecast import CapacityModel, Forecast
from sim.documented.capacity.stand_ins import Unpredicted

_HALVINGS = 40
_WORTH_SAYING = 1.0001
_NOT_PREDICTED = {
    Unpredicted.STAND_IN: "may saturate sooner: a stand-in ran in its place, so nothing is predicted for it",
    Unpredicted.LOADED_BY_STAND_INS: "may saturate sooner: stand-ins gave it work, so nothing is predicted for it",
    Unpredicted.UNMEASURED: "may saturate sooner: the calibrated stack had nothing of that name",
}


class CapacityProblem(StrEnum):
    UNREACHABLE = "unreachable maximum"
    NEVER_ACTS = "autoscaler never acts"
    LIMITING = "maximum too low"
    SINGLE = "cannot be scaled"
    LIMIT = "limit too small"
    MEMORY = "memory"
    STAND_IN = Unpredicted.STAND_IN.value
    LOADED_BY_STAND_INS = Unpredicted.LOADED_BY_STAND_INS.value
    UNMEASURED = Unpredicted.UNMEASURED.value
    NO_TRAFFIC = "no traffic in this mix"


@dataclass(frozen=True, slots=True)
class CapacityFinding:
    """``names`` are the deployments to which the sentence applies."""

    kind: CapacityProblem
    names: tuple[str, ...]
    text: str


def findings(platform: CapacityModel, forecast: Forecast, p99_bound_s: float) -> tuple[CapacityFinding, ...]:
    """The findings by importance: what limits the platform, unused maxima, idle deployments, unknown costs."""
    found = [
        *_stops(platform, forecast),
        *_limits(platform, forecast, p99_bound_s),
        *_maxima(platform, forecast),
        *_memory(platform),
    ]
    idle = tuple(row.deployment.name for row in forecast.rows if row.deployment.autoscaler and row.is_idle)
    if idle:
        found.append(
            CapacityFinding(
                CapacityProblem.NO_TRAFFIC, idle, "receives no requests in this mix, so its capacity is unknown"
            )
        )
    return (*found, *not_predicted(platform))


def not_predicted(platform: CapacityModel) -> list[CapacityFinding]:
    """The deployments that the calibration says nothing about, by the reason."""
    found = []
    for why, text in _NOT_PREDICTED.items():
        if names := tuple(name for name, reason in platform.left_out.items() if reason is why):
            found.append(CapacityFinding(CapacityProblem(why.value), names, text))
    return found


def _stops(platform: CapacityModel, forecast: Forecast) -> list[CapacityFinding]:
    row = forecast.row(forecast.bottleneck)
    deployment, ceiling = row.deployment, forecast.ceiling_per_s
    if math.isinf(ceiling):
        return []
    first = "first of those predicted" if platform.left_out else "first"
    if deployment.autoscaler:
        text = f"saturates {first}, at {ceiling:.0f} requests/s with all its {deployment.most_pods} pods"
        kind = CapacityProblem.LIMITING
    else:
        pods = "its one pod" if deployment.pods == 1 else f"its {deployment.pods} pods"
        text = (
            f"saturates {first}, at {ceiling:.0f} requests/s: nothing scales {pods} of {deployment.pod_cores:g} cores"
        )
        kind = CapacityProblem.SINGLE
    if forecast.rate_per_s * _WORTH_SAYING > ceiling:
        needed = platform.load(deployment.name, deployment.most_pods)
        cores = forecast.rate_per_s * needed.cpu_s + needed.idle_cores
        text += f"; {forecast.rate_per_s:.0f}/s need {cores:.1f} cores of it"
    return [CapacityFinding(kind, (deployment.name,), text)]


def _limits(platform: CapacityModel, forecast: Forecast, p99_bound_s: float) -> list[CapacityFinding]:
    """CPU limits below one core make every single request slow, even without any load."""
    alone = platform.at_most().latency(0.0)
    if alone.p99_s <= p99_bound_s:
        return []
    slow = sorted(
        (r for r in forecast.rows if r.cpu_s > 0 and r.deployment.pod_cores < 1), key=lambda r: r.deployment.pod_cores
    )
    names = tuple(r.deployment.name for r in slow[:3])
    promised = f"{1000 * p99_bound_s:.0f} ms is the objective"
    text = f"a single request takes {1000 * alone.p99_s:.0f} ms (p99) under these CPU limits; {promised}"
    return [CapacityFinding(CapacityProblem.LIMIT, names, text)]


def _maxima(platform: CapacityModel, forecast: Forecast) -> list[CapacityFinding]:
    """The number of pods that each autoscaler reaches when the platform saturates."""
    ceiling = forecast.ceiling_per_s
    if math.isinf(ceiling):
        return []
    never: list[str] = []
    found = []
    for row in forecast.rows:
        deployment = row.deployment
        if deployment.autoscaler is None or row.cpu_s <= 0 or deployment.name == forecast.bottleneck:
            continue
        pods = platform.pods_at(deployment.name, ceiling)
        if pods <= deployment.autoscaler.min_replicas:
            never.append(deployment.name)
        elif pods < deployment.most_pods:
            reached = _rate_of_maximum(platform, deployment.name)
            text = (
                f"has {pods} of at most {deployment.most_pods} pods when {forecast.bottleneck} saturates;"
                f" the maximum would take {reached:.0f} requests/s"
            )
            found.append(CapacityFinding(CapacityProblem.UNREACHABLE, (deployment.name,), text))
    if never:
        text = f"is still at its minimum when {forecast.bottleneck} saturates: its maximum is never used"
        found.append(CapacityFinding(CapacityProblem.NEVER_ACTS, tuple(never), text))
    return found


def _rate_of_maximum(platform: CapacityModel, name: str) -> float:
    """The lowest rate at which the autoscaler reaches its maximum."""
    most = platform.deployments[name].most_pods
    low, high = 0.0, 2 * platform.load(name, most).ceiling_per_s()
    for _ in range(_HALVINGS):
        middle = (low + high) / 2
        low, high = (low, middle) if platform.pods_at(name, middle) >= most else (middle, high)
    return high


def _memory(platform: CapacityModel) -> list[CapacityFinding]:
    """Idle memory usage above the autoscaler's target: it adds pods, but each new pod uses as much memory."""
    found = []
    for name, deployment in platform.deployments.items():
        used, limit = platform.calibration.memory_bytes.get(name, 0), deployment.limit_memory_bytes
        requested = deployment.request_memory_bytes
        if limit and used > limit:
            text = f"uses {used / 2**20:.0f} MiB when idle, {limit / 2**20:.0f} MiB is the limit: it is OOMKilled"
            found.append(CapacityFinding(CapacityProblem.MEMORY, (name,), text))
        elif requested and platform.pods_at(name, 0.0) > deployment.pods:
            text = f"uses {100 * used / requested:.0f} % of its memory when idle: it scales to its maximum without load"
            found.append(CapacityFinding(CapacityProblem.MEMORY, (name,), text))
    return found
