"""What gave out first, by the kernel's counters in the stages that did not hold."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum

from sim.checks.climb.rates import has_errors, has_held, has_killed, is_behind, is_slowing, overloads
from sim.checks.climb.stage import Climbed, ContainerUse, Restart, Stage
from sim.checks.timed import shortage_in
from sim.support.wording import mebibytes

_NEARLY_ALL = 0.8
_THROTTLED_SHARE = 0.5
_FULL_MEMORY_SHARE = 0.98
_BUSY_MACHINE_SHARE = 0.8
_BUSY_GENERATOR_CORES = 0.7
_IDLE_CORES = 0.2
FAILS_REQUESTS_S = 3
"""With no core free for so long, requests and probes may time out."""


class LimitingResource(StrEnum):
    CPU = "cpu-limit"
    MEMORY = "memory-limit"
    CONNECTIONS = "connections"
    WORKER = "worker"
    MACHINE = "machine"
    REFUSALS = "refusals"
    APPLICATION = "application"
    NONE = "none"


@dataclass(frozen=True, slots=True)
class Bottleneck:
    """``what`` is a clause, such as "web reached its CPU limit of 100m"."""

    limit: LimitingResource
    what: str
    fix: str = ""

    @property
    def is_of_the_rig(self) -> bool:
        return self.limit in {LimitingResource.MACHINE, LimitingResource.NONE}


def bottleneck_of(climb: Climbed, restarts: Sequence[Restart] = ()) -> Bottleneck:
    """The lowest stage that shows a cause decides."""
    too_high = overloads(climb.stages)
    if not too_high:
        return Bottleneck(LimitingResource.NONE, "sim sent no more")
    causes = (bottleneck_in(stage, climb, restarts) for stage in too_high)
    return next(filter(None, causes), None) or _in_the_application(too_high[0], climb)


def bottleneck_in(stage: Stage, climb: Climbed, restarts: Sequence[Restart] = ()) -> Bottleneck | None:
    """A busy machine lets requests pile up, which then take memory and connections. So it comes before those."""
    return (
        _refusals(stage)
        or _cpu_limit(stage, climb)
        or _rig(stage, climb)
        or _oom_kill(stage, restarts)
        or _connections(stage)
        or _worker(stage, climb)
        or _full_memory(stage)
    )


def _name(subject: str) -> str:
    return subject.rpartition(" ")[2].rpartition("/")[2]


def _container(use: ContainerUse) -> str:
    name = _name(use.workload)
    return name if use.container == name else f"{name} (container {use.container})"


def _refusals(stage: Stage) -> Bottleneck | None:
    if has_errors(stage) and 2 * stage.turned_away > stage.failed:
        return Bottleneck(
            LimitingResource.REFUSALS, "it turned sim's one user away", "Raise its rate limit for this test."
        )
    return None


def _throttled(stage: Stage) -> list[ContainerUse]:
    return [
        use
        for use in stage.containers
        if use.throttled_share >= _THROTTLED_SHARE and 0 < _NEARLY_ALL * use.limit_cores <= use.cores
    ]


def _cpu_limit(stage: Stage, climb: Climbed) -> Bottleneck | None:
    """A container that was as busy at half the lowest rate that has not held is busy with something else."""
    too_much_per_s = min(other.rate_per_s for other in (stage, *climb.stages) if other is stage or not has_held(other))
    easy = [other for other in climb.stages if has_held(other) and other.rate_per_s < too_much_per_s / 2]
    always = {(use.workload, use.container) for other in easy[:1] for use in _throttled(other)}
    suspects = [use for use in _throttled(stage) if (use.workload, use.container) not in always]
    return _at_its_cpu_limit(suspects, climb) if suspects else None


def _at_its_cpu_limit(suspects: Sequence[ContainerUse], climb: Climbed) -> Bottleneck:
    use = max(suspects, key=lambda use: (use.workload == climb.target, use.throttled_share))
    what = f"{_container(use)} reached its CPU limit of {use.limit_cores * 1000:.0f}m"
    return Bottleneck(LimitingResource.CPU, what, f"Raise resources.limits.cpu of {_container(use)}.")


def _rig(stage: Stage, climb: Climbed) -> Bottleneck | None:
    """It can delay requests, but explains no failure that came without a delay."""
    if (has_errors(stage) or has_killed(stage)) and not is_slowing(stage):
        return None
    is_full = stage.machine_share >= _BUSY_MACHINE_SHARE or stage.generator_cores >= _BUSY_GENERATOR_CORES
    if is_full and not _has_failed_while_idle(stage, climb):
        exhausted = "this machine" if stage.machine_share >= _BUSY_MACHINE_SHARE else "sim's load generator"
        return Bottleneck(LimitingResource.MACHINE, f"{exhausted} had no CPU left")
    delay_s = max(stage.queue_delay_s, stage.last_median_s - stage.usual_median_s)
    if shortage := shortage_in(stage, max(delay_s, FAILS_REQUESTS_S) if has_errors(stage) else delay_s):
        return Bottleneck(LimitingResource.MACHINE, f"this machine was busy: {shortage}")
    if climb.is_serial and is_slowing(stage):
        return Bottleneck(LimitingResource.NONE, "sim's one user could not write faster")
    if not stage.containers and not is_behind(stage) and not has_errors(stage):
        return Bottleneck(LimitingResource.NONE, "requests waited, perhaps in the API server's port-forward")
    return None


def _has_failed_while_idle(stage: Stage, climb: Climbed) -> bool:
    """Whether requests failed while the containers hardly computed. Then they waited for something else than a core.

    The scheduler gives a container that wants to compute its share, also of a machine that is full.
    """
    if not has_errors(stage) or not stage.containers or stage.generator_cores >= 1:  # then they waited for sim
        return False
    held_cores = max((_cores_used(other) for other in climb.stages if has_held(other)), default=0.0)
    return _cores_used(stage) < max(_IDLE_CORES, held_cores / 2)


def _cores_used(stage: Stage) -> float:
    return sum(use.cores for use in stage.containers)


def _oom_kill(stage: Stage, restarts: Sequence[Restart]) -> Bottleneck | None:
    killed = {(restart.workload, restart.container) for restart in restarts if restart.was_oom_killed}
    for use in stage.containers:
        if use.oom_kills or (use.has_ended and (use.workload, use.container) in killed):
            return _memory_limit(use)
    return None


def _full_memory(stage: Stage) -> Bottleneck | None:
    full = (use for use in stage.containers if 0 < _FULL_MEMORY_SHARE * use.limit_bytes <= use.memory_bytes)
    return next(map(_memory_limit, full), None)


def _memory_limit(use: ContainerUse) -> Bottleneck:
    if not use.limit_bytes:
        return Bottleneck(LimitingResource.MACHINE, "this machine had no memory left")
    what = f"{_container(use)} reached its memory limit of {mebibytes(use.limit_bytes)}"
    return Bottleneck(LimitingResource.MEMORY, what, f"Raise resources.limits.memory of {_container(use)}.")


def _connections(stage: Stage) -> Bottleneck | None:
    """Short connections may be gone whenever they are counted, so a client's complaint is evidence too."""
    servers = [use for use in stage.containers if use.max_connections]
    if not servers:
        return None
    use = max(servers, key=lambda use: (use.connections + 1) / use.max_connections)
    if not stage.log and not (has_errors(stage) and use.connections >= _NEARLY_ALL * use.max_connections):
        return None
    name = _name(use.workload)
    return Bottleneck(
        LimitingResource.CONNECTIONS, f"{name} ran out of connections", f"Let {name} accept more, or pool them."
    )


def _worker(stage: Stage, climb: Climbed) -> Bottleneck | None:
    if not is_behind(stage):
        return None
    names = " or ".join(map(_name, climb.workers or (climb.target,)))
    return Bottleneck(
        LimitingResource.WORKER, f"{names} fell behind its queue", f"Let {names} work on more jobs at once."
    )


def _in_the_application(stage: Stage, climb: Climbed) -> Bottleneck:
    """Without another cause, the workload that takes the requests counts also if it was throttled at any rate.

    Any other throttled workload may have no part in the requests, so it is mentioned and not blamed.
    """
    throttled = _throttled(stage)
    if own := [use for use in throttled if use.workload == climb.target]:
        return _at_its_cpu_limit(own, climb)
    symptom = f"requests {'failed' if has_errors(stage) else 'waited'}"
    inside = f"the threads, pools and locks of {_name(climb.target)}"
    if not throttled:
        return Bottleneck(
            LimitingResource.APPLICATION, f"{symptom}, below every limit that sim reads", f"Look at {inside}."
        )
    name = _container(max(throttled, key=lambda use: use.throttled_share))
    what = f"{symptom}, and {name} was at its CPU limit, as it was at a low rate"
    fix = f"If the requests need {name}, raise its resources.limits.cpu. Otherwise look at {inside}."
    return Bottleneck(LimitingResource.APPLICATION, what, fix)
