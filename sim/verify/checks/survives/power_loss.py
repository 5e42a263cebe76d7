"""Step 5: what a power loss took from a server, and which of its settings allowed that."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.checks.findings import Findings
from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Origin, Result, Severity, measured
from sim.servers.tuning import Unsynced
from sim.verdict import Status
from sim.verify.checks.predicted.flush import UNSAFE_FLUSH, at_stake, named, to_fix
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.availability import not_back
from sim.verify.checks.survives.drill_runs import Drill, drills_in
from sim.verify.checks.survives.durability import judge_drill
from sim.verify.checks.survives.server_settings import Tuned, tuned_servers

_MEASURED = measured(UNSAFE_FLUSH)


def judge_power_loss(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """A loss that a setting allows is that setting's finding. Any other is ``writes-lost``."""
    subjects = Subjects(inventory)
    for tuned in tuned_servers(observations, subjects):
        server, tuning = tuned.server, tuned.server.store.tuning
        drill = next((each for each in drills_in(tuned.seen) if each.facts.drops_unsynced and each.took_place), None)
        found = drill.durability(server.kind) if drill else None
        unsynced = tuning.unsynced(tuned.settings) if tuning else ()
        if drill and drill.healed.outcome is not Outcome.OK:
            down = _not_started(tuned, unsynced, drill, subjects)
            yield down
            if down.rule is _MEASURED:
                continue
        if drill and found and found.failures and _allow(unsynced, drill, found):
            yield _lost(tuned, unsynced, drill, found, inventory)
            continue
        if drill and found and (found.failures or (not unsynced and drill.healed.outcome is Outcome.OK)):
            details = tuned.details | Details(place=subjects.place(str(server.workload.id)))
            yield judge_drill(server, drill, found, details, subjects)
        if tuning and (tuned.were_read or (found and unsynced)) and not server.has_no_persistent_volume:
            yield from _by_settings(tuned, unsynced, found, inventory)


def _not_started(tuned: Tuned, unsynced: Sequence[Unsynced], drill: Drill, subjects: Subjects) -> Result:
    """Whether the end of a log is torn depends on the moment of the cut, so that is only likely to happen."""
    subject = str(tuned.server.workload.id)
    details = tuned.details | Details(aspect=drill.name, place=subjects.place(subject))
    down = not_back(drill.healed, drill.facts.not_back, details, subjects)
    if down.status is Status.FAIL and any(each.init for each in tuned.server.workload.containers):
        doubt = "its init containers may repair that: they run again after a node's reboot, and did not here"
        details |= {"origin": Origin.SIM, "beyond_fidelity": True}
        return down.rule.unknown(subject, down.message, *down.evidence, doubt, **details)
    to_blame = [each for each in unsynced if each.tears_its_log or not each.window]
    if down.status is not Status.FAIL or not to_blame or drill.healed.detail["reason"] != "CrashLoopBackOff":
        return down
    details = tuned.details | to_fix(tuned.server, to_blame, subjects.inventory) | _severity(to_blame)
    return _MEASURED.failed(subject, f"{drill.facts.not_back}, with {named(to_blame)}.", *down.evidence, **details)


def _severity(unsynced: Sequence[Unsynced]) -> Details:
    return {"severity": Severity.WARNING if all(each.window for each in unsynced) else Severity.CRITICAL}


def _allow(unsynced: Sequence[Unsynced], drill: Drill, found: Findings) -> bool:
    """A window allows the latest writes to be missing, and no other damage. Its length is not held against the server:
    the thread that syncs may be late on a busy machine.
    """  # noqa: D205
    only_lost = drill.was_read and found.numbers["lost"] > 0 and len(found.failures) == 1
    return any(only_lost or not each.window for each in unsynced)


def _lost(tuned: Tuned, unsynced: Sequence[Unsynced], drill: Drill, found: Findings, inventory: Inventory) -> Result:
    server, numbers = tuned.server, found.numbers
    what = server.store.ledger.entries if server.store.ledger else ""
    details = tuned.details | to_fix(server, unsynced, inventory) | _severity(unsynced)
    if drill.was_read and numbers["lost"]:
        details["numbers"] = {key: numbers[key] for key in ("acknowledged", "lost", "rpo_ms")}
        message = f"{numbers['lost']:.0f} of {numbers['acknowledged']:.0f} acknowledged {what} were lost"
        evidence = [f"the oldest was acknowledged {numbers['rpo_ms'] / 1000:.2f} s before the power loss"]
    else:
        message, evidence = f"Its {what} were damaged", list(found.failures)
    evidence += (*at_stake(unsynced), drill.injected.detail["evidence"])
    return _MEASURED.failed(
        server.workload.id, f"{message} in a power loss, with {named(unsynced)}.", *evidence, **details
    )


def _by_settings(
    tuned: Tuned, unsynced: Sequence[Unsynced], found: Findings | None, inventory: Inventory
) -> Iterator[Result]:
    """A cut just after a sync loses nothing, so only safe settings withdraw the prediction."""
    server, subject = tuned.server, tuned.server.workload.id
    keeps_a_log = server.store.tuning and server.store.tuning.keeps_a_log(tuned.settings)
    if chosen := [each for each in unsynced if found or not each.is_default]:
        message = f"It runs with {named(chosen)}, so acknowledged writes can be lost in a power loss."
        missed = ["none were lost in this drill"] * bool(found and not found.failures and not found.inconclusive)
        details = tuned.details | to_fix(server, chosen, inventory)
        yield _MEASURED.failed(subject, message, *at_stake(chosen), *missed, **details)
    elif not unsynced and keeps_a_log and not server.durability.lost_in_crash and not (found and found.failures):
        details = tuned.details | Details(place=inventory.locate(subject))
        yield _MEASURED.passed(subject, "It is configured to sync each write.", *tuned.evidence, **details)
