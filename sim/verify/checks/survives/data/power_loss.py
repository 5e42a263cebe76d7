"""Step 5: what a power loss took from a server, and which of its settings allowed that."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.checks.findings import Findings
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Result, Severity, measured
from sim.servers.discovered.container import parse_image
from sim.servers.discovered.tuning import Unsynced
from sim.verdict import Status
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.predicted.flush import UNSAFE_FLUSH, describe_risks, fix_details, named
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.data.durability import entries_of, judge_drill
from sim.verify.checks.survives.data.server_settings import TunedServer, tuned_servers
from sim.verify.checks.survives.drill_runs import DrillRun, drills_in
from sim.verify.checks.survives.recovery import judge_not_recovered
from sim.verify.events.common import NotReady
from sim.verify.events.servers import QueueModel
from sim.verify.events.start import Start

_RULE = measured(UNSAFE_FLUSH)


def judge_power_loss(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """The results of each server. A loss that a setting allows is that setting's finding; any other ``writes-lost``."""
    subjects = Subjects(inventory)
    for tuned in tuned_servers(observations, subjects):
        tuning = tuned.server.store.tuning
        unsynced = tuning.unsynced(tuned.settings) if tuning else ()
        drills = (drill for drill in drills_in(tuned.history) if drill.facts.drops_unsynced and drill.took_place)
        if drill := next(drills, None):
            yield from _judge_power_cut(tuned, unsynced, drill, subjects)
        else:
            yield from _judge_settings(tuned, unsynced, None, inventory)


def _judge_power_cut(
    tuned: TunedServer, unsynced: Sequence[Unsynced], drill: DrillRun, subjects: Subjects
) -> Iterator[Result]:
    """What the drill has shown. The settings are judged by themselves unless it has shown their effect."""
    if cause := drill.healing.cause:
        not_started = _judge_not_started(tuned, unsynced, drill, cause, subjects)
        yield not_started
        if not_started.rule is _RULE:
            return
    findings = drill.durability(tuned.server.kind)
    if findings and findings.failures and _settings_explain(unsynced, drill, findings):
        yield _lost(tuned, unsynced, drill, findings, subjects.inventory)
        return
    is_safe_and_back = not unsynced and drill.has_recovered
    if findings and (findings.failures or is_safe_and_back):
        details = tuned.details | Details(place=subjects.place(drill.subject))
        result = judge_drill(tuned.server, drill, findings, details, subjects)
        yield _with_queue_type(result, tuned) if _has_only_lost(drill, findings) else result
    yield from _judge_settings(tuned, unsynced, findings, subjects.inventory)


def _with_queue_type(loss: Result, tuned: TunedServer) -> Result:
    """Advises quorum queues for a classic one's loss, which is only likely if another major version has run."""
    if all(model.type != "classic" for model in QueueModel.all_in(tuned.history)):
        return loss
    loss = replace(
        loss, fix="Declare its queues with x-queue-type: quorum. They sync before they confirm, also on one node."
    )
    container = tuned.server.container
    start = Start.first_in(tuned.history)
    ran = start.versions.get(container.name, "") if start else ""
    wanted = parse_image(container.image).line
    if not ran or not wanted or ran.partition(".")[0] == wanted.partition(".")[0]:
        return loss
    message = f"{loss.message} It ran as version {ran}, and the classic queues of {wanted} may differ."
    return replace(loss, message=message, severity=Severity.WARNING)


def _has_only_lost(drill: DrillRun, findings: Findings) -> bool:
    return drill.was_read and len(findings.failures) == 1 and findings.numbers["lost"] > 0


def _judge_not_started(
    tuned: TunedServer, unsynced: Sequence[Unsynced], drill: DrillRun, cause: NotReady, subjects: Subjects
) -> Result:
    """The result of a server that did not start again.

    Whether the end of a log is torn depends on the moment of the cut, so that is only likely to happen.
    """
    subject = drill.subject
    details = tuned.details | Details(aspect=drill.name, place=subjects.place(subject))
    down = judge_not_recovered(drill.healing, cause, drill.facts.not_back, details, subjects)
    if down.status is not Status.FAIL:
        return down
    if any(container.init for container in tuned.server.workload.containers):
        doubt = "its init containers may repair that: they run again after a node's reboot, and did not here"
        return down.rule.unknown(
            subject, down.message, *down.evidence, doubt, **details | not_checked(NotChecked.OTHER_NODES)
        )
    to_blame = [setting for setting in unsynced if setting.tears_its_log or not setting.window]
    if not to_blame or cause.reason != "CrashLoopBackOff":
        return down
    details = tuned.details | fix_details(tuned.server, to_blame, subjects.inventory) | _severity(to_blame)
    return _RULE.failed(subject, f"{drill.facts.not_back}, with {named(to_blame)}.", *down.evidence, **details)


def _severity(unsynced: Sequence[Unsynced]) -> Details:
    return {"severity": Severity.WARNING if all(setting.window for setting in unsynced) else Severity.CRITICAL}


def _settings_explain(unsynced: Sequence[Unsynced], drill: DrillRun, findings: Findings) -> bool:
    """Whether one of these settings allows the damage.

    A window allows the latest writes to be missing, and no other damage. Its length is not held against the server:
    the thread that syncs may be late on a busy machine.
    """
    return any(_has_only_lost(drill, findings) or not setting.window for setting in unsynced)


def _lost(
    tuned: TunedServer, unsynced: Sequence[Unsynced], drill: DrillRun, findings: Findings, inventory: Inventory
) -> Result:
    numbers, noun = findings.numbers, entries_of(tuned.server)
    details = tuned.details | fix_details(tuned.server, unsynced, inventory) | _severity(unsynced)
    if drill.was_read and numbers["lost"]:
        details["numbers"] = {key: numbers[key] for key in ("acknowledged", "lost", "rpo_ms")}
        what = f"{numbers['lost']:.0f} of {numbers['acknowledged']:.0f} acknowledged {noun} were lost"
        damage = [f"the oldest was acknowledged {numbers['rpo_ms'] / 1000:.2f} s before the power loss"]
    else:
        what = f"Its {noun} were damaged"
        damage = findings.failures
    evidence = [*damage, *describe_risks(unsynced), drill.injection.evidence]
    return _RULE.failed(drill.subject, f"{what} in a power loss, with {named(unsynced)}.", *evidence, **details)


def _judge_settings(
    tuned: TunedServer, unsynced: Sequence[Unsynced], findings: Findings | None, inventory: Inventory
) -> Iterator[Result]:
    """What the settings allow. A cut just after a sync loses nothing, so only safe ones withdraw the prediction.

    ``findings``: those of the drill, if there was one with test writes.
    """
    server = tuned.server
    has_evidence = tuned.were_read or (findings and unsynced)
    if server.store.tuning is None or not has_evidence or server.has_no_persistent_volume:
        return
    if unsafe := [setting for setting in unsynced if findings or not setting.is_default]:
        yield _can_lose_writes(tuned, unsafe, findings, inventory)
    elif not unsynced and _syncs_each_write(tuned, findings):
        details = tuned.details | Details(place=inventory.locate(server.workload.id))
        yield _RULE.passed(server.workload.id, "It is configured to sync each write.", *tuned.evidence, **details)


def _can_lose_writes(
    tuned: TunedServer, unsafe: Sequence[Unsynced], findings: Findings | None, inventory: Inventory
) -> Result:
    message = f"It runs with {named(unsafe)}, so acknowledged writes can be lost in a power loss."
    evidence = list(describe_risks(unsafe))
    if findings and not findings.failures and not findings.inconclusive:
        evidence.append("none were lost in this drill")
    details = tuned.details | fix_details(tuned.server, unsafe, inventory)
    return _RULE.failed(tuned.server.workload.id, message, *evidence, **details)


def _syncs_each_write(tuned: TunedServer, findings: Findings | None) -> bool:
    tuning = tuned.server.store.tuning
    if tuning is None or not tuning.keeps_a_log(tuned.settings):
        return False
    has_lost_writes = findings is not None and bool(findings.failures)
    return not tuned.server.durability.lost_in_crash and not has_lost_writes
