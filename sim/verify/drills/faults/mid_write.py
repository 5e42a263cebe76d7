"""Holds one request of a journey's write, or the answer to it, and kills the sender at that very point."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, dataclass, field, replace

from sim.cluster.resources import Object
from sim.errors import RigError, SimError
from sim.faults.tap.aiming import Aim, Sent
from sim.history import Outcome
from sim.manifests.discover.connections.dependencies import main_container
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.support.wording import counted
from sim.verify.cluster.not_ready import NotReadyCause
from sim.verify.cluster.recorder import outcome_of
from sim.verify.cluster.tap import NoPacketQueueError, Tap, tapping
from sim.verify.drills.drill import Attempt, Drill, DrillTarget, Hit, Hits
from sim.verify.drills.faults import kill
from sim.verify.drills.faults.crash_points import crash_points, unmarked_servers
from sim.verify.drills.faults.restarts import have_restarted, prompting_kubelets, status_of
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.journey_names import journey_target
from sim.verify.events.journeys import AimingBrokenOff, WriteAimedAt
from sim.verify.observers.journeys.observer import WorkingJourney
from sim.verify.observers.sockets import addresses_of

_ARRIVAL_TIMEOUT_S = 20.0
_LINGER_S = 0.4
"""For what a sender does without waiting for the held segment, such as to answer its client or to acknowledge a job."""
_IDLE_S = 1.2
_POLL_S = 0.1


class _CannotHoldError(RigError):
    """This kernel would deliver the held segment after the kill."""


def _select_targets(
    survey: Survey, workloads: Sequence[Workload], _replaced: Collection[ObjectId]
) -> list[DrillTarget]:
    """Each sender has a turn of its own, so that a count has one suspect."""
    return [DrillTarget(each, survey.ready_pod_names(each), turn=number) for number, each in enumerate(workloads)]


def _sends_writes(survey: Survey, workload: Workload) -> bool:
    uses_a_server = any(server.workload.id in survey.needs.get(workload.id, ()) for server in survey.servers)
    return workload.id in survey.on_journeys and uses_a_server


@dataclass(slots=True)
class _Sender:
    """One application on one journey. ``gave_up``: why it has not come back from a kill."""

    attempt: Attempt
    workload: Workload
    journey: WorkingJourney
    kills: int = 0
    gave_up: NotReadyCause | None = None
    _servers: Mapping[str, str] = field(default_factory=dict)

    def kill_at_each_point(self) -> None:
        """Ends early once writes no longer arrive, which the count reports. Raises SimError."""
        platform = self.attempt.platform
        servers = [each.workload for each in platform.real_servers() if each.workload.id in self.journey.path.workloads]
        self._servers = {address: str(server.id) for server in servers for address in addresses_of(platform, server)}
        if not self._servers or not self._has_emptied_its_queues():
            return
        for aim in self._crash_points():
            if self.gave_up or (self.kills and not self._has_emptied_its_queues()):
                return
            self._kill_at(aim)

    def _has_emptied_its_queues(self) -> bool:
        """Sends a write and waits for it, so that a kill meets no other than the one that it aims at."""
        writer = self.journey.writer
        is_acknowledged = writer.write_until_acknowledged(self.attempt.recorder, _ARRIVAL_TIMEOUT_S)
        return is_acknowledged and self._await_arrival(writer.acknowledged[-1])

    def _await_arrival(self, write_id: str) -> bool:
        baseline = self.journey.settler.baseline
        clock = self.attempt.recorder.clock
        return poll(lambda: not baseline.missing_among([write_id]), clock, deadline_s=self._timeout_s, poll_s=_POLL_S)

    @property
    def _timeout_s(self) -> float:
        return _ARRIVAL_TIMEOUT_S + 2 * self.journey.settler.baseline.latency_s

    @contextmanager
    def _taps(self, write_id: str, aim: Aim | None) -> Iterator[list[Tap]]:
        platform = self.attempt.platform
        settings = {"peers": self._servers, "write_id": write_id, "aim": aim and asdict(aim)}
        with ExitStack() as stack:
            pods = platform.view.ready_pods(self.workload)
            yield [stack.enter_context(tapping(platform, pod, "aiming", **settings)) for pod in pods]

    def _crash_points(self) -> list[Aim]:
        """Follows one write without a fault."""
        writer, clock = self.journey.writer, self.attempt.recorder.clock
        write_id = writer.new_id()
        with self._taps(write_id, None) as taps:
            if not (writer.write(self.attempt.recorder, write_id) and self._await_arrival(write_id)):
                return []
            clock.sleep_s(_LINGER_S)
            sent = _sent_through(taps)
            by_size = unmarked_servers(sent, self._servers_on_its_way(sent))
            clock.sleep_s(_IDLE_S if by_size else 0.0)
            idle = _sent_through(taps)
        return crash_points(sent, by_size, idle, is_entry=self.workload.id in self.journey.path.entries)

    def _servers_on_its_way(self, sent: Sequence[Sent]) -> set[str]:
        """To hold a worker's acknowledgement shows no more than to hold the answer of its store."""
        baseline, platform = self.journey.settler.baseline, self.attempt.platform
        stores = {place.workload for place in baseline.stores}
        if self.workload.id in self.journey.path.workers and any(each.is_marked for each in sent):
            return stores
        brokers = {str(server.workload.id) for server in platform.real_servers() if server.store.is_broker}
        return stores | brokers | {place.workload for place in baseline.queues}

    def _kill_at(self, aim: Aim) -> None:
        platform, recorder, writer = self.attempt.platform, self.attempt.recorder, self.journey.writer
        write_id = writer.new_id()
        platform.say(f"{recorder.part}: killing {self.workload.name} in the middle of a write")
        with ThreadPoolExecutor(1, thread_name_prefix="journey") as pool, self._taps(write_id, aim) as taps:
            writing = pool.submit(writer.write, recorder, write_id)
            holding = self._await_holding(taps, writing, write_id)
            if holding:
                for other in (tap for tap in taps if tap is not holding):  # they would hold a redelivered job
                    other.close()
                recorder.clock.sleep_s(_LINGER_S)
                self._kill(holding)
        recorder.record(
            WriteAimedAt(
                target=journey_target(self.journey.path.journey.name),
                outcome=outcome_of(holding),
                id=write_id,
                sender=str(self.workload.id),
                server=aim.server,
                holds_answer=aim.holds_answer,
                was_acknowledged=writing.result(),
            )
        )
        if holding:
            self.kills += 1
            if not writing.result():
                self.journey.unanswered.add(write_id)
            self._await_restart(holding.pod)

    def _await_holding(self, taps: Sequence[Tap], writing: Future[bool], write_id: str) -> Tap | None:
        """Returns the tap that holds the segment; None if the write has taken another way."""
        clock, baseline = self.attempt.recorder.clock, self.journey.settler.baseline

        def holding() -> Tap | None:
            self.attempt.platform.cluster.raise_if_stopped()
            return next((tap for tap in taps if tap.ask()["is_holding"]), None)

        def is_decided() -> bool:
            if holding():
                return True
            return writing.done() and not (writing.result() and baseline.missing_among([write_id]))

        poll(holding, clock, deadline_s=_LINGER_S + baseline.latency_s, poll_s=_POLL_S / 4)
        poll(is_decided, clock, deadline_s=self._timeout_s, poll_s=_POLL_S)
        return poll(holding, clock, deadline_s=_LINGER_S, poll_s=_POLL_S)

    def _kill(self, tap: Tap) -> None:
        platform = self.attempt.platform
        platform.cluster.kill(tap.pod, status_of(tap.pod, main_container(self.workload).name))
        # Its other processes follow the first, and must not live to handle the reset.
        self.attempt.recorder.clock.sleep_s(_POLL_S)
        if not tap.ask(reset=True)["is_reset"]:
            raise _CannotHoldError("this kernel cannot close a connection from outside (CONFIG_INET_DIAG_DESTROY)")

    def _await_restart(self, pod: Object) -> None:
        platform, workload = self.attempt.platform, self.workload
        has_restarted = have_restarted(platform.view, workload, main_container(workload).name, [pod])
        is_over = prompting_kubelets(platform, workload, has_restarted)
        causes = platform.wait_for(
            [workload], lambda _: is_over() and platform.view.is_complete(workload), self.attempt.recorder.part
        )
        self.gave_up = causes.get(workload.id)


def _sent_through(taps: Sequence[Tap]) -> list[Sent]:
    return [Sent(**sent) for tap in taps for sent in tap.ask()["sent"]]


def _kill_mid_write(attempt: Attempt) -> Hits:
    return {workload.id: _hit(attempt, workload) for workload in attempt.workloads}


def _hit(attempt: Attempt, workload: Workload) -> Hit:
    began_s = attempt.recorder.clock.now_s()
    senders = [_Sender(attempt, workload, each) for each in attempt.journeys if workload.id in each.path.workloads]
    try:
        with attempt.alone():
            for sender in senders:
                sender.kill_at_each_point()
                if sender.gave_up:
                    break
    except SimError as error:
        attempt.platform.cluster.raise_if_stopped()
        left_out = isinstance(error, _CannotHoldError | NoPacketQueueError)
        if not any(sender.kills for sender in senders):
            return Hit.refused(began_s, f"{error.what} {error.evidence}".strip(), left_out=left_out)
        attempt.recorder.record(AimingBrokenOff(target=str(workload.id), outcome=Outcome.FAILED, message=error.what))
    if not (kills := sum(sender.kills for sender in senders)):
        return Hit.refused(began_s, "sim saw no write pass from it to a server", left_out=True)
    hit = Hit(began_s, f"it was killed at {counted(kills, 'point')} of a write", is_over=lambda: True)
    return replace(hit, gave_up=next((sender.gave_up for sender in senders if sender.gave_up), None))


DRILL = Drill(
    name="mid-write",
    option="mid-write",
    usual_turn_s=15,
    facts=DrillFacts(
        "it was killed in the middle of a write", replaces_pod=False, stops_all_pods=True, aims_at_a_write=True
    ),
    does="Holds a request of a journey's write or its answer, and kills the sender at that point",
    suits=_sends_writes,
    skip_reason=kill.DRILL.skip_reason,
    select_targets=_select_targets,
    inject=_kill_mid_write,
    writes_per_s=0.0,
    needs_own_nodes=True,
)
