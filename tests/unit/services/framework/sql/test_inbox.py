"""The inbox: what is stored of requests and events, and what happens when one arrives again."""

from __future__ import annotations

from typing import Any, cast

import msgspec
import pymysql
import pytest

from sim.services.contract.problem import Problem
from sim.services.framework.broker.wire import LONGEST_ID
from sim.services.framework.outcomes import AlreadyAnswered, AlreadyDone, Contention
from sim.services.framework.sql.database import Session
from sim.services.framework.sql.inbox import (
    claim_event,
    claim_request,
    fingerprint,
    recall,
    refusal,
    remember_refusal,
)

FINGERPRINT = fingerprint(b"/orders", b"", b"{}")


class _Taken:
    """A session whose inbox already contains the id, with the row ``known``."""

    def __init__(self, known: dict[str, Any] | None, code: int = 1062) -> None:
        self._known = known
        self._code = code

    def execute(self, *_arguments: Any) -> int:
        raise pymysql.err.IntegrityError(self._code, "taken")

    def row(self, *_arguments: Any) -> dict[str, Any] | None:
        return self._known


def _claim(known: dict[str, Any] | None) -> None:
    claim_request(cast("Session", _Taken(known)), "m", FINGERPRINT)


def test_fingerprint_depends_on_each_part_and_on_their_boundaries() -> None:
    assert fingerprint(b"ab", b"c") != fingerprint(b"a", b"bc")
    assert fingerprint(b"ab", b"c") == fingerprint(b"ab", b"c")
    assert len(FINGERPRINT) == 16


def test_repeated_request_gets_the_stored_reply() -> None:
    with pytest.raises(AlreadyAnswered) as raised:
        _claim({"fingerprint": FINGERPRINT, "status": 201, "body": b'{"order_id":"1"}'})
    assert raised.value.reply.status == 201
    assert msgspec.json.encode(raised.value.reply.body) == b'{"order_id":"1"}'
    assert recall(204, b"").body is None


def test_different_request_with_a_known_id_is_refused_with_422() -> None:
    with pytest.raises(Problem) as raised:
        _claim({"fingerprint": fingerprint(b"other"), "status": 201, "body": b"{}"})
    assert raised.value.status == 422


def test_claim_that_was_rolled_back_meanwhile_raises_contention() -> None:
    """The first delivery rolled back between this one's failed insert and its lookup."""
    with pytest.raises(Contention):
        _claim(None)


def test_repeated_event_is_already_done_and_other_database_errors_are_raised() -> None:
    with pytest.raises(AlreadyDone):
        claim_event(cast("Session", _Taken(None)), "m")
    with pytest.raises(pymysql.err.IntegrityError):
        claim_event(cast("Session", _Taken(None, code=1452)), "m")


class _Rows:
    """A session with an inbox in memory."""

    def __init__(self) -> None:
        self.rows: dict[str, dict[str, Any]] = {}

    def execute(self, _sql: str, values: tuple[Any, ...]) -> int:
        self.rows[values[0]] = dict(zip(("fingerprint", "status", "body"), values[1:], strict=True))
        return 1

    def row(self, _sql: str, values: tuple[Any, ...]) -> dict[str, Any] | None:
        return self.rows.get(values[0])


def test_latest_refusal_is_kept_for_the_same_request_until_it_succeeds() -> None:
    inbox = _Rows()
    session, longest = cast("Session", inbox), "m" * 64
    assert refusal(session, longest, FINGERPRINT) is None
    remember_refusal(session, longest, FINGERPRINT, 409, b"{}")
    remember_refusal(session, longest, FINGERPRINT, 404, b"[]")
    assert refusal(session, longest, FINGERPRINT) == (404, b"[]")
    assert refusal(session, longest, fingerprint(b"other")) is None
    assert refusal(session, "another", FINGERPRINT) is None
    assert all(len(key) <= LONGEST_ID for key in inbox.rows)
    inbox.rows[longest] = {"fingerprint": FINGERPRINT, "status": 201, "body": b"{}"}
    assert refusal(session, longest, FINGERPRINT) is None
