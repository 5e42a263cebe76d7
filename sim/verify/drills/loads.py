"""The samples and test writes that a turn's targets get, and the baseline that they give before the fault."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from sim.checks import operations as ledger_ops
from sim.checks.recovery import STEADY_SHARE
from sim.errors import RigError
from sim.load.pacing import Progress
from sim.load.writing import Entries, writing
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.drills.drill import Attempt, Drill
from sim.verify.drills.ledgers import Ledgers
from sim.verify.drills.recovery import stop_all
from sim.verify.observers.availability import answering_port, sampling
from sim.verify.observers.servers.ledgers import open_ledger

_FULL_BASELINE_ANSWERS = 15
_SHORT_BASELINE_ANSWERS = 3
"""The previous turn has ended with the proof that all is well. These only mark where a downtime begins."""
_BASELINE_TIMEOUT_S = 60.0
_STALL_S = 10.0


@dataclass(frozen=True, slots=True)
class Loads:
    """The requests and test writes of one turn.

    ``by_workload``: its sampling, and then its test writes if it has any.
    """

    drill: Drill
    attempt: Attempt
    by_workload: Mapping[ObjectId, Sequence[Progress]]

    def await_baseline(self, *, follows_a_recovery: bool) -> None:
        may_be_short = follows_a_recovery and not any(map(self._has_writes_at_stake, self.attempt.workloads))

        def is_steady(load: Progress) -> bool:
            has_failed = load.attempted > len(load.confirmed_sent_s)
            wanted = _SHORT_BASELINE_ANSWERS if may_be_short and not has_failed else _FULL_BASELINE_ANSWERS
            return len(load.confirmed_sent_s) >= wanted and self._is_answered(load)

        def has_baseline() -> bool:
            self.attempt.platform.cluster.raise_if_stopped()
            return all(is_steady(load) for loads in self.by_workload.values() for load in loads)

        poll(has_baseline, self.attempt.recorder.clock, deadline_s=_BASELINE_TIMEOUT_S)

    def why_unsteady(self) -> str:
        for workload_id, loads in self.by_workload.items():
            if not all(map(self._is_answered, loads)):
                return f"{workload_id.name} did not answer steadily before the fault"
        return ""

    def _is_answered(self, load: Progress) -> bool:
        """As steadily as the check of a ledger demands, and up to now."""
        confirmed_s = tuple(load.confirmed_sent_s)
        is_recent = bool(confirmed_s) and self.attempt.recorder.clock.now_s() - confirmed_s[-1] < _STALL_S
        return is_recent and len(confirmed_s) >= STEADY_SHARE * load.attempted

    def _has_writes_at_stake(self, workload: Workload) -> bool:
        """Whether the drill asks what becomes of the writes before it, so that it needs some that are seconds old.

        One that tests only the clients may still end in a crash, in which some servers may lose their latest writes.
        """
        servers = self.attempt.platform.servers_in(workload)
        if not servers or not self.drill.writes_per_s:
            return False
        may_lose_latest = any(server.store.ledger and server.store.ledger.crash_loss_s for server in servers)
        return may_lose_latest or self.drill.facts.replaces_pod or not self.drill.tests_clients

    def require_measurements(self) -> None:
        """Checks that the sampling of no workload has failed. Raises RigError."""
        for sampler, *_ in self.by_workload.values():
            if sampler.failure:
                raise RigError(f"Stopped: sim's own measurements have failed. {sampler.failure}")


@contextmanager
def under_load(drill: Drill, attempt: Attempt, ledgers: Ledgers) -> Iterator[Loads]:
    """Samples each target and, if it has a ledger, writes to that."""
    platform, recorder = attempt.platform, attempt.recorder

    def start(workload: Workload, started: ExitStack) -> Iterator[Progress]:
        server = ledgers.usable.get(workload.id)
        # A ledger's own connection shows whether its server answers; bare connections would only fill its log.
        port = None if server else answering_port(platform, workload)
        yield started.enter_context(sampling(platform, recorder, workload, port))
        if server is not None and drill.writes_per_s:
            name = ledgers.name(server, recorder.part)
            entries = Entries(ledger_ops.WRITE, str(workload.id), name, drill.writes_per_s)
            yield started.enter_context(writing(recorder, entries, lambda: open_ledger(platform, server, name)))

    with ExitStack() as started:
        by_workload = {workload.id: list(start(workload, started)) for workload in attempt.workloads}
        started.callback(stop_all, by_workload)
        yield Loads(drill, attempt, by_workload)
