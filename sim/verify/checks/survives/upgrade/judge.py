"""All results of the upgrade, and those of its updates and rollouts themselves."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step, measured
from sim.support.wording import counted
from sim.verify.checks.contention import doubt_of, shortage_behind
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.predicted import upgrade as predicted
from sim.verify.checks.starts.releases import is_explained, judge_helm
from sim.verify.checks.subjects import Subjects, not_ready_evidence, not_ready_facts
from sim.verify.checks.survives.drill_runs import by_workload
from sim.verify.checks.survives.upgrade.data import judge_data
from sim.verify.checks.survives.upgrade.files import judge_upgraded_files
from sim.verify.checks.survives.upgrade.logins import judge_logins
from sim.verify.checks.survives.upgrade.services import judge_answers, judge_downtime
from sim.verify.checks.survives.upgrade.side_effects import judge_side_effects
from sim.verify.events.files import FilesUpgraded
from sim.verify.events.start import HelmEnded
from sim.verify.events.upgrade import (
    Answers,
    DataRead,
    KeptBecause,
    LoginAttempt,
    MissingKey,
    ServerSideUpdate,
    ServiceGap,
    Update,
    UpgradeBegan,
    Upgraded,
    UpgradeLeftOut,
)

REJECTED, STALLS = measured(predicted.REJECTED), measured(predicted.STALLS)
NOT_TRIED = Rule(
    f"{predicted.PREFIX}not-tried",
    Step.SURVIVES,
    Severity.ERROR,
    "The upgrade was not tested",
    finds="With `--against`: the upgrade drill could not run, for example because the old version is a report, or with "
    "`--context`. This is not checked or UNKNOWN, and never fails.",
    reason="Both versions may work on an empty cluster while the upgrade from one to the other loses data or is "
    "rejected.",
    fix="Give --against a Git revision or a path, and run on sim's own cluster.",
    can_fail=False,
)
STOPS_HELM = Rule(
    f"{predicted.PREFIX}stops-helm",
    Step.SURVIVES,
    Severity.ERROR,
    "Helm cannot upgrade a release",
    promise="Helm upgrades each release",
    finds="With `--against`: `helm upgrade` fails, although the new version runs when sim applies its objects itself.",
    reason="The pipeline stops, with the old version or with half of the new one.",
    fix="Correct the field in Helm's quoted error, or give the release the flag that your pipeline has for it.",
)
_INVALID = "422"
_HOW_TO_ADD_A_KEY = {
    KeptBecause.INSTALL_HOOK: "it is a Helm hook that only an installation runs. Add pre-upgrade to its helm.sh/hook "
    "annotation and keep its generated values with lookup, or put the key into a new {kind}.",
    KeptBecause.IMMUTABLE: "it is immutable. Put the key into a {kind} with a new name.",
    KeptBecause.NOT_IN_MANIFESTS: "a Job, an operator or a person has created it, and the manifests do not contain "
    "it. Add the key there before you upgrade, or put it into a new {kind}.",
    KeptBecause.NOT_UPDATED: "the object from the old version is kept. Add the key to it before you upgrade, or put "
    "it into a new {kind}.",
}


def judge_upgrade(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """The results of the drill's own part of the history. Without an old side there is no such part."""
    subjects = Subjects(inventory)
    for omission in UpgradeLeftOut.all_in(observations):
        yield NOT_TRIED.unknown(
            "", f"The upgrade over data was not checked: {omission.why}.", **not_checked(NotChecked.NO_FAULT)
        )
    began = UpgradeBegan.first_in(observations)
    if began is None:
        return
    updates = Update.all_in(observations)
    if updates and all(update.is_ok for update in updates):
        yield REJECTED.passed("", f"The API server accepted the changes of {counted(len(updates), 'object')}.")
    for history in by_workload(observations).values():
        yield from _judge_object(history, began.t_s, subjects)
    failed = {event.target for event in (*updates, *Upgraded.all_in(observations)) if event.outcome is Outcome.FAILED}
    for ended in HelmEnded.all_in(observations):
        if ended.is_ok or not is_explained(ended, failed):
            yield judge_helm(ended, STOPS_HELM, subjects)
    yield from judge_side_effects(observations, subjects)


def _judge_object(history: Sequence[Observation], began_s: float, subjects: Subjects) -> Iterator[Result]:
    for update in Update.all_in(history):
        yield from _judge_update(update, subjects)
    for dry_run in ServerSideUpdate.all_in(history):
        yield _judge_server_side_update(dry_run, subjects)
    for rollout in Upgraded.all_in(history):
        yield _judge_rollout(rollout, subjects)
    for read in DataRead.all_in(history):
        yield judge_data(read, history, began_s, subjects)
    for files in FilesUpgraded.all_in(history):
        yield judge_upgraded_files(files, subjects)
    yield from judge_logins(LoginAttempt.all_in(history), subjects)
    for answers in Answers.all_in(history):
        yield judge_answers(answers, subjects)
    for gap in ServiceGap.all_in(history):
        yield judge_downtime(gap, history, began_s, subjects)


def _judge_update(update: Update, subjects: Subjects) -> Iterator[Result]:
    """The result of a rejected update, or of an accepted one that was predicted to be rejected."""
    subject = update.target
    field = update.immutable[0].split(".") if update.immutable else []
    details: Details = {"place": subjects.place(subject, *field)}
    if update.is_ok:
        if update.immutable and update.as_written:
            yield REJECTED.passed(subject, "Its update was accepted.", **details)
    elif update.code == _INVALID:
        message = "It cannot be applied over the old version, although it can on an empty cluster."
        fix = predicted.immutable_field_fix(subject.partition(" ")[0])
        yield REJECTED.failed(subject, message, update.message, **details | {"severity": Severity.ERROR, "fix": fix})
    else:  # such as a larger PVC, which depends on the storage class
        message = "sim's cluster did not accept its update, and yours may."
        yield REJECTED.unknown(subject, message, update.message, **details | not_checked(NotChecked.OTHER_NODES))


def _judge_server_side_update(dry_run: ServerSideUpdate, subjects: Subjects) -> Result:
    subject = dry_run.target
    details: Details = {"place": subjects.place(subject), "aspect": "server-side apply"}
    if dry_run.is_ok:
        return REJECTED.passed(subject, "Its update is accepted with server-side apply, too.", **details)
    message = "Server-side apply rejects its update."
    return REJECTED.failed(subject, message, dry_run.message, **details | {"severity": Severity.ERROR})


def _judge_rollout(rollout: Upgraded, subjects: Subjects) -> Result:
    subject, cause = rollout.target, rollout.cause
    details: Details = {"place": subjects.place(subject), "fidelity": rollout.fidelity}
    if rollout.outcome is Outcome.INDETERMINATE or (rollout.is_ok and rollout.not_shown):
        return STALLS.unknown(
            subject, f"Its upgrade was not checked: {rollout.not_shown}.", **details | not_checked(NotChecked.NO_FAULT)
        )
    if cause is None:
        message = "Its new pods became Ready." if rollout.replaced else "It is Ready, and kept its pods."
        return STALLS.passed(subject, message, **details)
    message = f"It starts on an empty cluster, but not over the old version: {cause.reason}."
    evidence = not_ready_evidence(cause)
    details["facts"] = not_ready_facts(cause)
    if missing := rollout.missing:
        details["fix"] = _missing_key_fix(missing)
        details["facts"] = replace(details["facts"], referenced=f"{missing.kind} {missing.name}", key=missing.key)
    if doubt := doubt_of(cause):
        return STALLS.unknown(subject, message, *evidence, doubt, **details | {"shortage": shortage_behind(cause)})
    return STALLS.failed(subject, message, *evidence, **details | {"severity": Severity.ERROR})


def _missing_key_fix(missing: MissingKey) -> str:
    how = _HOW_TO_ADD_A_KEY[missing.kept_because].format(kind=missing.kind)
    return f"The upgrade does not add the key {missing.key} to {missing.kind} {missing.name}: {how}"
