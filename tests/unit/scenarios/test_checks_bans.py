"""Verdicts on bans by Fail2Ban, from handwritten histories: good, bad and inconclusive ones."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

import pytest
from sim.scenarios.edge.checks.bans import (
    AFTER_RESTART,
    FAILING,
    LIFTED,
    OTHERS,
    SERVED_AGAIN,
    WATCHED,
    WITHIN,
    WITHIN_A_SECOND,
    ban_for,
    judge_ban_ends,
    judge_ban_outlives_restart,
    judge_banned_in_time,
    judge_flood,
)

from sim.checks.operations import BAN_TIME, BANNED, FAULT, FLOOD, INGRESS_REQUEST, INTENT
from sim.documented.servers.traefik.answers import GATEWAY, NO_ROUTE, NOBODY
from sim.history import Observation
from sim.scenario import Evidence
from sim.support.contention import Contention
from sim.verdict import Status, Verdict
from tests.unit.samples.contention import BUSY, BUSY_WORDS, QUIET, recorded
from tests.unit.samples.histories.drill_histories import evidence, seen, topology

_SCANS = ban_for(topology(), 404)
_LAST_S = 10.0


def _request(t_s: float, phase: str, by: str = GATEWAY, status: int = 200) -> Observation:
    return seen(t_s, INGRESS_REQUEST, phase=phase, by=by, status=0 if by == NOBODY else status, took_s=0.0)


def _not_found(phase: str, count: int) -> list[Observation]:
    """Requests answered with 404, the last of them at 10 s."""
    return [_request(_LAST_S - (count - 1 - n) / 100, phase, NO_ROUTE, 404) for n in range(count)]


def _ban_list(*addresses: str) -> Observation:
    return seen(12.0, BANNED, _SCANS.name, addresses=list(addresses), culprit="10.0.0.9")


def _banned_in_time(
    *, refused_s: float = 0.7, failures: int = _SCANS.max_retry, others: str = GATEWAY, listed: bool = True
) -> list[Observation]:
    return [
        *_not_found(WITHIN, _SCANS.max_retry - 1),
        _request(_LAST_S, WITHIN),
        *_not_found(FAILING, failures),
        _request(_LAST_S + 0.1, WATCHED),
        _request(_LAST_S + refused_s, WATCHED, NOBODY),
        _ban_list(*(["10.0.0.9"] if listed else [])),
        _request(13.0, OTHERS, others),
    ]


def _ban_ended(after_s: float, *, configured_s: float = _SCANS.ban_time_s) -> list[Observation]:
    return [
        seen(1.0, BAN_TIME, _SCANS.name, configured_s=configured_s, shortened_s=4.0),
        *_not_found(FAILING, _SCANS.max_retry),
        _request(_LAST_S + 0.5, WATCHED, NOBODY),
        _request(_LAST_S + 0.6, SERVED_AGAIN, NOBODY),
        _request(_LAST_S + after_s, SERVED_AGAIN),
    ]


def _fail2ban_restarted(by: str, *, lifted: str = GATEWAY) -> list[Observation]:
    fault = {"name": "SIGTERM", "evidence": "exited"}
    return [
        _request(_LAST_S, WATCHED, NOBODY),
        seen(11.0, FAULT, "fail2ban", phase="inject", **fault),
        seen(12.0, FAULT, "fail2ban", phase="heal", **fault),
        _request(13.0, AFTER_RESTART),
        _request(14.0, AFTER_RESTART, by),
        _ban_list("10.0.0.9"),
        _request(15.0, OTHERS),
        _request(16.0, LIFTED, lifted),
    ]


def _flood(*, refused: int = 900, by: str = NOBODY, admitted: int = 400) -> list[Observation]:
    """The limit allows 501 requests in these 3 s; the slowest request could explain 20 more."""
    return [
        _request(1.0, WITHIN),
        seen(_LAST_S, FLOOD, sent=refused + admitted, refused=refused, silent=0, lasted_s=3.0, slowest_s=0.2),
        _request(11.0, WATCHED, by),
        _ban_list("10.0.0.9"),
        _request(13.0, OTHERS),
    ]


def _attempt(history: list[Observation], contention: Contention) -> list[Observation]:
    return [seen(0.0, INTENT, tries=[WITHIN_A_SECOND]), *history, recorded(contention)]


def _released(*attempts: tuple[list[Observation], float]) -> list[Observation]:
    """Release 0.4 repeated a ban by itself, and recorded the share of the cores that others used."""
    found = []
    for number, (history, share) in enumerate(attempts):
        attempt = [seen(0.0, INTENT, tries=["machine-load"]), *history, seen(20.0, "machine-load", outside_share=share)]
        found += [replace(line, t_s=line.t_s + 30 * number) for line in attempt]
    return found


_LATE = _banned_in_time(refused_s=1.5)
_CASES: Sequence[tuple[Callable[[Evidence], Verdict], Status, list[Observation], str]] = (
    (judge_banned_in_time(404), Status.PASS, _banned_in_time(), "banned 700 ms after 30 failures"),
    (judge_banned_in_time(404), Status.FAIL, _banned_in_time(refused_s=3.0), "the ban came 3.00 s after"),
    (
        judge_banned_in_time(404),
        Status.FAIL,
        _banned_in_time(others=NOBODY),
        "a client with 29 failures is refused, too",
    ),
    (judge_banned_in_time(404), Status.FAIL, _banned_in_time()[:-3], "still served"),
    (
        judge_banned_in_time(404),
        Status.UNKNOWN,
        _banned_in_time(listed=False),
        "not among those that the jail scans bans",
    ),
    (judge_banned_in_time(404), Status.UNKNOWN, _banned_in_time(failures=3), "only 3 of 30 requests"),
    (judge_banned_in_time(404), Status.UNKNOWN, [], "only 0 of 30"),
    (judge_banned_in_time(404), Status.PASS, _LATE, "banned 1.5 s after"),  # an old run keeps its verdict
    (judge_banned_in_time(404), Status.FAIL, _attempt(_LATE, QUIET), "the ban came 1.50 s after"),
    (judge_banned_in_time(404), Status.UNKNOWN, _attempt(_LATE, BUSY), BUSY_WORDS),
    (judge_banned_in_time(404), Status.FAIL, _attempt(_LATE, Contention()), "the ban came 1.50 s after"),
    (judge_banned_in_time(404), Status.PASS, _released((_LATE, 1), (_banned_in_time(), 1)), "700 ms"),
    (judge_banned_in_time(404), Status.FAIL, _attempt(_banned_in_time(others=NOBODY), BUSY), "is refused, too"),
    (judge_ban_ends, Status.UNKNOWN, _attempt(_ban_ended(9.0), BUSY), BUSY_WORDS),
    (judge_banned_in_time(404), Status.FAIL, _released((_LATE, 0.3), (_banned_in_time(), 1)), "came 1.50 s"),
    (judge_banned_in_time(404), Status.UNKNOWN, _attempt(_banned_in_time()[:-3], BUSY), "still served"),
    (judge_ban_ends, Status.FAIL, _attempt(_ban_ended(1.0), BUSY), "ended after 1.0 s"),
    (judge_ban_ends, Status.PASS, _ban_ended(3.6), "a ban of 4 s ended after 3.6 s"),
    (judge_ban_ends, Status.FAIL, _ban_ended(1.0), "ended after 1.0 s"),
    (judge_ban_ends, Status.FAIL, _ban_ended(9.0), "ended after 9.0 s"),
    (judge_ban_ends, Status.FAIL, _ban_ended(3.6, configured_s=60), "a ban lasts 60 s, documented are 600 s"),
    (judge_ban_ends, Status.FAIL, _ban_ended(3.6)[:-1], "still banned"),
    (judge_ban_ends, Status.UNKNOWN, [], "ban time was not recorded"),
    (judge_ban_outlives_restart, Status.PASS, _fail2ban_restarted(NOBODY), "stays banned"),
    (judge_ban_outlives_restart, Status.FAIL, _fail2ban_restarted(GATEWAY), "still served"),
    (
        judge_ban_outlives_restart,
        Status.UNKNOWN,
        _fail2ban_restarted(NOBODY, lifted=NOBODY),
        "not served without the ban",
    ),
    (judge_ban_outlives_restart, Status.UNKNOWN, [], "no fault was injected"),
    (judge_flood, Status.PASS, _flood(), "flood were admitted and 900 refused"),
    (judge_flood, Status.FAIL, _flood(by=GATEWAY), "still served"),
    (judge_flood, Status.UNKNOWN, _flood(refused=50), "too few for a ban"),
    (judge_flood, Status.PASS, _flood(admitted=501), "501 requests"),
    (judge_flood, Status.UNKNOWN, _flood(admitted=502), "stalled in Traefik's rate limiter"),
    (judge_flood, Status.FAIL, _flood(admitted=522), "at most 501 may"),
    (judge_flood, Status.UNKNOWN, [], "no flood was sent"),
)


@pytest.mark.parametrize(("judge", "wanted", "history", "words"), _CASES)
def test_checks_of_bans_give_the_expected_verdict_and_reason(
    judge: Callable[[Evidence], Verdict], wanted: Status, history: list[Observation], words: str
) -> None:
    verdict = judge(evidence(history))
    assert verdict.status is wanted, verdict
    assert words in " ".join((verdict.reason, *verdict.evidence))
