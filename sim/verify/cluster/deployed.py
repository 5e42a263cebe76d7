"""The user's workloads on a cluster, as the live steps share them."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime

from sim.cluster.drilled import DrilledCluster, Provided
from sim.cluster.ephemeral import egress
from sim.cluster.inspection.pod_status import statuses_after_init
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.probing.relay import Relay
from sim.cluster.resources import PODS, Object, name_of
from sim.errors import Refused, SimError
from sim.manifests.discover.connections.dependencies import is_program
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.supplied import is_supplied
from sim.manifests.discover.workload_names import shortest_name
from sim.report.printable import printable
from sim.support.contention import Contention, Meter, NoMeter
from sim.support.log_excerpts import NETWORK_ERROR, error_lines, significant_lines
from sim.support.object_id import ObjectId
from sim.support.redaction import without_generated_passwords
from sim.support.waiting_text import waiting_text
from sim.verdict import Fidelity, furthest
from sim.verify.checks.doubts.failure import NOT_PULLED
from sim.verify.checks.doubts.on_foreign_nodes import doubt_about_api_server, doubt_about_scheduling
from sim.verify.cluster.existing_workloads import has_unread_secrets
from sim.verify.cluster.mesh import mesh_of
from sim.verify.cluster.not_ready import UNSCHEDULABLE, NotReadyCause, cause_of
from sim.verify.cluster.probe_hosts import ProbeHosts
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.replication import Replication
from sim.verify.cluster.shared_nodes import SharedNodes
from sim.verify.cluster.shortened_delay import Delay
from sim.verify.cluster.symptoms.owners import Owners
from sim.verify.cluster.symptoms.sightings import Sighting
from sim.verify.cluster.symptoms.watch import SymptomWatch
from sim.verify.cluster.view import WorkloadView
from sim.verify.cluster.wait_timer import ADDING_A_NODE, WaitTimer, allowed_wait_s
from sim.verify.events.common import NotReady
from sim.verify.stopwatch import Stopwatch
from sim.verify.supplied.model import Supplies

_POLL_S = 0.25
_MAX_PATIENCE_FACTOR = 3.0
_RECENT_S = 5.0
_ENOUGH_OF_A_WAIT = 0.9
"""A wait makes up for contention only after that has been measured."""
_LEFT_THE_ENGINE = "sim's nodes pull from the local engine, where that image may have been removed during the run"
_LOG_LINES = 8
_SEARCHED_LINES = 200
_MAX_SEARCHED_PODS = 4
WITHHELD = "(not quoted: sim has not read this pod's Secrets, and could not redact them)"


@dataclass(slots=True)
class Deployed:
    """The workloads on their cluster, and the means to look at them, wait for them and record what they do.

    ``inventory`` has the Secrets of the cluster too. ``provided``: see :class:`.adaptations.Adapted`. ``note`` adds to
    the report. ``read_secrets``: namespace and name of those whose values are redacted.
    """

    cluster: DrilledCluster
    relay: Relay
    view: WorkloadView
    recorder: Recorder
    inventory: Inventory
    provided: Mapping[ObjectId, Mapping[str, Provided | None]]
    say: Callable[[str], None]
    note: Callable[[str], None]
    read_secrets: Collection[tuple[str, str]] = ()
    applied: Mapping[ObjectId, Object] = field(default_factory=dict)
    """What sim has applied to a cluster of its own."""
    delays: dict[ObjectId, Delay] = field(default_factory=dict)
    """The readiness delays that sim has shortened."""
    meter: Meter = field(default_factory=NoMeter)
    """Measures contention. Its times are those of the clock."""
    ignored_fields: Mapping[ObjectId, Sequence[str]] = field(default_factory=dict)
    """By workload, what the stand-ins for operators leave out."""
    may_lack_memory: bool = False
    """The pods request more than sim's machine has for them."""
    supplies: Supplies = field(default_factory=Supplies)
    operators: dict[ObjectId, Sequence[Workload]] = field(default_factory=dict)
    """For each workload that an operator has created, the workloads of that operator."""
    seen_calls: set[tuple[ObjectId, ObjectId]] = field(default_factory=set)
    """Each client with a workload that it was seen to connect to, whether or not the manifests say so."""
    stopwatch: Stopwatch = field(default_factory=Stopwatch)
    nodes: SharedNodes = field(default_factory=SharedNodes)
    not_updated: Collection[ObjectId] = ()
    """Those whose new pods did not start on a kept cluster. What their old pods do says nothing about this version."""
    started_s: float = 0.0
    """When the last workload became Ready."""
    replication: Replication = field(init=False)
    symptoms: SymptomWatch = field(init=False)
    """Whoever has made this platform starts it. That of a drill group is not started."""
    _probe_hosts: ProbeHosts = field(init=False)
    _waiting_since_s: float = 0.0

    def __post_init__(self) -> None:
        self.replication = Replication(self.view, self.relay.endpoint, self.recorder.clock)
        self.symptoms = SymptomWatch(self.view, self.recorder.clock, self.log_of_sighting)
        self._probe_hosts = ProbeHosts(self.relay, self.recorder.clock)

    @property
    def workloads(self) -> list[Workload]:
        """The workloads that were applied and want a pod."""
        return [workload for workload in self.inventory.workloads if workload.id in self.provided and workload.replicas]

    def without_supplied_servers(self) -> Deployed:
        """For what is asked of the user's own workloads alone."""
        if not any(map(is_supplied, self.provided)):
            return self
        return replace(self, provided={known: each for known, each in self.provided.items() if not is_supplied(known)})

    def drill_group(self, number: int, name: str, members: Collection[ObjectId]) -> Deployed:
        """These workloads alone, for a thread that drills them beside the others."""
        group = replace(
            self,
            provided={known: images for known, images in self.provided.items() if known in members},
            recorder=replace(self.recorder, drill_group=number),
            stopwatch=self.stopwatch.for_group(name),
        )
        group.replication = self.replication
        return group

    def running(self) -> list[Workload]:
        """The workloads, other than Jobs, that have all their pods ready."""
        return [
            workload
            for workload in self.workloads
            if not workload.runs_to_completion
            and workload.id not in self.not_updated
            and self.view.is_complete(workload)
        ]

    def real_servers(self) -> list[Server]:
        """The recognised servers whose program runs, not the stand-in."""
        return [
            server
            for server in self.inventory.servers
            if server.workload.replicas and self.provided.get(server.workload.id, {}).get(server.container.name)
        ]

    def servers_in(self, workload: Workload) -> list[Server]:
        """The real servers among its containers."""
        return [server for server in self.real_servers() if server.workload.id == workload.id]

    def programs(self) -> list[Workload]:
        """The workloads that run a program of the user's which is no recognised server."""
        return [
            workload
            for workload in self.workloads
            if is_program(workload, self.inventory) and self._first_container_is_real(workload)
        ]

    def _first_container_is_real(self, workload: Workload) -> bool:
        if not workload.containers:
            return False
        return self.provided[workload.id][workload.containers[0].name] is not None

    def has_stand_in(self, workload: Workload) -> bool:
        images = self.provided[workload.id]
        return any(images[container.name] is None for container in workload.containers if not container.init)

    def fidelity(self, workload: Workload) -> Fidelity:
        return furthest(image.fidelity if image else Fidelity.STAND_IN for image in self.provided[workload.id].values())

    def runs_own_program(self, workload: Workload) -> bool:
        """Whether its server or its first container is real. A stand-in for a sidecar does not count against it."""
        return bool(self.servers_in(workload)) or self._first_container_is_real(workload)

    def end_of_delay_s(self, workload: Workload) -> float | None:
        """When its readiness probe would have begun in its server's present run, had sim not shortened the delay."""
        delay = self.delays.get(workload.id)
        pods = self.view.ready_pods(workload)
        states = [status["state"] for pod in pods for status in statuses_after_init(pod)]
        if delay is None or not states or "running" not in states[0]:
            return None
        age_s = time.time() - datetime.fromisoformat(states[0]["running"]["startedAt"]).timestamp()
        return self.recorder.clock.now_s() - age_s + delay.real_s

    def mesh(self, workload: Workload) -> str:
        """The service mesh that its pods are in; empty if there is none."""
        if not self.cluster.capabilities.has_operators:
            return ""
        return next(filter(None, map(mesh_of, self.view.pods(workload))), "")

    def cause(self, workload: Workload) -> NotReadyCause:
        """Why it is not ready, with a doubt where that may be the cluster's fault."""
        view, capabilities = self.view, self.cluster.capabilities
        pods = view.pods(workload)
        cause = cause_of(view.controller(workload), pods, view.warnings(workload.namespace))
        if cause.is_rejected and capabilities.may_change_workloads:
            pod = next(pod for pod in pods if name_of(pod) == cause.pod)
            cause = self._probe_hosts.diagnosed(self.inventory, workload, pod, cause)
        if capabilities.controls_nodes:
            return replace(cause, doubt=_LEFT_THE_ENGINE) if cause.reason in NOT_PULLED else cause
        if capabilities.deploys_on_foreign_nodes and (doubt := _may_be_the_cluster(workload, cause)):
            cause = replace(cause, doubt=doubt)
        elif capabilities.deploys_on_foreign_nodes and not cause.doubt:
            cause = replace(cause, doubt=doubt_about_api_server(self.inventory, workload, cause.reason))
        if cause.reason != UNSCHEDULABLE:
            return cause
        # In the user's cluster a pod that fits on no node is what makes an autoscaler add one.
        is_coming = any(view.is_getting_a_node(pod) for pod in pods if name_of(pod) == cause.pod)
        return replace(cause, seen_at_s=0.0, doubt=ADDING_A_NODE if is_coming else cause.doubt)

    def message_of(self, workload: Workload, cause: NotReadyCause) -> str:
        return self.quotable_message(self.view.pods(workload), cause)

    def quotable_message(self, pods: Sequence[Object], cause: NotReadyCause) -> str:
        """The cause's message, without what the pods' programs wrote unless that can be redacted."""
        message = cause.message
        if not self._may_quote(pods):
            for text in filter(None, cause.quoted):
                message = message.replace(text, WITHHELD)
        return message

    def describe_failure(self, workload: Workload, cause: NotReadyCause) -> NotReady:
        """A cause as the history has it, with its container's log."""
        lines = self.log_lines(workload, cause.pod, cause.container, previous=cause.previous)
        return NotReady(
            reason=cause.reason,
            message=self.message_of(workload, cause),
            container=cause.container,
            definite=cause.seen_at_s > 0,
            doubt=cause.doubt,
            uncreated=self.view.uncreated(workload),
            log=_significant_part(lines),
            evidence=next(filter(NETWORK_ERROR.search, reversed(lines)), ""),
            contention=self.contention(self._waiting_since_s) if cause.may_be_a_time_out else (),
            lost_s=self.lost_s(self._waiting_since_s),
            overdue_s=self._overdue_s(cause),
            accepted_host=cause.accepted_host,
        )

    def _overdue_s(self, cause: NotReadyCause) -> float:
        """How long the wait has overrun; 0 if contention took more of it than a longer wait makes up for.

        The cluster's own upkeep does not slow down with the rest, so a pod may then get next to nothing.
        """
        waited_s = self.recorder.clock.now_s() - self._waiting_since_s
        own_s = waited_s - self.lost_s(self._waiting_since_s)
        if own_s * _MAX_PATIENCE_FACTOR < waited_s:
            return 0.0
        return round(max(0.0, waited_s - cause.allowed_s * _ENOUGH_OF_A_WAIT), 1)

    def contention(self, from_s: float, to_s: float = math.inf) -> tuple[tuple[float, ...], ...]:
        """What the run lost to something outside it between these times of the clock, as an event has it."""
        lost = self.meter.since(from_s).during(from_s, to_s).mean()
        return tuple(map(tuple, Contention((lost.shifted(-self.recorder.origin_s),)).rows()))

    def lost_s(self, from_s: float, to_s: float = math.inf) -> float:
        return round(self.meter.since(from_s).during(from_s, to_s).lost_s(), 1)

    def owners(self) -> Owners:
        return Owners(self.inventory, has_namespaces_to_itself=self.cluster.capabilities.deploys_workloads)

    def log_of_sighting(self, sighting: Sighting) -> str:
        """The telling lines of its container's log. A symptom counts without them, too."""
        cause = sighting.cause
        if not cause.container or not self.owners().of(sighting.lineage):
            return ""
        if not self._may_quote([sighting.pod]):
            return WITHHELD
        with suppress(SimError):
            return _significant_part(
                self._read_log(sighting.lineage.namespace, cause.pod, cause.container, previous=cause.previous)
            )
        return ""

    def log(self, workload: Workload, pod: str, container: str, *, previous: bool = False) -> str:
        """The telling lines of that run of the container, or else of the other."""
        return _significant_part(self.log_lines(workload, pod, container, previous=previous))

    def log_with_error(self, workload: Workload, pods: Sequence[str] = ()) -> str:
        """The first log with an error among the containers of these pods, or of all; or else the first."""
        logs = []
        for pod in pods or list(map(name_of, self.view.pods(workload)))[:_MAX_SEARCHED_PODS]:
            logs += [self.log(workload, pod, container.name) for container in workload.containers if not container.init]
        return max(logs, key=lambda log: bool(error_lines(log)), default="")

    def log_lines(self, workload: Workload, pod: str, container: str, *, previous: bool) -> list[str]:
        if not container:
            return []
        if not self._may_quote(self.view.pods(workload)):
            return [WITHHELD]
        return self._read_log(workload.namespace, pod, container, previous=previous)

    def _read_log(self, namespace: str, pod: str, container: str, *, previous: bool) -> list[str]:
        for of_previous_run in (previous, not previous):
            query = {
                "container": container,
                "tailLines": str(_SEARCHED_LINES),
                "previous": str(of_previous_run).lower(),
            }
            try:
                answer = self.cluster.api.request("GET", PODS.path(namespace, pod, "log"), parameters=query)
            except Refused:
                continue
            return without_generated_passwords(printable(answer.text)).strip().splitlines()
        return []

    def _may_quote(self, pods: Sequence[Object]) -> bool:
        """Whether sim could redact every secret that these pods may print."""
        if self.cluster.capabilities.knows_all_secrets:
            return True
        return not any(has_unread_secrets(pod, self.read_secrets) for pod in pods)

    def wait_for(
        self,
        workloads: Collection[Workload],
        has_arrived: Callable[[Workload], bool],
        doing: str,
        check: Callable[[], None] = lambda: None,
        *,
        goal: str = "to be ready",
        has_failed: Callable[[Workload, NotReadyCause, WaitTimer], bool] = lambda _workload, _cause, _timer: False,
    ) -> dict[ObjectId, NotReadyCause]:
        """Waits until each has arrived, or waiting is of no use. Returns the causes of the others.

        The progress line is "``doing``: waiting for NAMES ``goal``". ``check`` is called in every round.
        The wait ends early once ``has_failed`` says so of all that are left.
        """
        clock = self.recorder.clock
        self._waiting_since_s = began_s = clock.now_s()
        waiting = list(workloads)
        timer = WaitTimer()
        while True:
            self.cluster.raise_if_stopped()
            check()
            still_waiting = [workload for workload in waiting if not has_arrived(workload)]
            if not still_waiting:
                if timer.waited_s:
                    self.say(f"{doing}: ready")
                return {}
            if len(still_waiting) < len(waiting):
                timer.note_arrival()
            waiting = still_waiting
            causes = {workload.id: self.cause(workload) for workload in waiting}
            if all(has_failed(workload, causes[workload.id], timer) for workload in waiting):
                return {known: cause.confirmed() for known, cause in causes.items()}
            timer.note_causes(causes.values(), have_given_up=self._have_given_up(waiting))
            allowed_s = {workload.id: allowed_wait_s(self.view, workload, causes[workload.id]) for workload in waiting}
            if final_causes := timer.final_causes(causes, allowed_s):
                return final_causes
            patience = self.patience()
            left_s = timer.time_left_s(allowed_s) * patience
            self.say(waiting_text(doing, self._names(waiting), goal, waited_s=clock.now_s() - began_s, left_s=left_s))
            clock.sleep_s(_POLL_S)
            timer.waited_s += _POLL_S / patience

    def _have_given_up(self, workloads: Iterable[Workload]) -> bool:
        """Whether all of them are Jobs that have failed for good."""
        return all(has_condition(self.view.controller(workload), "Failed") for workload in workloads)

    def _names(self, workloads: Iterable[Workload]) -> list[str]:
        """Their names, with the namespace where another workload has the same."""
        among = [workload.id for workload in self.inventory.workloads]
        return [shortest_name(workload.id, among) for workload in workloads]

    def patience(self) -> float:
        """The factor by which waits are longer.

        Time counts for less while more than two processes want each core, and what others take of it does not count.
        """
        host = self.cluster.host()
        crowding = host.running / host.cpus / 2 if host else 1.0
        own_share = 1 - self.meter.since(self.recorder.clock.now_s() - _RECENT_S).mean().lost_share
        return min(max(crowding, 1 / max(own_share, 1 / _MAX_PATIENCE_FACTOR)), _MAX_PATIENCE_FACTOR)


def _significant_part(lines: Sequence[str]) -> str:
    return "\n".join(significant_lines("\n".join(lines), _LOG_LINES))


def _may_be_the_cluster(workload: Workload, cause: NotReadyCause) -> str:
    if cause.container == egress.CHECK:
        return "sim's init container had not yet seen its egress blocked"
    return doubt_about_scheduling(workload, cause.reason, cause.message)
