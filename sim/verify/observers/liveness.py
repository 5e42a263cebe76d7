"""Whether the clients' liveness probes have shown what they do during a fault, by the kubelets' own counters."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from sim.cluster.resources import NODES, Object, uid_of
from sim.errors import SimError
from sim.manifests.discover.probes import LIVENESS, READINESS
from sim.servers.exposition import samples
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed

_COUNTER = "prober_probe_total"
_PROBES = {"Liveness": LIVENESS, "Readiness": READINESS}
ProbeCounts = Counter[tuple[str, str, str, bool]]
"""By the probe's key in the spec, a pod's UID, its container, and whether the probe has succeeded."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LivenessProbe:
    """The liveness probe of one container in all ``pods``. Its times count from the beginning of the fault.

    To restart the container within ``fault_s``, it must have failed for the first time by ``first_failure_s``.
    """

    client: ObjectId
    container: str
    pods: Sequence[Object]
    fault_s: float
    first_failure_s: float


@dataclass(slots=True)
class LivenessWatch:
    """Events would not do: the kubelet drops some, and has none for a probe that succeeds."""

    platform: Deployed
    probes: Sequence[LivenessProbe]
    _at_first: ProbeCounts | None = None
    _passing: list[LivenessProbe] = field(default_factory=list)

    def start(self) -> None:
        """Without this, or without the counters, each probe gets its whole time."""
        self._at_first = self._read_counters(self.probes)

    def have_answered(self, held_s: float) -> bool:
        """Whether each probe has had its time, or has only succeeded for so long that it could no longer act in it."""
        undecided = [probe for probe in self.probes if held_s < probe.fault_s]
        if not undecided:
            return True
        if self._at_first is None or any(held_s < probe.first_failure_s for probe in undecided):
            return False
        since = (self._read_counters(undecided) or Counter()) - self._at_first
        if all(_has_only_succeeded(probe, since) for probe in undecided):
            self._passing = undecided
        return bool(self._passing)

    def kept_passing(self) -> Mapping[str, tuple[str, ...]]:
        """By client, the containers for which the fault has ended early."""
        containers = defaultdict(list)
        for probe in self._passing:
            containers[str(probe.client)].append(probe.container)
        return {client: tuple(names) for client, names in containers.items()}

    def _read_counters(self, probes: Iterable[LivenessProbe]) -> ProbeCounts | None:
        return read_probe_counts(self.platform, [pod for probe in probes for pod in probe.pods])


def read_probe_counts(platform: Deployed, pods: Iterable[Object]) -> ProbeCounts | None:
    """Those of the nodes of these pods. None if a kubelet does not answer."""
    counts: ProbeCounts = Counter()
    for node in {pod["spec"]["nodeName"] for pod in pods}:
        try:
            page = platform.cluster.api.request("GET", NODES.path("", node, "proxy/metrics/probes")).text
        except SimError:
            return None
        for sample in samples(page, _COUNTER):
            labels = sample.labels
            if probe := _PROBES.get(labels["probe_type"]):
                has_succeeded = labels["result"] == "successful"
                counts[probe, labels["pod_uid"], labels["container"], has_succeeded] += int(sample.value)
    return counts


def _has_only_succeeded(probe: LivenessProbe, counts: ProbeCounts) -> bool:
    uids = list(map(uid_of, probe.pods))
    has_failed = any(counts[LIVENESS, uid, probe.container, False] for uid in uids)
    return bool(uids) and not has_failed and all(counts[LIVENESS, uid, probe.container, True] for uid in uids)
