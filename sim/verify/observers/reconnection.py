"""Waits until the programs work again after a drill. One that does not is restarted, which shows whose fault it is."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from sim.backends.kubernetes.resources import PODS, Object, name_of, uid_of
from sim.errors import Refused
from sim.history import Outcome
from sim.manifests.discover.dependencies import reachable
from sim.manifests.discover.model import Workload
from sim.manifests.discover.probes import tolerated_s
from sim.topology.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.view import is_ending, is_ready
from sim.verify.events import operations as ops
from sim.verify.observers.http_requests import ask_pods, described, outcome_of_answer
from sim.verify.observers.request_paths import Route

_RECONNECTS_S = 60.0
"""Longer than the usual back-off of a client library, and than a circuit breaker stays open."""
_PROBE_ACTS_S, _LONGEST_S = 15.0, 180.0
_SOON_S = 4.0
"""For a program that is known not to reconnect."""
_POLL_S = 1.0


@dataclass(frozen=True, slots=True)
class _Failing:
    """``answer`` is empty for a pod that is only not Ready."""

    workload: Workload
    pod: Object
    answer: Object


@dataclass(slots=True)
class Reconnecting:
    """``stuck``: the programs that have failed to reconnect before."""

    platform: Deployed
    needs: Mapping[ObjectId, Collection[ObjectId]]
    stuck: set[ObjectId] = field(default_factory=set)
    _were_ready: Collection[tuple[str, int]] = ()

    def before_fault(self) -> None:
        """Only these pods count as failing for not being Ready. One that starts later may just be slow."""
        self._were_ready = {
            _run_of(pod) for each in self.platform.programs() for pod in self.platform.view.ready_pods(each)
        }

    def await_programs(
        self, recorder: Recorder, workloads: Sequence[Workload], routes: Sequence[Route], down: Collection[ObjectId]
    ) -> None:
        """``routes`` worked before the drill. What needs a workload that is still ``down`` has every right to fail."""
        edges = {str(known): list(map(str, needed)) for known, needed in self.needs.items()}
        needs = {
            each.id: reachable(str(each.id), edges) - {str(each.id)} for each in workloads if each.id in self.needs
        }
        programs = [each for each in workloads if each.id in needs and needs[each.id].isdisjoint(map(str, down))]
        failing, awaited = self._failing(programs, routes), set[ObjectId]()
        while waiting := {known: each for known, each in failing.items() if known not in awaited}:
            # The others may only pass these programs' errors on.
            first = {known: each for known, each in waiting.items() if needs[known].isdisjoint(map(str, failing))}
            first = first or {
                known: each for known, each in waiting.items() if str(known) in reachable(str(known), edges)
            }
            if not first:
                break
            began_s = recorder.clock.now_s()
            stuck = self._outlasting(first, routes)
            self._restart(recorder, stuck, routes, recorder.clock.now_s() - began_s)
            failing, awaited = self._failing(programs, routes), awaited | first.keys()
        for each in programs:
            if (
                each.id not in failing
                and self.platform.view.is_complete(each)
                and any(r.leads_to(each) for r in routes)
            ):
                recorder.record(ops.WORKS, str(each.id), Outcome.OK)

    def _failing(self, programs: Sequence[Workload], routes: Sequence[Route]) -> dict[ObjectId, list[_Failing]]:
        pods = [(each, pod) for each in programs for pod in self.platform.view.pods(each) if _runs(pod)]
        pods = [(each, pod) for each, pod in pods if is_ready(pod) or _run_of(pod) in self._were_ready]
        found = {uid_of(pod): _Failing(each, pod, {}) for each, pod in pods if not is_ready(pod)}
        for workload, pod, route, answer in reversed(ask_pods(self.platform, pods, routes)):
            if outcome_of_answer(answer) is Outcome.FAILED:
                found[uid_of(pod)] = _Failing(workload, pod, described(route, answer))
        failing: dict[ObjectId, list[_Failing]] = {}
        for each in found.values():
            failing.setdefault(each.workload.id, []).append(each)
        return failing

    def _outlasting(
        self, failing: Mapping[ObjectId, Sequence[_Failing]], routes: Sequence[Route]
    ) -> list[Sequence[_Failing]]:
        """The pods that fail each time they are asked, in one run of their containers, for as long as they may."""
        platform, stuck, waited_s = self.platform, list[Sequence[_Failing]](), 0.0
        clock, before_s = platform.recorder.clock, platform.recorder.clock.now_s()
        if failing:
            platform.say(f"waiting until {next(iter(failing)).name} works again")
        while failing:
            waiting = [each[0].workload for each in failing.values()]
            clock.sleep_s(_POLL_S)
            runs, now = {_run_of(one.pod) for each in failing.values() for one in each}, self._failing(waiting, routes)
            # A program that answers with an error is not short of CPU.
            patience = (
                1.0 if all(one.answer.get("status") for each in now.values() for one in each) else platform.patience()
            )
            waited_s, before_s = waited_s + (clock.now_s() - before_s) / patience, clock.now_s()
            left = {
                known: same
                for known, each in now.items()
                if (same := [one for one in each if _run_of(one.pod) in runs])
            }
            failing = {known: each for known, each in left.items() if waited_s < self._allowed_s(each[0].workload)}
            stuck += [each for known, each in left.items() if known not in failing]
        return stuck

    def _allowed_s(self, workload: Workload) -> float:
        """Its own liveness probe may be what heals it."""
        if workload.id in self.stuck:
            return _SOON_S
        probes = (tolerated_s(each, "livenessProbe") + _PROBE_ACTS_S for each in workload.containers)
        return min(max(_RECONNECTS_S, *probes), _LONGEST_S)

    def _restart(
        self, recorder: Recorder, stuck: Sequence[Sequence[_Failing]], routes: Sequence[Route], after_s: float
    ) -> None:
        """Not in the user's cluster, where sim touches only the pods that its plan names."""
        platform, view = self.platform, self.platform.view
        details = {each[0].workload.id: self._described(each) for each in stuck}
        may_restart = platform.cluster.capabilities.may_change_workloads
        restarted = [each[0].workload for each in stuck if may_restart and view.controller(each[0].workload)]
        old = {uid_of(one.pod): one for each in stuck for one in each if one.workload in restarted}
        for uid, each in old.items():
            with suppress(Refused):  # it has just been replaced
                options = {"gracePeriodSeconds": 1, "preconditions": {"uid": uid}}
                platform.cluster.api.delete(PODS, each.workload.namespace, name_of(each.pod), options)

        def is_replaced(workload: Workload) -> bool:
            return view.is_complete(workload) and old.keys().isdisjoint(map(uid_of, view.pods(workload)))

        unready = platform.wait_for(restarted, is_replaced, "restarting")
        ready = [each for each in restarted if each.id not in unready]
        still = {each[0].workload.id for each in self._outlasting(self._failing(ready, routes), routes)}
        for known, detail in details.items():
            was_restarted = any(each.id == known for each in restarted)
            helped = was_restarted and known not in unready and known not in still
            outcome = Outcome.OK if helped else Outcome.FAILED if was_restarted else Outcome.INDETERMINATE
            recorder.record(ops.STUCK, str(known), outcome, after_s=round(after_s, 1), **detail)
            self.stuck.add(known)

    def _described(self, failing: Sequence[_Failing]) -> Object:
        workload, pod = failing[0].workload, failing[0].pod
        return {
            "pods": len(failing),
            "wanted": self.platform.view.wanted(workload),
            "ready": all(is_ready(each.pod) for each in failing),
            "pod": name_of(pod),
            "answer": failing[0].answer,
            "log": self.platform.log(workload, name_of(pod), workload.containers[0].name),
        }


def _run_of(pod: Object) -> tuple[str, int]:
    """It changes with each restart of a container."""
    return uid_of(pod), sum(each["restartCount"] for each in pod["status"].get("containerStatuses", ()))


def _runs(pod: Object) -> bool:
    """One that crashes or still starts is the kubelet's business."""
    states = pod["status"].get("containerStatuses", ())
    return not is_ending(pod) and bool(states) and all(each.get("started") for each in states)
