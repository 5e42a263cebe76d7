"""Step 5: containers that do not stop within their grace period, and are killed."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from sim.checks.timed import shortage_in
from sim.facts import Facts
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Result, measured
from sim.support.wording import counted
from sim.verify.checks.predicted.sigterm import IGNORES_SIGTERM
from sim.verify.checks.subjects import Subjects, container_named
from sim.verify.events.drills import TurnEnd
from sim.verify.events.pods import ContainerStop, PodEnding, PodTransition

_RULE = measured(IGNORES_SIGTERM)
_MIN_GRACE_PERIOD_S = 5
"""Whoever grants less has chosen the kill, and a program may need that long on a busy machine."""
_MAX_KILL_DELAY_S = 10.0
"""A kubelet reports a kill a second or two after the grace period. One that takes this much longer gets no CPU."""


def judge_stopping(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    by_container: dict[tuple[str, str], list[ContainerStop]] = defaultdict(list)
    for stop in ContainerStop.all_in(observations):
        if stop.grace_s >= _MIN_GRACE_PERIOD_S and stop.target in subjects.workloads:
            by_container[stop.target, stop.container].append(stop)
    for (subject, name), stops in by_container.items():
        container = container_named(subjects.workloads[subject], name)
        if container is None:
            continue
        details: Details = {"aspect": name, "place": subjects.place(subject, *container.path, "command")}
        if kills := [stop for stop in stops if stop.change is PodTransition.KILLED]:
            yield _killed(kills, len(stops), observations, details)
        else:
            yield _RULE.passed(subject, f"Container {name} stopped within its grace period.", **details)


def _killed(
    kills: Sequence[ContainerStop], stops: int, observations: Sequence[Observation], details: Details
) -> Result:
    subject, name, grace_s = kills[0].target, kills[0].container, kills[0].grace_s
    drills = tuple(dict.fromkeys(kill.part for kill in kills))
    details = details | {"facts": Facts(drills=drills, container=name)}
    how_often = f"{len(kills)} of {counted(stops, 'stop')}"
    evidence = f"exit code 137 at the end of the grace period in {how_often} ({', '.join(drills)})"
    if shortage := _excusing_shortage(kills, stops, observations):
        message = f"Container {name} was killed after {grace_s} s, but {shortage}."
        details |= {"shortage": shortage, "not_checked": NotChecked.MACHINE}  # a warning would not fail, either
        return _RULE.unknown(subject, message, evidence, **details)
    message = f"Container {name} did not stop on SIGTERM, and was killed after {grace_s} s."
    return _RULE.failed(subject, message, evidence, **details)


def _excusing_shortage(kills: Sequence[ContainerStop], stops: int, observations: Sequence[Observation]) -> str:
    """The first kill's shortage, if contention explains them all.

    It does if the container stops on SIGTERM whenever it gets the CPU, or if its whole node was starved.
    """
    turn_ends = TurnEnd.all_in(observations)
    shortages = [_shortage_around(kill, turn_ends) for kill in kills]
    if not all(shortages):
        return ""
    sometimes_stops = len(kills) < stops
    return shortages[0] if sometimes_stops or _were_reported_late(kills, observations) else ""


def _shortage_around(kill: ContainerStop, turn_ends: Sequence[TurnEnd]) -> str:
    own = (end for end in turn_ends if end.track == kill.track and end.t_s >= kill.t_s)
    end = min(own, key=lambda end: end.t_s, default=None)
    return shortage_in(end) if end else ""


def _were_reported_late(kills: Sequence[ContainerStop], observations: Sequence[Observation]) -> bool:
    began_s = {(ending.part, ending.target, ending.pod): ending.t_s for ending in PodEnding.all_in(observations)}
    return all(
        kill.t_s - began_s.get((kill.part, kill.target, kill.pod), kill.t_s) > kill.grace_s + _MAX_KILL_DELAY_S
        for kill in kills
    )
