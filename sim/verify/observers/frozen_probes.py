"""What the probes of a container do while its processes are stopped, by the kubelet's own counters."""

from __future__ import annotations

from dataclasses import dataclass, field

from sim.cluster.resources import Object, uid_of
from sim.history import Outcome
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.discover.probes import LIVENESS, READINESS, probe_number, tolerated_s
from sim.servers.discovered.container import Container
from sim.verify.cluster.deployed import Deployed
from sim.verify.events.drills import Frozen, ProbeReaction
from sim.verify.observers.liveness import ProbeCounts, read_probe_counts

MAX_WAIT_S = 120.0
_HEARTBEAT_S = 60.0
"""A probe that looks at the age of a file succeeds until that is too old."""
_MARGIN_S = 3.0


@dataclass(slots=True)
class FrozenProbes:
    """With ``takes_shortcuts`` a probe's first failure stands for those that would follow it."""

    platform: Deployed
    application: Workload
    pod: Object
    container: Container
    takes_shortcuts: bool
    _began_s: float = 0.0
    _at_first: ProbeCounts | None = None
    _since: ProbeCounts = field(default_factory=ProbeCounts)

    def start(self) -> None:
        self._began_s = self.platform.recorder.clock.now_s()
        self._at_first = read_probe_counts(self.platform, [self.pod])

    def has_answered(self) -> bool:
        self._look()
        liveness = self._reaction(LIVENESS)
        if self._at_first is None or liveness is ProbeReaction.FAILS:
            return self._at_first is None or self.takes_shortcuts or self.is_being_restarted()
        # Only beside other pods does it help that this one leaves its Services.
        probes = (LIVENESS, READINESS) if self.application.replicas > 1 else (LIVENESS,)
        return all(self._reaction(probe) is not ProbeReaction.UNSEEN for probe in probes)

    def is_being_restarted(self) -> bool:
        self._look()
        return self._count(LIVENESS, succeeded=False) >= probe_number(self.container, LIVENESS, "failureThreshold")

    def result(self) -> Frozen:
        return Frozen(
            target=str(self.application.id),
            outcome=Outcome.OK,
            container=self.container.name,
            held_s=round(self._held_s, 1),
            liveness=self._reaction(LIVENESS),
            readiness=self._reaction(READINESS),
            acts_after_s=tolerated_s(self.container, LIVENESS),
            wanted=self.platform.view.wanted(self.application),
        )

    @property
    def _held_s(self) -> float:
        return self.platform.recorder.clock.now_s() - self._began_s

    def _look(self) -> None:
        if self._at_first is not None and (counts := read_probe_counts(self.platform, [self.pod])):
            self._since = counts - self._at_first

    def _count(self, probe: str, *, succeeded: bool) -> int:
        return self._since[probe, uid_of(self.pod), self.container.name, succeeded]

    def _reaction(self, probe: str) -> ProbeReaction:
        if not self.container.spec.get(probe):
            return ProbeReaction.ABSENT
        if self._count(probe, succeeded=False):
            return ProbeReaction.FAILS
        once_s = probe_number(self.container, probe, "periodSeconds") + _MARGIN_S
        # The kernel accepts a connection for a process that hangs, and will go on doing so.
        is_final = at(self.container.spec, probe, "tcpSocket") or self._held_s > _HEARTBEAT_S + once_s
        return ProbeReaction.SUCCEEDS if is_final and self._count(probe, succeeded=True) else ProbeReaction.UNSEEN
