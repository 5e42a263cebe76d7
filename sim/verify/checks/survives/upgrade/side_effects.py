"""What the upgrade was seen to remove, to leave as it was, or to delete on its way, and what the new version costs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.history import Observation
from sim.result import Details, Origin, Result, Rule, Severity, Step, measured
from sim.support.contention import Contention
from sim.support.wording import some
from sim.verify.checks.predicted import side_effects as predicted
from sim.verify.checks.predicted.upgrade import PREFIX
from sim.verify.checks.subjects import Subjects
from sim.verify.events.upgrade import CostCompared, Gone, Recreated, RequestCost, SettingsChanged

REMOVES, OLD_SETTINGS = measured(predicted.REMOVES), measured(predicted.OLD_SETTINGS)
RECREATES = measured(predicted.RECREATES)
COSTS_MORE = Rule(
    f"{PREFIX}costs-more",
    Step.SURVIVES,
    Severity.WARNING,
    "The new version needs more CPU or memory",
    promise="The new version needs about as much CPU and memory",
    finds="With `--against`: just started, a program takes twice the CPU and 2 ms more for the same GET request, or "
    "half as much memory again and 64 MiB more.",
    reason="At production's rate, the same requests and limits may no longer suffice.",
    fix="Profile that request, or raise the workload's resources and replicas with the release.",
)
_CPU_FACTOR, _MIN_CPU_MS = 2.0, 2.0
_MEMORY_FACTOR, _MIN_MEMORY_MIB = 1.5, 64.0


def judge_side_effects(observations: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    for gone in Gone.all_in(observations):
        details: Details = {"place": subjects.place(gone.target), "aspect": gone.aspect}
        yield REMOVES.failed(gone.target, f"{gone.what[0].upper()}{gone.what[1:]}.", **details)
    for change in SettingsChanged.all_in(observations):
        details = {"place": subjects.place(change.target), "facts": Facts.about(*change.names)}
        if change.is_ok:
            yield OLD_SETTINGS.passed(change.target, f"Its new pods have the new {some(change.names)}.", **details)
        else:
            message = f"After the release its pods still have the old {some(change.names)}."
            yield OLD_SETTINGS.failed(change.target, message, **details)
    for recreated in Recreated.all_in(observations):
        why = f"it is a hook ({recreated.hook})" if recreated.hook else "its tool replaces it"
        message = f"It was deleted and created again, since {why}."
        yield RECREATES.failed(recreated.target, message, place=subjects.place(recreated.target))


def needs_more_memory(old_mib: float, new_mib: float) -> bool:
    return new_mib >= max(old_mib * _MEMORY_FACTOR, old_mib + _MIN_MEMORY_MIB)


def judge_costs(observations: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    for cost in CostCompared.all_in(observations):
        yield _judge_cost(cost, {"place": subjects.place(cost.target), "origin": Origin.IMAGES})


def _judge_cost(cost: CostCompared, details: Details) -> Result:
    """UNKNOWN where contention may explain a rise in CPU time, or hide one."""
    old, new = Contention.from_rows(cost.old_contention), Contention.from_rows(cost.new_contention)
    dearer = []
    for request in cost.requests:
        least_new_ms = _quiet_cpu_ms(request.new_cpu_ms, new)
        if _needs_more_cpu(request.old_cpu_ms, least_new_ms):
            dearer.append(_cpu_text(request))
    memory = f"{cost.new_memory_mib:.0f} MiB of memory, against {cost.old_memory_mib:.0f} MiB"
    if needs_more_memory(cost.old_memory_mib, cost.new_memory_mib):
        dearer.append(memory)
    if dearer:
        return COSTS_MORE.failed(cost.target, f"A pod takes {dearer[0]} in the old version.", *dearer[1:], **details)
    for request in cost.requests:
        if _needs_more_cpu(_quiet_cpu_ms(request.old_cpu_ms, old), request.new_cpu_ms):
            shortage = new.shortage() or old.shortage()
            message = f"A pod takes {_cpu_text(request)} in the old version, but the machine was busy."
            return COSTS_MORE.unknown(cost.target, message, shortage, **details | {"shortage": shortage})
    cpu = f", and about as much CPU for {some([each.path for each in cost.requests])}" if cost.requests else ""
    return COSTS_MORE.passed(cost.target, f"A pod takes {memory} in the old version{cpu}.", **details)


def _needs_more_cpu(old_ms: float, new_ms: float) -> bool:
    return new_ms >= max(old_ms * _CPU_FACTOR, old_ms + _MIN_CPU_MS)


def _quiet_cpu_ms(cpu_ms: float, contention: Contention) -> float:
    """The least that it may take on a quiet machine: beside other work, the same request takes more CPU time."""
    return cpu_ms * (1 - contention.mean().lost_share) if contention.shortage() else cpu_ms


def _cpu_text(request: RequestCost) -> str:
    return f"{request.new_cpu_ms:.1f} ms of CPU for GET {request.path}, against {request.old_cpu_ms:.1f} ms"
