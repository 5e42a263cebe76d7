"""Each symptom is explained or reported, and each reported one has a twin that is explained."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.history import Outcome
from sim.not_checked import NotChecked
from sim.result import Severity, Step
from sim.verify.checks.judge import VerifyEvidence, judge_step
from sim.verify.checks.survives.clients.reconnects import NO_RECONNECT
from sim.verify.checks.survives.data.durability import WRITES_LOST
from sim.verify.checks.symptoms.account import judge_symptoms
from sim.verify.events import operations as ops
from sim.verify.events.drills import Healing
from sim.verify.events.journeys import JourneyCounted
from sim.verify.events.start import Guess
from sim.verify.events.symptoms import SymptomKind
from tests.unit.verify.symptoms.account_helpers import (
    ANY,
    CRASH,
    CUT_OFF,
    END,
    FAILED,
    JOURNEY,
    KILL,
    OOM,
    REFUSED,
    REQUEST,
    SLOW,
    STUCK,
    UNREADY,
    at,
    fault,
)
from tests.unit.verify.symptoms.histories import BLOG, DB, INVENTORY, WEB, history_of, not_passed, running_in

EARLY = replace(CRASH, has_started=False, ran_s=2)
EVENT = replace(ANY, kind=SymptomKind.WARNING, reason="FailedMount")
NO_ANSWER = replace(REQUEST, status=0, failure="refused")
COUNT = JourneyCounted(t_s=129, target="Journey a", outcome=Outcome.OK, hit=(DB,), when="")
HEALED = Healing(target=WEB, outcome=Outcome.OK, name="kill", phase="heal")


def judged(events, known=(), end=END, **of_web):
    history = history_of(*events, end, **of_web)
    return list(judge_symptoms(history, running_in(history), known))


_CRASHES = "error container-crashes"
_CASES = {
    "nothing": ([], ""),
    "a crash": ([CRASH], _CRASHES),
    "with the unreadiness and the requests that follow": ([CRASH, UNREADY, *at(NO_ANSWER, 111)], _CRASHES),
    "with its client's": ([replace(CRASH, target=DB), CUT_OFF], _CRASHES),
    "while its database is down": ([CRASH, fault(DB)], ""),
    "before that": ([*at(CUT_OFF, 99), fault(DB)], _CRASHES),
    "after that": ([*at(CRASH, 140), fault(DB)], _CRASHES),
    "after that, on the old connection": ([*at(CUT_OFF, 140), fault(DB)], ""),
    "after that, on a new one": ([*at(CUT_OFF, 250), fault(DB)], _CRASHES),
    "during an unrelated fault": ([CRASH, fault(BLOG)], _CRASHES),
    "of a host that only its image names": ([CUT_OFF, fault(BLOG)], ""),
    "of a file system, which is no server": (
        [replace(CRASH, log="OSError: Read-only file system"), fault(BLOG)],
        _CRASHES,
    ),
    "of a replica": ([replace(CRASH, log="error: read-only transaction"), fault(BLOG)], ""),
    "server errors beside a flapping probe": (
        [*at(UNREADY, 279), *at(REQUEST, 280, 290, 298)],
        "warning probe-fails, error requests-fail",
    ),
    "refusals beside it": ([*at(UNREADY, 279), *at(NO_ANSWER, 280, 290, 298)], "warning probe-fails"),
    "in another drill group": ([CUT_OFF, replace(fault(BLOG), near=(BLOG,))], _CRASHES),
    "during its rollout": ([CRASH, fault(WEB, is_routine=True)], _CRASHES),
    "of a new pod in its rollout": ([EARLY, fault(WEB, is_routine=True)], ""),
    "by sim's kill": ([CRASH, fault(WEB)], ""),
    "under sim's load": ([CRASH, fault()], _CRASHES),
    "before its pod was ever Ready": ([replace(EARLY, was_ready=False)], ""),
    "while the others start": (at(EARLY, 21), ""),
    "when it had passed its probe by then": (at(CRASH, 19), _CRASHES),
    "right after each later start": ([EARLY], _CRASHES),
    "until a server listens": ([replace(EARLY, log=CUT_OFF.log)], ""),
    "and that never does": ([replace(EARLY, log=CUT_OFF.log, lasts=True)], _CRASHES),
    "a clean exit": ([replace(CRASH, exit_code=0)], "note container-crashes"),
    "one that costs requests": (
        [*at(replace(CRASH, exit_code=0), 279), *at(NO_ANSWER, 280, 290, 298)],
        "warning container-crashes",
    ),
    "a loop of them": (at(replace(EARLY, exit_code=0), 50, 60, 70), "warning container-crashes"),
    "an OOM kill": ([OOM, fault(WEB)], _CRASHES),
    "one without its database": ([OOM, fault(DB)], "warning container-crashes"),
    "one of a server that sim fills": ([replace(OOM, target=DB), fault(DB)], ""),
    "lost readiness": ([UNREADY], "warning probe-fails"),
    "lost in a fault": ([UNREADY, fault(DB)], ""),
    "lost for good in a fault": ([replace(UNREADY, lasts=True), fault(DB)], "error probe-fails"),
    "lost by a server in its client's fault": ([replace(SLOW, target=DB), fault(WEB)], "warning probe-fails"),
    "lost in its own fault": ([SLOW, *at(HEALED, 112), fault(WEB)], ""),
    "and again after its recovery": ([*at(SLOW, 125), *at(HEALED, 112), fault(WEB)], "warning probe-fails"),
    "a timeout under sim's load": ([SLOW, fault()], ""),
    "two failed probes": (at(replace(KILL, kind=SymptomKind.PROBE_FAILURE), 50, 60), ""),
    "three": (at(replace(KILL, kind=SymptomKind.PROBE_FAILURE), 50, 60, 70), "warning probe-fails"),
    "a restart for a wrong answer": ([KILL], "error probe-fails"),
    "for a rate limit": ([replace(KILL, message="HTTP probe failed with statuscode: 429")], "UNKNOWN probe-fails"),
    "for a late one": ([replace(KILL, timeout_s=3)], "warning probe-fails"),
    "a created pod that is stuck": ([STUCK, fault(DB)], "error pod-fails"),
    "for its image": ([replace(STUCK, reason="ImagePullBackOff")], "UNKNOWN pod-fails"),
    "for no known reason": ([replace(STUCK, is_definite=False)], "UNKNOWN pod-fails"),
    "a Job that fails in a fault": ([FAILED, fault(DB)], "error pod-fails"),
    "and because of it": ([replace(FAILED, log=CUT_OFF.log), fault(DB)], ""),
    "one that still retries": ([replace(FAILED, is_definite=False)], "warning pod-fails"),
    "a pod whose like completes": ([replace(FAILED, created="Pod shop/mail-*")], "warning pod-fails"),
    "a created pod that crashes while sim kills its creator": (
        [replace(CRASH, created="Pod shop/job-*"), fault(WEB)],
        _CRASHES,
    ),
    "one that crashes while its database is down": ([replace(CRASH, created="Pod shop/job-*"), fault(DB)], ""),
    "an event that comes from the host": (at(replace(EVENT, reason="DNSConfigForming"), 200, 260), ""),
    "requests after a restart that a fault explains": (
        [*at(CRASH, 129), *at(NO_ANSWER, 140), fault(DB)],
        "warning requests-fail",
    ),
    "requests during their database's crash": ([replace(CRASH, target=DB), *at(REQUEST, 111)], _CRASHES),
    "requests during a created pod's crash": (
        [replace(CRASH, created="Pod shop/job-*"), *at(NO_ANSWER, 111)],
        f"{_CRASHES}, warning requests-fail",
    ),
    "a slow probe beside a crash": ([CRASH, SLOW], f"{_CRASHES}, warning probe-fails"),
    "an event that recurs": (at(EVENT, 200, 260), "warning warning-persists"),
    "one that does not": (at(EVENT, 258, 260), ""),
    "one that has stopped": (at(EVENT, 40, 80), ""),
    "requests in a fault": ([*at(REQUEST, 101, 120, 131), fault(DB)], ""),
    "for a while after it": ([*at(REQUEST, 140, 150, 160), fault(DB)], "warning requests-fail"),
    "until the end": ([*at(REQUEST, 270, 280, 299), fault(DB)], "error requests-fail"),
    "now and then throughout": ([*at(REQUEST, 90, 150, 200), fault(DB)], "error requests-fail"),
    "that ask for a login": (at(replace(REQUEST, status=401, outcome=Outcome.INDETERMINATE), 50), ""),
    "a journey's write": ([*JOURNEY, REFUSED], "warning requests-fail"),
    "that fails in a fault": ([*JOURNEY, *at(REFUSED, 120), COUNT, fault(DB)], ""),
    "and ever after": ([*JOURNEY, *at(REFUSED, 120), replace(COUNT, refusal="500"), fault(DB)], "error requests-fail"),
    "whose session has expired": ([*JOURNEY, replace(REFUSED, was_turned_away=True)], ""),
}


@pytest.mark.parametrize(("events", "expected"), _CASES.values(), ids=_CASES)
def test_what_is_left_is_a_finding(events, expected: str) -> None:
    assert not_passed(judged(events)) == expected


def test_a_finding_has_its_time_and_log_line_and_each_symptom_is_counted_once() -> None:
    crash, account = judged([*at(CRASH, 110, 200), *at(EARLY, 10), fault(DB)])
    assert "web-0, 200 s into the run" in crash.evidence
    assert "log: KeyError: 'total'" in crash.evidence
    assert account.numbers == {"finding": 1, "fault": 1, "start": 1, "sim": 0, "contention": 0}


@pytest.mark.parametrize(
    ("symptom", "share", "is_excused"),
    [
        (SLOW, 0.7, True),
        (SLOW, 0.1, False),
        (replace(SLOW, duration_s=150), 0.7, False),
        (UNREADY, 0.9, False),
        (*at(REQUEST, 50), 0.9, False),
    ],
)
def test_contention_excuses_only_a_delay_of_its_own_size(symptom, share: float, *, is_excused: bool) -> None:
    busy = replace(END, contention=tuple((second, second + 1, share, 0, 0) for second in range(300)))
    assert (not not_passed(judged([symptom], end=busy))) is is_excused


@pytest.mark.parametrize(
    ("known", "expected"),
    [
        (NO_RECONNECT.failed(WEB, ""), ""),
        (WRITES_LOST.failed(DB, ""), ""),
        (NO_RECONNECT.failed(WEB, "", severity=Severity.WARNING), "error requests-fail"),
        (NO_RECONNECT.failed(BLOG, ""), "error requests-fail"),
        (WRITES_LOST.unknown(DB, "", not_checked=NotChecked.NO_ACCESS), "error requests-fail"),
        (WRITES_LOST.passed(DB, ""), "error requests-fail"),
    ],
)
def test_only_an_error_on_its_way_stands_for_a_symptom(known, expected: str) -> None:
    assert not_passed(judged([fault(DB), *at(REQUEST, 270, 280, 299)], [known])) == expected


def test_a_guessed_value_leaves_a_crash_undecided_but_no_oom_kill() -> None:
    guesses = (Guess(holder="keys"),)
    assert not_passed(judged([CRASH], guesses=guesses)) == "UNKNOWN container-crashes"
    assert not_passed(judged([OOM], guesses=guesses)) == _CRASHES
    assert not_passed(judged([CRASH], stand_ins=("main",))) == ""


def test_without_a_watch_nothing_is_said_to_be_explained() -> None:
    assert not_passed(judge_symptoms([], running_in([]), ())) == "unchecked symptoms-explained"
    assert not_passed(judged([], end=replace(END, pods=0))) == "unchecked symptoms-explained"


def _step(step: Step, *events) -> str:
    results = judge_step(step, [step], VerifyEvidence(history_of(*events), INVENTORY, None), finished=True)
    return not_passed(result for result in results if result.subject)


def test_the_step_that_the_watch_names_reports_and_none_of_an_earlier_release() -> None:
    assert _step(Step.STARTS, CRASH, END) == _CRASHES
    assert _step(Step.STARTS, CRASH, replace(END, step=5)) == ""
    assert _step(Step.STARTS, *at(REQUEST, 270, 280, 299)) == ""


def test_a_crash_after_the_upgrade_is_the_upgrades_unless_a_fresh_installation_has_it_too() -> None:
    upgraded = [replace(event, part=ops.UPGRADE, t_s=event.t_s + 500) for event in (CRASH, replace(END, step=5))]
    assert _step(Step.SURVIVES, *upgraded) == "error upgrade-leaves-pods-failing"
    assert _step(Step.SURVIVES, upgraded[1]) == ""
    assert _step(Step.SURVIVES, CRASH, replace(END, step=5), *upgraded) == _CRASHES


def test_a_warning_is_kept_in_a_step_without_evidence_and_does_not_pass_it() -> None:
    assert _step(Step.SURVIVES, UNREADY, replace(END, step=5)) == "unchecked probe-fails"
    assert _step(Step.STARTS, UNREADY, END) == "warning probe-fails"
