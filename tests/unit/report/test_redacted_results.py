"""Facts are stored like messages, so they hide what a message hides."""

from __future__ import annotations

import pytest

from sim.acceptance import parse_acceptances
from sim.facts import Facts
from sim.report.redacted_results import redacted_results
from sim.result import Rule, Severity, Step
from sim.support.redaction import GATE
from sim.verify.checks.acceptance import covers

_ADDRESS = "db.corp.example.com:5433"


@pytest.mark.parametrize(("secret", "is_kept"), [(_ADDRESS, False), ("another-secret-51c7", True)])
def test_the_parts_of_a_secret_value_do_not_stay_in_the_facts(secret: str, is_kept: bool) -> None:
    facts = Facts(variable="DB_HOST", host="db.corp.example.com", values=("5433",))
    finding = Rule("any", Step.ACCEPTED, Severity.ERROR, "").failed("Pod web", f"DB_HOST names {_ADDRESS}", facts=facts)
    GATE.learn([secret])
    (redacted,) = redacted_results([finding])
    assert redacted.facts == (facts if is_kept else Facts(variable="DB_HOST", values=("",)))


@pytest.mark.parametrize(("aspect", "is_accepted"), [("partner-api-key", True), ("other-api-key", False)])
def test_an_entry_with_a_redacted_name_goes_on_accepting_its_finding(aspect: str, is_accepted: bool) -> None:
    (entry,) = parse_acceptances("- {rule: key-missing, aspect: 'partner-[redacted]', reason: known}", "file")
    finding = Rule("key-missing", Step.ACCEPTED, Severity.ERROR, "").failed("Pod web", "lacks it", aspect=aspect)
    assert covers(entry, finding, lambda _: ()) is is_accepted
