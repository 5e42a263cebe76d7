"""Checks that queues send their dead letters at least once.

Operation: ``dead-lettering`` (per queue, its dead-letter ``strategy`` by its arguments and the broker's policies).
"""

from __future__ import annotations

from collections.abc import Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.ledger import named
from sim.documented.checks.intents import is_required
from sim.history import Observation, Outcome, only

_AT_LEAST_ONCE = "at-least-once"


def sent_at_least_once(seen: Sequence[Observation], findings: Findings) -> None:
    """Checks that every inspected queue, the drill's and the services', uses at-least-once dead-lettering.

    The first version of the drill inspected no queue, so its histories need no such observation.
    """
    inspected = only(seen, ops.DEAD_LETTERING)
    if not inspected and only(seen, ops.PUBLISH) and not is_required(ops.DEAD_LETTERING, {ops.DEAD_LETTERING}, seen):
        return
    if not inspected:
        findings.inconclusive.append("the queues' dead-letter strategy was not observed")
    findings.inconclusive += [
        f"the dead-letter strategy of {o.target} was not observed: {o.detail.get('message', '')}"
        for o in inspected
        if o.outcome is not Outcome.OK
    ]
    observed = [o for o in inspected if o.outcome is Outcome.OK]
    if at_most_once := tuple(o.target for o in observed if o.detail.get("strategy") != _AT_LEAST_ONCE):
        findings.failures.append(
            f"{named(at_most_once)}: dead letters are sent at most once, and lost when their queue has no "
            "leader just then;"
            " set a policy with dead-letter-strategy at-least-once and overflow reject-publish"
        )
    elif observed:
        findings.notes.append(f"{len(observed)} queues send their dead letters at least once")
