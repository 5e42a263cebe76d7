"""The rules of the journeys."""

from __future__ import annotations

from dataclasses import dataclass, replace

from sim.result import Result, Rule, Severity, Step, measured
from sim.verify.checks import rule_names
from sim.verify.checks.predicted import upgrade

LOSES_WRITES = Rule(
    "journey-loses-writes",
    Step.SURVIVES,
    Severity.CRITICAL,
    "The application loses writes that it has accepted",
    promise="Writes that the application accepts survive the drills that ran",
    finds="A write of a journey was acknowledged, and after a drill it is missing from one of its stores, and no "
    "queue or other place has a job for it.",
    reason="The customer has been told that the order is accepted, and all or a part of it is gone for good.",
    fix="Answer only once the write is committed or its message is confirmed, and acknowledge a job only once its "
    "result is stored.",
)
REPEATS_WRITES = Rule(
    "journey-repeats-writes",
    Step.SURVIVES,
    Severity.ERROR,
    "The application carries out a write twice",
    promise="Each accepted write takes effect once",
    finds="After a drill, a write of a journey is there more often than one was before any fault. sim has sent it "
    'once. It is no finding with `repeats = "allowed"`.',
    reason="A redelivered job charges, ships or mails a second time.",
    fix="Make the job idempotent: store its id under a unique key, in the same transaction as its result. If a "
    'repeat does no harm, set repeats = "allowed" in the journey.',
)
STUCK_WRITES = Rule(
    "journey-writes-stuck",
    Step.SURVIVES,
    Severity.ERROR,
    "Accepted writes are not carried out",
    promise="Accepted writes are carried out after a drill",
    finds="A write of a journey is still in a queue when nothing has moved for 60 s, or its workers get neither it nor "
    "later writes done. It is a warning if a worker had taken it or it is set aside, so that it may still return.",
    reason="Nothing is lost yet, but the customer waits until somebody notices, or for an hour's visibility timeout.",
    fix="Have the worker consume again after a connection error, and retry the jobs that have failed.",
)
HALF_DONE = Rule(
    "journey-half-done",
    Step.SURVIVES,
    Severity.WARNING,
    "A crash leaves a write half done",
    promise="A write that gets no answer is carried out wholly, or not at all",
    finds="The drill `mid-write` has killed a sender before the write was acknowledged, and 30 s later the write is in "
    "only some of its stores.",
    reason="An order is stored and never announced, or announced and never stored. The customer has seen an error, "
    "and orders again.",
    fix="Store the message in the same transaction as the row, and publish it from there (an outbox). Or have a job "
    "complete or undo what is left half done.",
)
JOURNEY_FAILS = Rule(
    "journey-fails",
    Step.SURVIVES,
    Severity.ERROR,
    "A journey does not work",
    finds="Before any fault, a journey's request keeps getting a server error, 404, 405 or no answer, its "
    "acknowledged writes stay in a queue or vanish, or it works only on some pods or on each alone.",
    reason="The pods are Ready, and your users cannot do what the journey does.",
    fix="Correct the setting or the code behind the quoted answer and log, or the journey's URL in sim.toml.",
)
NOT_TESTED = Rule(
    rule_names.NOT_TESTED,
    Step.SURVIVES,
    Severity.ERROR,
    "A journey was not tested",
    finds="A journey is rejected before any fault, sim cannot show that it would notice a loss, or its writes cannot "
    "be counted after a drill. The result is UNKNOWN. It is not checked behind a stand-in, or with `--context` if its "
    "writes may reach a namespace or host that is not disposable. "
    "Nor is a worker in a drill that may have hit it between two jobs.",
    reason="Without it, nothing shows that the application keeps the writes that it accepts.",
    fix="Correct the request that the result names.",
    can_fail=False,
)
UPGRADE_REPEATS_WRITES = replace(
    REPEATS_WRITES,
    name=f"{upgrade.PREFIX}repeats-writes",
    title="The upgrade makes the application carry out a write twice",
    promise="Each write takes effect once in the upgrade",
    finds="With `--against`: as `journey-repeats-writes`, for the writes before and during the upgrade.",
    reason="A job that an old worker has begun, or that a migration replays, is carried out again by the new version.",
    fix="Let old workers finish their jobs after SIGTERM, and store each job's id under a unique key that both "
    "versions use.",
)
UPGRADE_STUCK_WRITES = replace(
    STUCK_WRITES,
    name=f"{upgrade.PREFIX}leaves-writes-stuck",
    title="Accepted writes are not carried out after the upgrade",
    promise="Accepted writes are carried out after the upgrade",
    finds="With `--against`: as `journey-writes-stuck`, for the writes before and during the upgrade.",
    reason="The jobs that the old version has queued wait for a worker that no longer exists.",
    fix="Let the new version consume the queues and the message format of the old one until they are empty.",
)
ROLLBACK_LOSES_DATA = Rule(
    f"{upgrade.OF_ROLLBACK}loses-data",
    Step.SURVIVES,
    Severity.CRITICAL,
    "Data does not survive a rollback",
    promise="Data survives a rollback",
    finds="With `--against`: after the rollback, acknowledged writes are missing.",
    reason="A rollback under pressure would cost what customers have done since the release.",
    fix="Let the new version write where, and as, the old one reads, until you no longer need the way back.",
)
ROLLBACK_REPEATS_WRITES = replace(
    UPGRADE_REPEATS_WRITES,
    name=f"{upgrade.OF_ROLLBACK}repeats-writes",
    title="A rollback makes the application carry out a write twice",
    promise="Each write takes effect once in a rollback",
    finds="With `--against`: as `journey-repeats-writes`, for the writes up to the end of the rollback.",
    reason="The old version does not recognise what the new one has done.",
    fix="Store each job's id under a unique key that both versions use.",
)
ROLLBACK_STUCK_WRITES = replace(
    UPGRADE_STUCK_WRITES,
    name=f"{upgrade.OF_ROLLBACK}leaves-writes-stuck",
    title="Accepted writes are not carried out after a rollback",
    promise="Accepted writes are carried out after a rollback",
    finds="With `--against`: as `journey-writes-stuck`, for the writes up to the end of the rollback.",
    reason="The old workers do not take the jobs that the new version has queued.",
    fix="Release the workers that read a new queue or format first, and its producers later.",
)


def may_be_withdrawn(result: Result) -> bool:
    """A write that no store has lost may still turn up, and a later drill may show which program drops them."""
    return result.rule is LOSES_WRITES and result.facts.problem is None


@dataclass(frozen=True, slots=True)
class RuleSet:
    """The upgrade has rules of its own: its findings are about the change, and not about either version."""

    lost: Rule
    repeated: Rule
    stuck: Rule


IN_DRILLS = RuleSet(LOSES_WRITES, REPEATS_WRITES, STUCK_WRITES)
IN_UPGRADE = RuleSet(
    replace(measured(upgrade.LOSES_DATA), severity=Severity.CRITICAL, title="Data does not survive the upgrade"),
    UPGRADE_REPEATS_WRITES,
    UPGRADE_STUCK_WRITES,
)
IN_ROLLBACK = RuleSet(ROLLBACK_LOSES_DATA, ROLLBACK_REPEATS_WRITES, ROLLBACK_STUCK_WRITES)
