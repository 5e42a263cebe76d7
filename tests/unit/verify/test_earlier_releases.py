"""The sentences here are those of release 0.4. Reports with them keep their cause keys."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.facts import Facts
from sim.history import Observation, Outcome
from sim.result import Result
from sim.support.redaction import MARK
from sim.verify.causes.tracer import Tracer
from sim.verify.checks.rules import rules_by_name
from sim.verify.earlier_releases import with_facts
from sim.verify.events.pods import PodChange

_WEB, _DB = "Deployment shop/web", "Deployment shop/db"


def _stored(rule: str, message: str, *evidence: str, subject: str = _WEB, **details: str) -> Result:
    return with_facts(rules_by_name()[rule].failed(subject, message, *evidence, **details))


def _key(failure: Result, *others: Result) -> str:
    return Tracer([*others, failure], {_DB: "MySQL"}).edit(failure).key


@pytest.mark.parametrize(
    ("failure", "key"),
    [
        (_stored("data-not-persistent", "the data of Redis in /data is on emptyDir"), "data-not-persistent/redis"),
        (
            _stored("writes-lost", "Lost.", subject=_DB, fix="Keep /var/lib/mysql on a PersistentVolumeClaim."),
            "data-not-persistent/mysql",
        ),
        (_stored("writes-lost", "Lost.", subject=_DB, fix="Turn on its log."), "writes-lost/mysql"),
        (_stored("documented-open", "port 80 is open", "allowed by shop/open ingress[0]"), "policy-too-wide/shop/open"),
        (_stored("documented-open", "port 80 is open", "no NetworkPolicy isolates its pods"), "policy-missing/shop"),
        (_stored("documented-blocked", "shut", "no egress rule allows it in front/deny"), "egress-blocked/front"),
        (_stored("documented-blocked", "shut", "no ingress rule allows it in shop/deny"), "ingress-blocked/shop/web"),
        (
            _stored("host-blocked", f"DB_HOST names db, but no policy allows the ingress of {_DB} on port 3306"),
            "ingress-blocked/shop/db",
        ),
        (_stored("host-blocked", "DB_HOST names db, but no policy allows its egress"), "egress-blocked/shop"),
        (_stored("host-unreachable", "A (a): DNS does not answer.", aspect="A: DNS does not answer"), "dns-blocked"),
        (_stored("bucket-public", "anyone may list and read bucket files without credentials"), "bucket-public/files"),
        (
            _stored("manifest-refused", "apiVersion: 'apps/v2' is not served: expected apps/v1"),
            "api-not-served/apps/v2",
        ),
        (_stored("manifest-refused", "spec.ports[0].name: Required value"), "manifest-refused/spec.ports.name"),
        (_stored("key-missing", "Secret tokens has no key api"), "key-missing/secret-tokens"),
        (_stored("does-not-start", "It crashes (CrashLoopBackOff)."), "does-not-start/crashloopbackoff"),
        (_stored("does-not-recover", "It did not recover (rollout): Unhealthy."), "does-not-recover/unhealthy"),
    ],
)
def test_a_stored_finding_keeps_its_cause_key(failure: Result, key: str) -> None:
    assert _key(failure) == key


@pytest.mark.parametrize(
    ("event", "key"),
    [
        ('secret "tokens" not found', "reference-missing/secret-tokens"),
        ('secret "others" not found', "does-not-start/createcontainerconfigerror"),
    ],
)
def test_a_stored_finding_follows_from_the_one_that_its_evidence_names(event: str, key: str) -> None:
    missing = _stored("reference-missing", "Secret tokens is not in these manifests: pods wait for it")
    assert (
        _key(_stored("does-not-start", "It cannot be configured (CreateContainerConfigError).", event), missing) == key
    )


def test_a_stored_prediction_is_not_taken_for_a_measurement() -> None:
    predicted = _stored("writes-lost", "Predicted: it loses data with its pod, because it has no volume.")
    assert (predicted.was_measured, _stored("writes-lost", "3 of 9 rows were lost.").was_measured) == (False, True)
    assert replace(predicted, facts=Facts()).was_measured


@pytest.mark.parametrize(("change", "events"), [("ready", 1), (f"{MARK}y", 0)])
def test_a_history_in_which_a_secret_has_garbled_a_word_still_opens(change: str, events: int) -> None:
    observation = Observation(1.0, "rollout", "rig", PodChange.op, _WEB, Outcome.OK, {"pod": "web-1", "change": change})
    assert len(PodChange.all_in([observation])) == events
