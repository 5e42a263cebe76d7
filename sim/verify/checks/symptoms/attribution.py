"""Gives each symptom to the one thing that explains it, if there is one."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from enum import StrEnum
from http import HTTPStatus

from sim.history import Observation
from sim.result import Result
from sim.support.contention import Contention
from sim.support.log_excerpts import has_lost_a_connection
from sim.verdict import Status
from sim.verify.checks.starts.running import Running
from sim.verify.events import operations as ops
from sim.verify.events.application_load import AfterLoad, DrillAtRate
from sim.verify.events.drills import Healing
from sim.verify.events.symptoms import OOM_KILLED, Disturbed, Symptom, SymptomKind, WatchEnded

_LAG_S = 5.0
"""The kubelet reports a change, and kube-proxy follows it, within this time."""
_RESTART_DURATION_S = 20.0
_LEAD_S = 10.0
"""Work that has piled up this long before a timeout may have caused it."""
_DOWN = frozenset(
    {"does-not-recover", "start-up-deadlock", "restart-deadlock", "login-rejected", "writes-lost", "files-lost"}
)
"""The rules whose error says that a workload cannot work any more."""
_FAILING_REQUESTS = frozenset(
    {"url-fails", "route-fails", "requests-fail", "journey-fails", "does-not-reconnect", "host-unreachable"}
    | {"writes-reach-replicas", "replicas-diverge"}
)
_OF_SIMS_CLUSTER = frozenset(
    {
        "DNSConfigForming",
        "FailedToRetrieveImagePullSecret",
        "NodePortInUse",
        "FailedToUpdateEndpoint",
        "FailedToUpdateEndpointSlices",
    }
)
"""Events that come from the host's settings, from images that sim supplies, or from its rapid changes."""


class Explanation(StrEnum):
    FINDING = "findings"
    FAULT = "faults"
    START = "normal starts"
    SIM = "sim's changes"
    CONTENTION = "contention"


class ExplainingResults:
    """The results that keep the run from passing, and so may stand for a symptom. A warning hides none."""

    def __init__(self, results: Iterable[Result], running: Running) -> None:
        self._running = running
        self._down: set[str] = set()
        self._failing_requests: set[str] = set()
        self._overloaded: set[str] = set()
        self._not_started: set[str] = set()
        failed_starts = {subject for subject, start in running.starts.items() if not start.is_ok}
        for result in results:
            if result.subject in failed_starts and result.rule.name in {"does-not-start", "does-not-recover"}:
                self._not_started.add(result.subject)
            if result.status is Status.PASS or result.not_checked or not result.severity.is_error:
                continue
            is_error = result.status is Status.FAIL and result.was_measured
            if result.rule.name in _DOWN and (is_error or result.facts.reason):
                self._down.add(result.subject)
            elif result.rule.name == "overload-not-survived" and is_error and "lost" not in result.numbers:
                self._down.add(result.subject)
                self._failing_requests.add(result.subject)
            elif result.rule.name in _FAILING_REQUESTS:
                self._failing_requests.add(result.subject)
            elif result.rule.name == "server-too-slow" and is_error:
                self._overloaded.add(result.subject)

    def is_down(self, subject: str) -> bool:
        """Whether it, or something that it needs, is reported as unable to work."""
        return self._concern(subject, self._not_started | self._down)

    def explain(self, symptom: Symptom, *, is_after_a_fault: bool, is_under_load: bool) -> bool:
        subject = symptom.target
        if self._concern(subject, self._not_started) or (is_under_load and self._concern(subject, self._overloaded)):
            return True
        if symptom.kind is SymptomKind.REQUEST and self._concern(subject, self._failing_requests):
            return True
        return is_after_a_fault and self._concern(subject, self._down) and symptom.reason != OOM_KILLED

    def _concern(self, subject: str, reported: set[str]) -> bool:
        return subject in reported or not reported.isdisjoint(self._running.needs_of(subject))


class Attribution:
    def __init__(
        self, observations: Sequence[Observation], end: WatchEnded, running: Running, findings: ExplainingResults
    ) -> None:
        self._running = running
        self.with_consequences: set[Symptom] = set()
        self._findings = findings
        self._succeeded = end.succeeded
        self._contention = Contention.from_rows(end.contention or ())
        disturbances = Disturbed.all_in(observations)
        self._faults = [fault for fault in disturbances if fault.hit]
        self._loads = [load for load in disturbances if not load.hit]
        restarts = [restart for after in AfterLoad.all_in(observations) for restart in after.restarts]
        restarts += [restart for drill in DrillAtRate.all_in(observations) for restart in drill.restarts]
        self._restarted_under_load = {(restart.workload, restart.container) for restart in restarts}
        self._healed_s: dict[str, list[float]] = defaultdict(list)
        for healing in Healing.all_in(observations):
            if healing.is_ok:
                self._healed_s[healing.target].append(healing.t_s)
        of_start = (seen.t_s for seen in observations if seen.op in {ops.START, ops.SERVICE_PORT})
        self._started_s = max(of_start, default=0.0)
        services = running.subjects.inventory.services
        self._callable = {str(workload.id) for service in services for workload in service.workloads}

    def explain_all(self, symptoms: Sequence[Symptom]) -> list[tuple[Symptom, Explanation | None]]:
        """What follows from a symptom that is left belongs to that one's finding."""
        restarts = [symptom for symptom in symptoms if symptom.kind in {SymptomKind.EXIT, SymptomKind.PROBE_KILL}]
        distinct = [symptom for symptom in symptoms if not _is_part_of_a_restart(symptom, restarts)]
        explained = [(symptom, self._explain(symptom)) for symptom in distinct]
        outages = [symptom for symptom, why in explained if why is None and _takes_a_pod_away(symptom)]
        for index, (symptom, why) in enumerate(explained):
            if why is None and (causes := [outage for outage in outages if self._follows_from(symptom, outage)]):
                self.with_consequences.update(causes)
                explained[index] = symptom, Explanation.FINDING
        return explained

    def lost_s(self, symptom: Symptom) -> float:
        """Returns what the run has lost to other work around that symptom."""
        return self._contention.during(symptom.t_s - _LEAD_S, symptom.ended_s).lost_s()

    def faults_of_needs_at(self, symptom: Symptom) -> list[str]:
        """Lists what it needs, and what sim had disrupted when it began."""
        hit = {workload for fault in self._faults if _is_during(symptom, fault) for workload in fault.hit}
        return sorted(hit & self._running.needs_of(symptom.target))

    def is_before_all_faults(self, symptom: Symptom) -> bool:
        return all(symptom.ended_s < fault.began_s for fault in self._faults if symptom.target in fault.near)

    def _explain(self, symptom: Symptom) -> Explanation | None:
        is_under_load = any(_is_during(symptom, load) for load in self._loads)
        is_of_a_fault = any(self._is_caused_by(symptom, fault) for fault in self._faults)
        if not symptom.lasts and (is_of_a_fault or self._is_of_an_overload(symptom)):
            return Explanation.FAULT
        is_after_a_fault = symptom.lasts or not self.is_before_all_faults(symptom)
        if self._findings.explain(symptom, is_after_a_fault=is_after_a_fault, is_under_load=is_under_load):
            return Explanation.FINDING
        if not symptom.lasts and self._is_part_of_a_start(symptom):
            return Explanation.START
        if self._is_of_sim(symptom) or (is_under_load and symptom.timeout_s and not symptom.lasts):
            return Explanation.SIM
        delay_s = symptom.timeout_s if symptom.kind is SymptomKind.REQUEST else symptom.timeout_s + symptom.duration_s
        if symptom.timeout_s and delay_s <= self.lost_s(symptom):
            return Explanation.CONTENTION
        return None

    def _is_of_an_overload(self, symptom: Symptom) -> bool:
        """A restart counts only if step 6 has recorded it, and so reports it."""
        if not any(load.is_overload and _is_during(symptom, load) for load in self._loads):
            return False
        if symptom.kind in {SymptomKind.EXIT, SymptomKind.PROBE_KILL}:
            return (symptom.target, symptom.container) in self._restarted_under_load
        return symptom.kind in {SymptomKind.PROBE_FAILURE, SymptomKind.UNREADY, SymptomKind.REQUEST}

    def _is_part_of_a_start(self, symptom: Symptom) -> bool:
        """Whether it came before its pod, or all workloads, had started. Until then a program may miss the others."""
        is_early = symptom.t_s <= self._started_s + _LAG_S
        start = self._running.starts.get(symptom.target)
        if symptom.reason == OOM_KILLED:
            return is_early and start is not None and start.crash is not None
        if symptom.kind is SymptomKind.EXIT and symptom.was_ready:
            lacked_a_server = has_lost_a_connection(symptom.log)
            if symptom.has_started:
                return is_early and lacked_a_server
            return lacked_a_server or symptom.t_s - symptom.ran_s <= self._started_s
        if symptom.kind in {SymptomKind.EXIT, SymptomKind.PROBE_KILL}:
            return not symptom.was_ready or (is_early and bool(symptom.timeout_s))
        if symptom.kind in {SymptomKind.FAILED, SymptomKind.NOT_STARTED}:
            return (
                is_early and start is not None and start.is_ok and not symptom.created and symptom.reason != "Evicted"
            )
        return (
            symptom.kind is not SymptomKind.REQUEST
            and is_early
            and symptom.ended_s <= self._started_s + _RESTART_DURATION_S
        )

    def _is_of_sim(self, symptom: Symptom) -> bool:
        start = self._running.starts.get(symptom.target)
        if start and not symptom.created and symptom.container in start.stand_ins:
            return True
        is_being_updated = symptom.is_old and not symptom.lasts and symptom.t_s <= self._started_s
        return is_being_updated or symptom.reason in _OF_SIMS_CLUSTER

    def _is_caused_by(self, symptom: Symptom, fault: Disturbed) -> bool:
        subject = symptom.target
        if symptom.ended_s < fault.began_s:
            return False
        is_hit = subject in fault.hit and not symptom.created
        if symptom.reason == OOM_KILLED:  # one drill fills a server's memory
            return is_hit and subject in self._running.subjects.servers and _is_during(symptom, fault)
        needs_it = not self._running.needs_of(subject).isdisjoint(fault.hit)
        if not _is_during(symptom, fault):
            # An idle client learns only when it next uses its connection that the server was gone.
            has_lived_through_it = symptom.kind is SymptomKind.EXIT and symptom.t_s - symptom.ran_s < fault.t_s
            return (
                has_lived_through_it
                and (needs_it or self._may_need(subject, fault))
                and has_lost_a_connection(symptom.log)
            )
        if symptom.created and symptom.kind in {SymptomKind.FAILED, SymptomKind.NOT_STARTED}:
            depends = needs_it or subject in fault.hit or subject not in self._running.starts
            return has_lost_a_connection(symptom.log) or (depends and symptom.created in self._succeeded)
        return (needs_it and symptom.reason != "Evicted") or self._is_near_effect(symptom, fault, is_hit=is_hit)

    def _is_near_effect(self, symptom: Symptom, fault: Disturbed, *, is_hit: bool) -> bool:
        """Whether the fault explains it, although it has hit nothing that the workload is known to need."""
        subject = symptom.target
        is_fatal = (
            symptom.kind in {SymptomKind.EXIT, SymptomKind.PROBE_KILL, SymptomKind.FAILED} and not symptom.timeout_s
        )
        if is_hit and symptom.timeout_s and symptom.kind in {SymptomKind.UNREADY, SymptomKind.PROBE_KILL}:
            # The turn goes on while its clients recover, but by then the workload itself has.
            asked_s = symptom.t_s - symptom.timeout_s
            if any(fault.began_s < healed_s < asked_s - _LAG_S for healed_s in self._healed_s[subject]):
                return self._may_need(subject, fault)
        if not is_fatal or has_lost_a_connection(symptom.log):
            return is_hit or self._may_need(subject, fault)
        if not is_hit or symptom.reason == "Evicted":
            return False
        # The replacement of one pod is no reason for another to crash, unless they form a cluster.
        has_peers = (
            subject in self._running.subjects.servers
            or self._running.subjects.workloads[subject].id.kind != "Deployment"
        )
        return not fault.is_routine or has_peers or not symptom.has_started

    def _may_need(self, subject: str, fault: Disturbed) -> bool:
        """An image may name a host that no manifest does. A server needs only other servers."""
        others = self._callable.intersection(fault.hit) - {subject}
        servers = self._running.subjects.servers
        if subject in servers:
            others = {other for other in others if other in servers and servers[other].kind == servers[subject].kind}
        return subject not in self._running.starts or (subject in fault.near and bool(others))

    def _follows_from(self, symptom: Symptom, outage: Symptom) -> bool:
        if not outage.t_s - _LAG_S <= symptom.t_s <= outage.ended_s + _RESTART_DURATION_S:
            return False
        needs_of = self._running.needs_of
        if symptom.lasts and not outage.lasts:
            return False
        if symptom.kind is SymptomKind.REQUEST:
            # A pod that is away gives no answer, and a proxy in front of it gives another status.
            is_own = outage.target == symptom.target and symptom.status != HTTPStatus.INTERNAL_SERVER_ERROR
            return is_own or outage.target in needs_of(symptom.target)
        is_downstream = outage.target in needs_of(symptom.target) and symptom.target not in needs_of(outage.target)
        return is_downstream and symptom.reason != OOM_KILLED


def _is_during(symptom: Symptom, disturbance: Disturbed) -> bool:
    """A request that was under way when it began counts. A pod that was unready before it does not."""
    latest_s = symptom.ended_s if symptom.kind in {SymptomKind.REQUEST, SymptomKind.PROBE_KILL} else symptom.t_s
    return disturbance.began_s <= latest_s and symptom.t_s <= disturbance.t_s + _LAG_S


def _takes_a_pod_away(symptom: Symptom) -> bool:
    return symptom.kind in {SymptomKind.EXIT, SymptomKind.PROBE_KILL, SymptomKind.UNREADY} and not symptom.created


def _is_part_of_a_restart(symptom: Symptom, restarts: Sequence[Symptom]) -> bool:
    """A pod is unready while its container restarts, and that is no second symptom."""
    if symptom.kind not in {SymptomKind.UNREADY, SymptomKind.PROBE_FAILURE} or symptom.lasts or symptom.timeout_s:
        return False
    of_pod = (restart for restart in restarts if (restart.target, restart.name) == (symptom.target, symptom.name))
    return any(symptom.t_s - _LAG_S <= restart.ended_s <= symptom.ended_s + _LAG_S for restart in of_pod)
