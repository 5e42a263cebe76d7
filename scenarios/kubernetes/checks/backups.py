"""Checks that a database whose volume was lost comes back from what the rendered CronJob saved.

Operation ``backup``, one per run of the Job: its ``log``. Operation ``restore``: the ids of the rows that were
``written`` before the second to restore and of those ``found`` afterwards, or why it failed as ``message``.
"""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import Outcome, only
from sim.scenario import Evidence

from .controls import with_controls

DUMP_ALONE = "the dump without its binary logs"


def _check(evidence: Evidence, findings: Findings) -> None:
    for run in only(evidence.observations, ops.BACKUP):
        if run.outcome is not Outcome.OK:
            findings.failures.append(f"the Job {run.target} failed: {run.detail['log']}")
    restores = only(evidence.observations, ops.RESTORE)
    if not any(one.detail["written"] for one in restores):
        findings.inconclusive.append("no rows were restored")
    for one in restores:
        written, found = set(one.detail["written"]), set(one.detail["found"])
        if one.outcome is not Outcome.OK:
            findings.failures.append(f"{one.target} could not be restored: {one.detail['message']}")
        elif written - found:
            findings.failures.append(f"{one.target} lacks {len(written - found)} of {len(written)} rows")
        elif found - written:
            findings.failures.append(f"{one.target} has {len(found - written)} rows from after the second to restore")
        findings.numbers |= {"rows": len(written), "lost": len(written - found)}


judge_backups = with_controls(
    _check,
    (DUMP_ALONE,),
    lambda numbers: f"on a new volume all {numbers['rows']:.0f} rows came back, from a dump and the next run's logs",
)
