"""Sends the customer to the candidates in their order, several at a time, until the quotas are full."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path

import docker
import msgspec

from sim.errors import RigError
from tests.bench.mistakes.cluster import SharedCluster, shared_cluster
from tests.bench.mistakes.customer import Visit
from tests.bench.mistakes.sample import Candidate, Decision, Outcome, Quotas
from tests.bench.mistakes.verifying import step_1_rejects

_MIN_VISITS = 5
_MAX_VISITS = 14
"""Most of a visit is waiting, so more begin while the machine has CPU to spare."""
_REFRESH_S = 1.5


def kept_decisions(file: Path) -> dict[str, Decision]:
    lines = file.read_text().splitlines() if file.exists() else []
    return {entry["name"]: msgspec.convert(entry, Decision) for entry in map(json.loads, lines)}


def to_visit(
    drawn: Sequence[Candidate], quotas: Quotas, decisions: Mapping[str, Decision]
) -> Iterator[tuple[Candidate, bool]]:
    """Each candidate that a quota could still take, and whether that of the harmless ones could."""
    for position, candidate in enumerate(drawn):
        open_quotas = quotas.open_to(candidate, quotas.fill(drawn[:position], decisions))
        may_be_harmless = Outcome.HARMLESS in open_quotas
        earlier = decisions.get(candidate.name)
        is_decided = earlier and not (may_be_harmless and earlier.outcome is Outcome.NOT_DEPLOYED)
        if open_quotas and not is_decided:
            yield candidate, may_be_harmless


@dataclass(slots=True)
class Deciding:
    """Each decision goes into ``decisions`` and is appended to ``file``."""

    controls: Sequence[Candidate]
    drawn: Sequence[Candidate]
    quotas: Quotas
    decisions: dict[str, Decision]
    file: Path
    _visits: dict[Future[Decision], tuple[Candidate, float]] = field(default_factory=dict)

    def is_done(self) -> bool:
        return next(self._due(), None) is None

    def run(self, client: docker.DockerClient) -> None:
        """Raises RigError if a control does not work."""
        due = self._due()
        images = set().union(*(control.images() for control in self.controls))
        # The cluster goes first, which ends the visits that are left.
        with ThreadPoolExecutor(_MAX_VISITS) as pool, shared_cluster(client, images) as cluster:
            while True:
                if len(self._visits) < _visit_limit(cluster) and (visit := next(due, None)):
                    self._visits[pool.submit(_decide, cluster, *visit)] = (visit[0], time.monotonic())
                time.sleep(_REFRESH_S)
                cluster.refresh()
                for ended in [visit for visit in self._visits if visit.done()]:
                    self._keep(ended.result(), *self._visits.pop(ended))
                if self.is_done():
                    return

    def _due(self) -> Iterator[tuple[Candidate, bool]]:
        yield from ((control, True) for control in self.controls if control.name not in self.decisions)
        yield from to_visit(self.drawn, self.quotas, self.decisions)

    def _keep(self, decision: Decision, candidate: Candidate, began_s: float) -> None:
        if candidate in self.controls and decision.outcome is not Outcome.HARMLESS:
            raise RigError(
                f"The unchanged {candidate.application} does not work for the customer.",
                evidence=decision.evidence,
                next_step=f"remove {self.file}, and run again on an idle machine",
            )
        self.decisions[candidate.name] = decision
        entry = {"name": candidate.name, "stratum": candidate.stratum, "change": candidate.change, **asdict(decision)}
        with self.file.open("a") as file:
            print(json.dumps(entry | {"duration_s": round(time.monotonic() - began_s)}), file=file)
        filled = sum(map(len, self.quotas.fill(self.drawn, self.decisions).values()))
        print(f"[{filled}/{sum(self.quotas.sizes.values())}] {candidate.name}: {decision}", flush=True)


def _visit_limit(cluster: SharedCluster) -> int:
    if cluster.calm_s < cluster.awaited_calm_s:
        return 1
    return _MAX_VISITS if cluster.is_calm else _MIN_VISITS


def _decide(cluster: SharedCluster, candidate: Candidate, may_be_harmless: bool) -> Decision:
    """Step 1 has no say in the harmless quota, since its errors can be false too."""
    visit = Visit(cluster, candidate)
    try:
        if rejection := visit.rejection():
            return Decision(Outcome.INVALID, rejection)
        if not may_be_harmless:
            return Decision(Outcome.NOT_DEPLOYED, step_1_rejects=True) if step_1_rejects(candidate) else visit.decide()
        decision = visit.decide()
        return replace(decision, step_1_rejects=decision.outcome.is_broken and step_1_rejects(candidate))
    except RigError as error:
        return Decision(Outcome.UNDECIDED, f"{error.what} {error.evidence}")
