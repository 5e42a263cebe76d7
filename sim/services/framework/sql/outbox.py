"""The outbox table: events are written in the transaction they report on, and published after its commit.

A row is deleted when the broker has confirmed its message. If a process is killed in between, it publishes the event
again after its restart, or another replica does: consumers recognise each event by its id.
"""

from __future__ import annotations

import asyncio
from collections.abc import Container, Sequence
from contextlib import suppress
from random import Random
from typing import Any, Final

from sim.services.contract.events import EVENT_BY_NAME, EVENTS
from sim.services.contract.message import JSON, TRACEPARENT, TRACESTATE
from sim.services.contract.problem import Problem
from sim.services.framework.backoff import Backoff
from sim.services.framework.broker.amqp import Properties
from sim.services.framework.broker.confirms import ConfirmedPublisher, NotConfirmed
from sim.services.framework.outcomes import Contention
from sim.services.framework.service import Row
from sim.services.framework.settings import BrokerSettings
from sim.services.framework.sql.database import Database, Session
from sim.services.framework.telemetry.logs import Logs
from sim.services.framework.telemetry.metrics import Metrics
from sim.services.framework.telemetry.span_conventions import published
from sim.services.framework.telemetry.spans import SpanKind, operation
from sim.services.framework.telemetry.tracing import Trace, background_trace, continue_trace
from sim.services.framework.workers import Workers

TABLE: Final = """
CREATE TABLE IF NOT EXISTS outbox (
  id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT,
  message_id CHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  event VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  body MEDIUMBLOB NOT NULL,
  traceparent VARCHAR(55) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  tracestate VARCHAR(512) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT '',
  created_at DATETIME(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (id),
  UNIQUE KEY outbox_message_id (message_id)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
"""
_ADDED_SINCE: Final = """
ALTER TABLE outbox ADD COLUMN
  tracestate VARCHAR(512) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT '' AFTER traceparent
"""
_BATCH: Final = 100
_POLL_S: Final = 5.0
_PUBLISH_TIMEOUT_S: Final = 10.0
_PERSISTENT: Final = 2


def bring_up_to_date(session: Session) -> None:
    """Create the table, or add the new column to an earlier version's, to which old replicas can still write."""
    session.execute(TABLE, ())
    if session.row("SHOW COLUMNS FROM outbox LIKE 'tracestate'", ()) is None:
        session.execute(_ADDED_SINCE, ())


def write(session: Session, message_id: str, event: str, body: bytes, trace: Trace | None) -> None:
    traceparent, tracestate = (trace.traceparent, trace.state) if trace else ("", "")
    session.execute(
        "INSERT INTO outbox (message_id, event, body, traceparent, tracestate) VALUES (%s, %s, %s, %s, %s)",
        (message_id, event, body, traceparent, tracestate),
    )


def event_message(broker: BrokerSettings, app_id: str, row: Row) -> tuple[str, str, Properties]:
    """Exchange, routing key and properties of one row."""
    kind = EVENT_BY_NAME[row["event"]]
    headers: dict[str, Any] = {**kind.attributes}
    if row["traceparent"]:
        headers[TRACEPARENT] = row["traceparent"]
    if row["tracestate"]:
        headers[TRACESTATE] = row["tracestate"]
    properties = Properties(
        content_type=JSON,
        headers=headers,
        delivery_mode=_PERSISTENT,
        message_id=row["message_id"],
        timestamp=int(row["at_s"]),
        type=kind.name,
        app_id=app_id,
    )
    return broker.exchange(kind.exchange), kind.name, properties


class OutboxPublisher:
    """Runs after each commit, and every few seconds for rows that another replica left behind.

    Rows of a batch are published in the order they were written, and stay locked until the broker has confirmed them
    (SKIP LOCKED lets replicas share the work). ``services`` are the keys of the platform's services. An event that none
    of them subscribes to is published without ``mandatory``: otherwise it would stay unconfirmed and block the others
    for ever. Empty: not known.
    """

    def __init__(
        self,
        database: Database,
        publisher: ConfirmedPublisher,
        broker: BrokerSettings,
        *,
        app_id: str,
        services: Container[str] = (),
        metrics: Metrics,
        logs: Logs,
        random: Random,
    ) -> None:
        self._database = database
        self._publisher = publisher
        self._broker = broker
        self._app_id = app_id
        self._unheard = frozenset(event.name for event in EVENTS if services and not event.has_subscriber(services))
        self._metrics = metrics
        self._logs = logs
        self._random = random
        self._woken = asyncio.Event()
        self._loop = asyncio.get_running_loop()
        self._reported = False

    def wake(self) -> None:
        """Publish soon. Thread-safe."""
        self._loop.call_soon_threadsafe(self._woken.set)

    async def run(self, workers: Workers) -> None:
        """Runs for ever."""
        backoff = Backoff(self._random)
        while True:
            with suppress(TimeoutError):  # poll even without a wake-up
                await asyncio.wait_for(self._woken.wait(), _POLL_S * self._random.uniform(0.8, 1.2))
            self._woken.clear()
            if await self.flush(workers):
                backoff.reset()
            else:
                await asyncio.sleep(backoff.next_s())
                self._woken.set()

    async def flush(self, workers: Workers) -> bool:
        """Publish all rows; False when some could not be published and need a retry."""
        while self._publisher.is_ready and self._database.dependency.up:
            try:
                found, confirmed = await workers.run(self._batch)
            except (Problem, Contention):
                return False
            except Exception as error:  # noqa: BLE001 - the rows remain, so any error can be retried
                self._logs.failure("outbox could not be published", error)
                return False
            if confirmed < found:
                return False
            if found < _BATCH:
                return True
        # Broker or database is down: the next poll is soon enough.
        return True

    def _batch(self) -> tuple[int, int]:
        """Lock, publish, delete, commit; runs in a worker thread."""
        with self._database.session() as session:
            rows = session.rows(
                "SELECT id, message_id, event, body, traceparent, tracestate, UNIX_TIMESTAMP(created_at) AS at_s"
                " FROM outbox ORDER BY id LIMIT %s FOR UPDATE SKIP LOCKED",
                (_BATCH,),
            )
            if not rows:
                self._metrics.outbox_depth.set(0)
                return 0, 0
            publishing = asyncio.run_coroutine_threadsafe(self._publish(rows), self._loop)
            confirmed = publishing.result(_PUBLISH_TIMEOUT_S)
            if confirmed:
                marks = ", ".join(["%s"] * len(confirmed))
                session.execute(f"DELETE FROM outbox WHERE id IN ({marks})", confirmed)  # noqa: S608 - placeholders only
            left = session.row("SELECT COUNT(*) AS n FROM outbox", ()) if len(rows) == _BATCH else None
        self._metrics.outbox_depth.set(left["n"] if left else len(rows) - len(confirmed))
        self._metrics.published.inc(len(confirmed))
        return len(rows), len(confirmed)

    async def _publish_event(self, row: Row) -> None:
        """The message continues the trace of the transaction that wrote the event."""
        exchange, key, properties = event_message(self._broker, self._app_id, row)
        trace = continue_trace(row["traceparent"], row["tracestate"]) if row["traceparent"] else background_trace()
        with operation(SpanKind.PRODUCER, published, exchange, key, properties, "", of=trace) as sending:
            if sending is not None:
                properties.headers[TRACEPARENT] = sending.traceparent
            await self._publisher.publish(
                exchange, key, row["body"], properties, mandatory=row["event"] not in self._unheard
            )

    async def _publish(self, rows: Sequence[Row]) -> list[int]:
        """Publish on the event loop; returns the ids of the rows that the broker confirmed."""
        results = await asyncio.gather(*(self._publish_event(row) for row in rows), return_exceptions=True)
        confirmed = []
        for row, result in zip(rows, results, strict=True):
            if result is None:
                confirmed.append(row["id"])
            elif not isinstance(result, NotConfirmed):
                raise result
        failed = len(rows) - len(confirmed)
        if failed and not self._reported:
            reason = next(str(result) for result in results if result is not None)
            self._logs.log("warning", "events stay in the outbox", count=failed, reason=reason)
        self._reported = bool(failed)
        return confirmed
