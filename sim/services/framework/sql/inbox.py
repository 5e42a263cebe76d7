"""The inbox table: a message that is delivered twice takes effect once, because its id is stored with its effects.

The first statement of a message's transaction inserts its id. A second delivery at the same time waits for that row's
lock: if the first commits, the second returns the recorded answer; if it rolls back, the second does the work itself.
Requests that change nothing are not recorded.

A refusal (4xx) has no effects, so the client may send the request again with the same id. The broker may redeliver the
refused message too, because it is acknowledged only after the refusal was sent; the client already knows this request
as failed, so it must not succeed now. Refusals are therefore recorded under ids of their own, and repeated only for
messages that the broker redelivers.
"""

from __future__ import annotations

import hashlib
from typing import Final

import msgspec
import pymysql

from sim.services.contract.problem import Problem
from sim.services.framework.outcomes import AlreadyAnswered, AlreadyDone, Contention
from sim.services.framework.service import Reply
from sim.services.framework.sql.database import Session, is_duplicate

KEEP_DAYS: Final = 2
_PURGE_ROWS: Final = 1000

TABLE: Final = """
CREATE TABLE IF NOT EXISTS inbox (
  message_id VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  fingerprint BINARY(16) NULL,
  status SMALLINT UNSIGNED NULL,
  body MEDIUMBLOB NULL,
  received_at DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (message_id),
  KEY inbox_received_at (received_at)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
"""


def fingerprint(*parts: bytes) -> bytes:
    """A hash that distinguishes a repeated request from a different one with the same id."""
    digest = hashlib.blake2b(digest_size=16)
    for part in parts:
        digest.update(len(part).to_bytes(8, "big"))
        digest.update(part)
    return digest.digest()


def claim_request(session: Session, message_id: str, request_hash: bytes) -> None:
    """Insert a request's id.

    Raises AlreadyAnswered with the recorded reply, Problem 422 when another request used the id, or Contention when the
    first delivery's row has disappeared meanwhile.
    """
    try:
        session.execute("INSERT INTO inbox (message_id, fingerprint) VALUES (%s, %s)", (message_id, request_hash))
    except pymysql.err.IntegrityError as error:
        if not is_duplicate(error):
            raise
        known = session.row("SELECT fingerprint, status, body FROM inbox WHERE message_id = %s", (message_id,))
        if known is None:
            raise Contention("the first delivery was undone meanwhile") from error
        if known["fingerprint"] != request_hash:
            raise Problem(422, "This Idempotency-Key was used for another request.") from error
        raise AlreadyAnswered(recall(known["status"], known["body"])) from error


def recall(status: int | None, body: bytes | None) -> Reply:
    """The recorded reply; a request's id is never committed without one."""
    return Reply(msgspec.Raw(body) if body else None, status or 200)


def remember(session: Session, message_id: str, status: int, body: bytes) -> None:
    session.execute("UPDATE inbox SET status = %s, body = %s WHERE message_id = %s", (status, body, message_id))


def forget(session: Session, message_id: str) -> None:
    """Delete the id before a commit without an answer: the handler's next transaction inserts it again."""
    session.execute("DELETE FROM inbox WHERE message_id = %s", (message_id,))


def remember_refusal(session: Session, message_id: str, request_hash: bytes, status: int, body: bytes) -> None:
    """Record a refusal, replacing an earlier one."""
    session.execute(
        "INSERT INTO inbox (message_id, fingerprint, status, body) VALUES (%s, %s, %s, %s) ON DUPLICATE KEY UPDATE"
        " fingerprint = VALUES(fingerprint), status = VALUES(status), body = VALUES(body)",
        (_refusal_id(message_id), request_hash, status, body),
    )


def refusal(session: Session, message_id: str, request_hash: bytes) -> tuple[int, bytes] | None:
    """Status and body of the recorded refusal of this request; None if there is none, or if it succeeded since."""
    done = session.row("SELECT 1 FROM inbox WHERE message_id = %s", (message_id,))
    known = session.row("SELECT fingerprint, status, body FROM inbox WHERE message_id = %s", (_refusal_id(message_id),))
    if done is not None or known is None or known["fingerprint"] != request_hash:
        return None
    return int(known["status"]), bytes(known["body"])


def _refusal_id(message_id: str) -> str:
    """A separate key, because a refusal must leave the message id free."""
    return f"refused {hashlib.blake2b(message_id.encode(), digest_size=24).hexdigest()}"


def claim_event(session: Session, message_id: str) -> None:
    """Insert an event's id. Raises AlreadyDone when the event was processed before."""
    try:
        session.execute("INSERT INTO inbox (message_id) VALUES (%s)", (message_id,))
    except pymysql.err.IntegrityError as error:
        if is_duplicate(error):
            raise AlreadyDone from error
        raise


def purge(session: Session) -> bool:
    """Delete old rows, a limited number per call to keep locks short; returns whether there may be more."""
    deleted = session.execute(
        "DELETE FROM inbox WHERE received_at < UTC_TIMESTAMP(6) - INTERVAL %s DAY LIMIT %s", (KEEP_DAYS, _PURGE_ROWS)
    )
    return deleted == _PURGE_ROWS
