"""Step 5: whether a replica took over while the primary was away, where the manifests set that up."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Origin, Result, Severity, measured
from sim.verify.checks.contention import shortage_in
from sim.verify.checks.predicted.failover import NO_FAILOVER
from sim.verify.checks.subjects import Subjects, fidelity_of
from sim.verify.events import operations as ops

_RULE = measured(NO_FAILOVER)


def judge_failover(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    for seen in only(observations, ops.FAILOVER):
        subject, found, waited_s = seen.target, seen.detail, seen.detail["waited_s"]
        details: Details = {"place": subjects.place(found["watcher"] or subject), "severity": Severity.ERROR}
        details["fidelity"] = fidelity_of(subject, observations)
        away = f"{found['primary']} was cut off from its replicas and from {found['monitor']} for {waited_s:.0f} s"
        if seen.outcome is Outcome.OK:
            details["numbers"] = {"failover_s": waited_s}
            message = f"{found['successor']} took over {waited_s:.0f} s after {found['primary']} was cut off."
            yield _RULE.passed(subject, message, **details)
        elif found["message"]:
            details["mend"] = found["fix"]
            said = f"{found['monitor']} cannot fail over: {found['message']}"
            yield _RULE.failed(subject, "No replica takes over from the primary.", away, said, **details)
        elif waited_s < found["allowed_s"]:
            details |= {"origin": Origin.SIM, "beyond_fidelity": True}
            message = f"No replica took over, but the settings of {found['monitor']} allow {found['allowed_s']:.0f} s."
            yield _RULE.unknown(subject, message, away, **details)
        elif shortage := shortage_in(found):
            yield _RULE.unknown(
                subject, f"No replica took over, but {shortage}.", away, **details | {"shortage": shortage}
            )
        else:
            yield _RULE.failed(subject, "No replica takes over from the primary.", away, **details)
