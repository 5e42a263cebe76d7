"""Whether the old version works again over the new one's data. It is checked as the upgrade is, under its own rules."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Origin, Result, Rule, Severity, Step
from sim.verdict import Status
from sim.verify.checks import rule_names
from sim.verify.checks.predicted import upgrade as predicted
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.journeys.judge import judge_journeys
from sim.verify.checks.survives.journeys.rules import IN_ROLLBACK, NOT_TESTED, ROLLBACK_LOSES_DATA
from sim.verify.checks.survives.upgrade.judge import STOPS_HELM, judge_upgrade
from sim.verify.checks.survives.upgrade.services import BREAKS_REQUESTS
from sim.verify.events import operations as ops
from sim.verify.events.journey_names import journey_name
from sim.verify.events.journeys import JourneyCounted, JourneyTried, JourneyWrite

ROLLBACK_FAILS = Rule(
    f"{predicted.OF_ROLLBACK}fails",
    Step.SURVIVES,
    Severity.ERROR,
    "The old version does not work after a rollback",
    promise="The old version works after a rollback",
    finds="With `--against`: over the new version's data, the old one is rejected, does not start, or fails requests "
    "or journeys that worked before. A Job that fails is a warning.",
    reason="If the release goes wrong, you cannot take it back.",
    fix="Keep the schema and the data readable for the old version. Drop or rename only in a later release.",
)
_WHAT_FAILS = {
    predicted.REJECTED.name: ("update", "The API server rejects its old version."),
    STOPS_HELM.name: ("", ""),
    predicted.STALLS.name: ("start", "Its old version does not become Ready again."),
    predicted.BREAKS_LOGIN.name: ("login", "It rejects the old version's accounts."),
    BREAKS_REQUESTS.name: ("requests", "Its old version fails a request that it answered before the upgrade."),
    rule_names.AFTER_UPGRADE: ("", ""),
}
"""A rule of the upgrade → the aspect and the message in a rollback, where its own would not do."""
_WHAT_HOLDS = {
    "start": "Its old version became Ready again.",
    "requests": "Its old version answers the paths that it answered before the upgrade.",
}


def judge_rollback(history: Sequence[Observation], inventory: Inventory, of_upgrade: Sequence[Result]) -> list[Result]:
    """``history`` has the upgrade's part too. A workload that the upgrade has broken gets no second finding."""
    rolled_back = [observation for observation in history if observation.scenario == ops.ROLLBACK]
    if not only(rolled_back, ops.UPGRADE_BEGAN):
        return []
    journeys = [*only(history, ops.JOURNEY), *rolled_back]
    stopped = list(_stopped_journeys(history, Subjects(inventory)))
    counted = judge_journeys(journeys, inventory, history, rules=IN_ROLLBACK)
    results = [*as_rollback(judge_upgrade(rolled_back, inventory)), *stopped]
    results += (each for each in counted if each.rule is not NOT_TESTED or (each.is_undecided and not stopped))
    broken = {each.subject for each in of_upgrade if each.status is Status.FAIL and each.severity.is_error}
    return [result for result in results if result.subject not in broken]


def as_rollback(results: Iterable[Result]) -> Iterator[Result]:
    """Those of the upgrade's checks that matter on the way back."""
    for result in results:
        if result.rule.name == predicted.LOSES_DATA.name:
            yield _as_loss(result)
        elif result.rule.name in _WHAT_FAILS and not result.not_checked:
            aspect, message = _WHAT_FAILS[result.rule.name]
            renamed = replace(result, rule=ROLLBACK_FAILS, aspect=aspect or result.aspect)
            if result.status is not Status.PASS:
                yield _as_failure(renamed, message)
            elif aspect in _WHAT_HOLDS or not aspect:
                yield replace(renamed, message=_WHAT_HOLDS.get(aspect, result.message))


def _as_failure(result: Result, message: str) -> Result:
    evidence = result.evidence
    if result.facts.values:
        evidence = (f"GET {result.facts.values[0]}", *evidence)
    is_a_job = result.subject.startswith("Job ") and result.aspect == "start"
    severity = Severity.WARNING if is_a_job else result.severity
    return replace(
        result, message=message or result.message, evidence=evidence, severity=severity, fix=ROLLBACK_FAILS.fix
    )


def _as_loss(result: Result) -> Result:
    renamed = replace(result, rule=ROLLBACK_LOSES_DATA)
    if "lost" in result.numbers:
        lost, acknowledged = int(result.numbers["lost"]), int(result.numbers["acknowledged"])
        message = f"{lost or 'None'} of the {acknowledged} writes that it acknowledged are missing after the rollback."
        renamed = replace(renamed, message=message)
    return replace(renamed, fix=ROLLBACK_LOSES_DATA.fix) if result.status is Status.FAIL else renamed


def _stopped_journeys(history: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    """The old version has accepted and answered the very same requests before the upgrade."""
    journeys = {journey.target: journey for journey in JourneyTried.all_in(history) if journey.is_ok}
    last_writes = {write.target: write for write in JourneyWrite.all_in(history)}
    for count in JourneyCounted.all_in(history):
        if count.part != ops.ROLLBACK or count.outcome is Outcome.INDETERMINATE:
            continue
        is_refused = bool(count.refusal) and not last_writes[count.target].was_turned_away
        if is_refused or count.read_fails:
            name, subject = f"journey {journey_name(count.target)}", journeys[count.target].entries[0]
            what = "accepts no write" if is_refused else "cannot read the writes"
            yield ROLLBACK_FAILS.failed(
                subject,
                f"After the rollback, the old version {what} of {name}.",
                count.refusal or count.message,
                aspect=name,
                place=subjects.place(subject),
                origin=Origin.IMAGES,
            )
