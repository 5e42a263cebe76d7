"""Whether a journey's writes are acknowledged again after a drill. A GET may work while every write fails."""

from __future__ import annotations

from dataclasses import dataclass

from sim.cluster.resources import name_of
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.events.clients import RefusedWrite, Stuck
from sim.verify.observers.clients import needs_of
from sim.verify.observers.journeys.site import ClusterSite
from sim.verify.observers.journeys.writer import Writer
from sim.verify.observers.reconnection import RECONNECT_TIMEOUT_S, may_restart, replace_pods
from sim.verify.observers.turn_observer import Disturbance

_USUAL_TIMEOUT_S = 4.0
_KNOWN_TIMEOUT_S = 8.0
"""Once the full wait has been in vain, the journey has that finding anyway."""
_AFTER_RESTART_TIMEOUT_S = 15.0
_MAX_RESTARTED_PROGRAMS = 3


@dataclass(slots=True)
class Resumption:
    site: ClusterSite
    writer: Writer
    _timeout_s: float = RECONNECT_TIMEOUT_S

    def why_refused(self, turn: Disturbance) -> str:
        """Empty once a write is acknowledged. If that takes the restart of a program, it records that one as stuck."""
        recorder, session = turn.recorder, self.writer.session
        began_s = recorder.clock.now_s()
        if self.writer.write_until_acknowledged(recorder, _USUAL_TIMEOUT_S):
            return ""
        self.site.platform.say("waiting until a write is acknowledged again")
        session.log_in_again()  # what its setup has created may be lost
        if self.writer.write_until_acknowledged(recorder, self._timeout_s - _USUAL_TIMEOUT_S):
            return ""
        self._timeout_s = _KNOWN_TIMEOUT_S
        after_s = recorder.clock.now_s() - began_s
        refusal = RefusedWrite(description=session.last_failure, status=session.last_failure_status)
        if session.is_rate_limited:  # a restart would help too, by resetting the limit
            return refusal.description
        for program in self._suspects(turn)[:_MAX_RESTARTED_PROGRAMS]:
            if self._is_healed_by_restart(program, recorder, refusal, after_s):
                return ""
        return refusal.description

    def _suspects(self, turn: Disturbance) -> list[Workload]:
        """The clients of what the turn has hit, the entries first. After an upgrade, a restart would hide a defect."""
        platform, path = self.site.platform, self.site.path
        if turn.recorder.part in ops.OF_OLD_CLUSTER:
            return []
        needs, hit = needs_of(platform), {workload.id for workload in turn.targets}
        if turn.facts.cuts_connections:
            clients = list(turn.targets)
        else:
            clients = [program for program in platform.programs() if not hit.isdisjoint(needs[program.id])]
        on_path = [client for client in clients if client.id in path.workloads and may_restart(platform, client)]
        return sorted(on_path, key=lambda program: program.id not in path.entries)

    def _is_healed_by_restart(
        self, program: Workload, recorder: Recorder, refusal: RefusedWrite, after_s: float
    ) -> bool:
        platform = self.site.platform
        pods = platform.view.ready_pods(program)
        if not pods:
            return False
        log = platform.log(program, name_of(pods[0]), program.containers[0].name)
        replace_pods(platform, [program], pods)
        if not self.writer.write_until_acknowledged(recorder, _AFTER_RESTART_TIMEOUT_S):
            return False
        recorder.record(
            Stuck(
                target=str(program.id),
                outcome=Outcome.OK,
                after_s=round(after_s, 1),
                pods=len(pods),
                wanted=platform.view.wanted(program),
                ready=True,
                pod=name_of(pods[0]),
                answer=None,
                refused_write=refusal,
                log=log,
            )
        )
        return True
