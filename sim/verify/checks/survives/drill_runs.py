"""What one drill did to one workload, read from the history with the checks of every ledger and fault."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from sim.checks import operations as ledger_ops
from sim.checks.durability import DurabilityPromise, check_durability
from sim.checks.findings import DataFault, Findings
from sim.checks.outages import HEAL, INJECT
from sim.checks.recovery import GOOD_WITHIN_S, recovery
from sim.history import Observation, Outcome, only
from sim.servers.kinds import STORES
from sim.support.contention import Contention
from sim.verify.events import operations as ops
from sim.verify.events.drill_facts import DrillFacts


@dataclass(frozen=True, slots=True)
class Drill:
    """``seen``: its observations of that workload, and the ledger's control."""

    name: str
    injected: Observation
    healed: Observation
    seen: Sequence[Observation]

    @property
    def facts(self) -> DrillFacts:
        return DrillFacts(**self.injected.detail["facts"])

    @property
    def took_place(self) -> bool:
        return self.injected.outcome is Outcome.OK

    @property
    def was_read(self) -> bool:
        return any(each.outcome is Outcome.OK for each in only(self.seen, ledger_ops.INVENTORY))

    @property
    def fewest_left(self) -> int:
        """The fewest pods that had been ready and were not ending."""
        return min((each.detail["left"] for each in only(self.seen, ops.SAMPLE)), default=0)

    @property
    def shortened_delay_s(self) -> int:
        """The initial delay of its readiness probe, if its new pod or container had a shorter one."""
        return int(self.healed.detail.get("delay_s", 0))

    @property
    def outage_s(self) -> float | None:
        """By the ledger's writes, else by the samples. Infinite if it never ended; None without a baseline."""
        asked = only(self.seen, ledger_ops.WRITE) or only(self.seen, ops.SAMPLE)
        measured = recovery(asked, self.injected.t_s, self.healed.t_s)
        if measured is None or asked[-1].t_s < self.injected.t_s:
            return None
        if self.shortened_delay_s and asked[-1].outcome is Outcome.OK:
            return max(measured.rto_s, float(self.healed.detail["unready_s"]))
        if measured.rto_s < GOOD_WITHIN_S and all(each.outcome is Outcome.OK for each in asked):
            return 0.0  # only slower than before, as every answer is while pods start
        return measured.rto_s if asked[-1].outcome is Outcome.OK or self.healed.outcome is Outcome.OK else math.inf

    def durability(self, kind: str) -> Findings | None:
        """None unless a ledger was written."""
        ledger = STORES[kind].ledger
        if ledger is None or not only(self.seen, ledger_ops.WRITE):
            return None
        within_s = 0.0 if self.facts.replaces_pod or self.facts.drops_unsynced else ledger.crash_loss_s
        findings = Findings(contention=Contention())  # only its data faults count
        check_durability(DurabilityPromise(ledger.entries, "a ledger was emptied", within_s), self.seen, findings)
        # That the server did not come back is a result of its own, and no loss.
        findings.inconclusive[:0] = (each for each in findings.failures if not isinstance(each, DataFault))
        findings.failures = [each for each in findings.failures if isinstance(each, DataFault)]
        if self.shortened_delay_s and "rto_ms" in findings.numbers:
            findings.numbers["rto_ms"] = max(findings.numbers["rto_ms"], self.healed.detail["unready_s"] * 1000)
        return findings


def by_workload(observations: Sequence[Observation]) -> Mapping[str, Sequence[Observation]]:
    found: dict[str, list[Observation]] = defaultdict(list)
    for each in observations:
        found[each.target].append(each)
    return found


def drills_in(observations: Sequence[Observation]) -> Iterator[Drill]:
    """Of one workload, in their order. One that was broken off is left out."""
    for name in dict.fromkeys(each.scenario for each in only(observations, ledger_ops.FAULT)):
        seen = [each for each in observations if each.scenario in {name, ops.SURVIVES}]
        phases = {each.detail["phase"]: each for each in only(seen, ledger_ops.FAULT)}
        if phases.keys() == {INJECT, HEAL}:
            yield Drill(name, phases[INJECT], phases[HEAL], seen)
