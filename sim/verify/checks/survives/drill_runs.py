"""What one drill did to one workload, read from the history with the checks of every ledger and fault."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from sim.checks import operations as ledger_ops
from sim.checks.durability import DurabilityPromise, check_durability
from sim.checks.findings import DataFault, Findings
from sim.checks.recovery import GOOD_WITHIN_S, recovery
from sim.history import Observation, Outcome, only
from sim.servers.stores import STORES
from sim.support.contention import Contention
from sim.verify.events import operations as ops
from sim.verify.events.clients import AvailabilitySample
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.drills import Healing, Injection
from sim.verify.events.servers import Settings, Write


@dataclass(frozen=True, slots=True)
class DrillRun:
    """One drill on one workload. ``history``: the drill's observations of it, and those from before the drills."""

    name: str
    injection: Injection
    healing: Healing
    history: Sequence[Observation]

    @property
    def subject(self) -> str:
        return self.injection.target

    @property
    def facts(self) -> DrillFacts:
        return self.injection.facts

    @property
    def took_place(self) -> bool:
        return self.injection.is_ok

    @property
    def has_recovered(self) -> bool:
        return self.healing.is_ok

    @property
    def was_read(self) -> bool:
        """Whether the ledger could be read afterwards."""
        return any(read.outcome is Outcome.OK for read in only(self.history, ledger_ops.INVENTORY))

    @property
    def fewest_left(self) -> int:
        """The fewest pods that had been ready and were not ending."""
        return min((sample.left for sample in AvailabilitySample.all_in(self.history)), default=0)

    @property
    def shortened_delay_s(self) -> int:
        """The initial delay of its readiness probe, if its new pod or container had a shorter one."""
        return int(self.healing.delay_s)

    @property
    def outage_s(self) -> float | None:
        """The downtime of the test writes, or else of the samples. Infinite if it lasts; None without a baseline."""
        operations = only(self.history, ledger_ops.WRITE) or only(self.history, ops.SAMPLE)
        measured = recovery(operations, self.injection.t_s, self.healing.t_s)
        if measured is None or operations[-1].t_s < self.injection.t_s:
            return None
        answers_again = operations[-1].outcome is Outcome.OK
        if self.shortened_delay_s and answers_again:
            return max(measured.rto_s, self.healing.unready_s)
        if measured.rto_s < GOOD_WITHIN_S and all(operation.outcome is Outcome.OK for operation in operations):
            return 0.0  # only slower than before, as every answer is while pods start
        return measured.rto_s if answers_again or self.has_recovered else math.inf

    def durability(self, kind: str) -> Findings | None:
        """What became of the test writes to a server of that kind; None unless there were any."""
        ledger, tuning = STORES[kind].ledger, STORES[kind].tuning
        if ledger is None or not only(self.history, ledger_ops.WRITE):
            return None
        reported = Settings.first_in(self.history)
        is_excused = tuning is None or reported is None or tuning.excuses_crash_loss(reported.settings)
        is_crash = not (self.facts.replaces_pod or self.facts.drops_unsynced)
        within_s = ledger.crash_loss_s if is_crash and is_excused else 0.0
        findings = Findings(contention=Contention())  # only its data faults count
        check_durability(DurabilityPromise(ledger.entries, "a ledger was emptied", within_s), self.history, findings)
        # That the server did not come back is a result of its own, and no loss.
        other_failures = [failure for failure in findings.failures if not isinstance(failure, DataFault)]
        findings.inconclusive = [*other_failures, *findings.inconclusive]
        findings.failures = [failure for failure in findings.failures if isinstance(failure, DataFault)]
        if self.shortened_delay_s and "rto_ms" in findings.numbers:
            findings.numbers["rto_ms"] = max(findings.numbers["rto_ms"], self.healing.unready_s * 1000)
        return findings


def by_workload(observations: Iterable[Observation]) -> Mapping[str, Sequence[Observation]]:
    """The history of each target."""
    histories: dict[str, list[Observation]] = defaultdict(list)
    for observation in observations:
        histories[observation.target].append(observation)
    return histories


def drills_in(history: Sequence[Observation]) -> Iterator[DrillRun]:
    """The drills in one workload's history, in their order. One that was broken off is left out."""
    faults = only(history, ledger_ops.FAULT)
    healings = {healing.part: healing for healing in Healing.all_in(faults)}
    injections = {injection.part: injection for injection in Injection.all_in(faults)}
    for name, injection in injections.items():
        if name in healings:
            parts = {name, ops.SURVIVES}
            of_drill = [observation for observation in history if observation.scenario in parts]
            yield DrillRun(name, injection, healings[name], of_drill)


def acknowledged_writes(history: Iterable[Observation]) -> dict[str, float]:
    """The id of each test write that was acknowledged → when."""
    return {write.id: write.t_s for write in Write.all_in(history) if write.is_ok}
