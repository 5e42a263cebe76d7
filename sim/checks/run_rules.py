"""The two rules by which ``sim-accepted.yaml`` accepts something of ``sim run``."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class RunRule:
    """``sim docs`` prints it. ``subject`` is an example of what an entry names."""

    name: str
    verdict: str
    title: str
    finds: str
    reason: str
    fix: str
    subject: str


UNTESTED = RunRule(
    "scenario-untested",
    "UNKNOWN",
    "A selected scenario has no evidence",
    finds="The scenario is UNKNOWN, or it was skipped although it applies and your options do not leave it out. With "
    "--strict, or if you gave its exact name, every skipped scenario counts.",
    reason="A PASS would cover a part of the platform that nothing has tested.",
    fix="The last screen says what each one lacks. Provide that, or select other scenarios.",
    subject="failover/shop-cache",
)
GIVEN_UP = RunRule(
    "promise-given-up",
    "FAIL",
    "The topology gives up a promise of the document",
    finds="A topology with 'extends: ecommerce' removes a documented part or weakens a setting, such as a replica "
    "count, a bucket's policy, a NetworkPolicy, a backup or an alert. A run with patterns counts the promises that "
    "its scenarios test, and one without counts all.",
    reason="Scenarios compare the servers with the topology, so a weaker design would pass its own tests.",
    fix="Restore the documented value. For a platform of your own, extend ecommerce-servers or copy the file.",
    subject="broker.replicas",
)
RUN_RULES = {rule.name: rule for rule in (UNTESTED, GIVEN_UP)}
