"""Checks that the distributed object store rebuilds the shards that one node lost, and that they are the right ones.

Operations: ``write``; ``shards`` on that node before the damage, after it and after the repair; ``inventory``, read
while they are damaged; ``fault`` and ``survivors-inventory``, read with other nodes down; ``cluster-complete``;
``control-write`` and ``control-inventory``.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from enum import Enum

from sim.checks import operations as ops
from sim.checks.durability import DurabilityPromise, check_control
from sim.checks.findings import Findings
from sim.checks.ledger import named
from sim.checks.outages import outages
from sim.checks.recovery import lasted, to_ms
from sim.documented.servers.object_store_cluster.plan import parity_of
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

from .cluster_drill import BEFORE, check_membership

DAMAGED, REPAIRED = "damaged", "repaired"


class Reads(Enum):
    """What becomes of reads until the shards are rebuilt."""

    NOT_TRIED = "not tried"
    WHOLE = "whole"
    WHOLE_OR_REFUSED = "whole or refused"


def judge_repair(control: str, reads: Reads) -> Callable[[Evidence], Verdict]:
    """``control`` says what was done to lose objects on purpose."""

    def judge(evidence: Evidence) -> Verdict:
        findings, seen = Findings.of(evidence), evidence.observations
        down = parity_of(evidence.topology.object_store)
        written = [str(o.detail["id"]) for o in only(seen, ops.WRITE) if o.outcome is Outcome.OK]
        findings.numbers["acknowledged"] = float(len(written))
        _check_shards(seen, len(written), findings)
        if reads is Reads.WHOLE_OR_REFUSED:
            _note_refused(only(seen, ops.INVENTORY), written, findings)
        elif reads is Reads.WHOLE:
            _check_read(only(seen, ops.INVENTORY), written, "with one node's shards damaged", findings)
        if outages(seen, findings, wanted=down):
            _check_read(only(seen, ops.SURVIVORS_INVENTORY), written, f"with {down} other nodes down", findings)
        check_membership(seen, findings)
        check_control(DurabilityPromise("objects", control), seen, findings)
        for listed in (*only(seen, ops.INVENTORY), *only(seen, ops.CONTROL_INVENTORY)):
            if wrong := listed.detail.get("broken"):
                findings.data_fault(f"{len(wrong)} objects were read with wrong content: {named(wrong)}")
        return findings.verdict(
            lambda numbers: (
                f"{len(written)} shards rebuilt in {lasted(numbers['repair_ms'])}; every object read whole with "
                f"{down} other nodes down; the control lost {numbers['control_lost']:.0f}"
            )
        )

    return judge


def _check_shards(seen: Sequence[Observation], objects: int, findings: Findings) -> None:
    counted = {o.detail["phase"]: o for o in only(seen, ops.SHARDS)}
    if not objects or not {BEFORE, DAMAGED, REPAIRED} <= counted.keys():
        findings.inconclusive.append("no shards were counted before the damage, after it and after the repair")
        return
    before, damaged, repaired = (int(counted[phase].detail["intact"]) for phase in (BEFORE, DAMAGED, REPAIRED))
    node, waited_s = counted[REPAIRED].target, float(counted[REPAIRED].detail["waited_s"])
    findings.numbers["repair_ms"] = to_ms(waited_s)
    if before < objects:
        findings.inconclusive.append(f"{node} had only {before} of {objects} shards before the damage")
    elif damaged:
        findings.inconclusive.append(f"{damaged} of the shards on {node} were not damaged")
    elif repaired < objects:
        findings.late_at(
            f"{node} has only {repaired} of its {objects} shards back after {waited_s:.0f} s",
            counted[REPAIRED],
            waited_s,
        )
    for o in only(seen, ops.CLUSTER_COMPLETE):
        if o.detail["phase"] == REPAIRED and o.outcome is not Outcome.OK:
            findings.late_at(
                f"a drive is still offline or healing {o.detail['waited_s']:.0f} s later", o, o.detail["waited_s"]
            )


def _check_read(listed: Sequence[Observation], written: Sequence[str], when: str, findings: Findings) -> None:
    if not listed:
        findings.inconclusive.append(f"nothing was read {when}")
    elif listed[-1].outcome is not Outcome.OK:
        findings.data_fault(f"the store cannot be read {when}: {listed[-1].detail.get('message', '')}")
    elif missing := tuple(entry for entry in written if entry not in listed[-1].detail["whole"]):
        findings.data_fault(f"{len(missing)} objects are missing or incomplete {when}: {named(missing)}")


def _note_refused(listed: Sequence[Observation], written: Sequence[str], findings: Findings) -> None:
    if not listed or listed[-1].outcome is not Outcome.OK:
        findings.inconclusive.append("nothing was read with one node's shards damaged")
        return
    refused = set(written) - {*listed[-1].detail["whole"], *listed[-1].detail["broken"]}
    findings.notes.append(f"until the repair, every node refused {len(refused)} of {len(written)} objects")
