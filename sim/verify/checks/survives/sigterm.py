"""Step 5: containers that do not stop within their grace period, and are killed."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from sim.facts import Facts
from sim.history import Observation, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Result, measured
from sim.support.wording import counted
from sim.verify.checks.contention import shortage_in
from sim.verify.checks.predicted.sigterm import IGNORES_SIGTERM
from sim.verify.checks.subjects import Subjects, container_named
from sim.verify.checks.survives.turns import Change
from sim.verify.events import operations as ops

_SHORTEST_S = 5
"""Whoever grants less has chosen the kill, and a program may need that long on a busy machine."""
_LATE_S = 10.0
"""A kubelet reports a kill a second or two after the grace period. One that takes this much longer gets no CPU."""


def judge_stopping(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects, rule = Subjects(inventory), measured(IGNORES_SIGTERM)
    ends: dict[tuple[str, str], list[Observation]] = defaultdict(list)
    for each in only(observations, ops.POD):
        if each.detail["change"] in {Change.KILLED, Change.STOPPED} and each.detail["grace_s"] >= _SHORTEST_S:
            ends[each.target, each.detail["container"]].append(each)
    endings = (each for each in only(observations, ops.POD) if each.detail["change"] == Change.ENDING)
    began_s = {(each.scenario, each.target, each.detail["pod"]): each.t_s for each in endings}
    turn_ends = only(observations, ops.TURN)
    for (subject, name), seen in ends.items():
        container = container_named(subjects.workloads[subject], name) if subject in subjects.workloads else None
        if container is None:
            continue
        details: Details = {"aspect": name, "place": subjects.place(subject, *container.path, "command")}
        if killed := [each for each in seen if each.detail["change"] == Change.KILLED]:
            details["facts"] = Facts(drills=tuple(dict.fromkeys(kill.scenario for kill in killed)), container=name)
            grace_s, drills = killed[0].detail["grace_s"], ", ".join(details["facts"].drills)
            message = f"Container {name} did not stop on SIGTERM, and was killed after {grace_s} s."
            evidence = f"exit code 137 at the end of the grace period in {len(killed)} of {counted(len(seen), 'stop')}"
            shortages = [_shortage_of(each, turn_ends) for each in killed]
            # Either it does stop on SIGTERM when it gets the CPU, or its whole node was starved.
            if all(shortages) and (len(killed) < len(seen) or all(_was_late(each, began_s) for each in killed)):
                message = f"Container {name} was killed after {grace_s} s, but {shortages[0]}."
                details |= {"shortage": shortages[0], "beyond_fidelity": True}  # a warning would not fail, either
                yield rule.unknown(subject, message, f"{evidence} ({drills})", **details)
            else:
                yield rule.failed(subject, message, f"{evidence} ({drills})", **details)
        else:
            yield rule.passed(subject, f"Container {name} stopped within its grace period.", **details)


def _was_late(killed: Observation, began_s: Mapping[tuple[str, str, str], float]) -> bool:
    ending_s = began_s.get((killed.scenario, killed.target, killed.detail["pod"]), killed.t_s)
    return bool(killed.t_s - ending_s > killed.detail["grace_s"] + _LATE_S)


def _shortage_of(end: Observation, turn_ends: Sequence[Observation]) -> str:
    return next((shortage_in(each.detail) for each in turn_ends if each.t_s >= end.t_s), "")
