"""A dual write: events are kept in memory and published a while after the commit, where a kill takes them along."""

from __future__ import annotations

import asyncio
import itertools
import time
from typing import Any

from sim.services.framework.sql import outbox
from sim.services.framework.sql.database import Session
from sim.services.framework.telemetry.tracing import Trace

_LATE_S = 1.0
_FIRST_LATE_S = 20.0  # far longer than the 3 s between the first sale and the kill
_PUBLISH_TIMEOUT_S = 5.0
_kept: list[dict[str, Any]] = []
_orders = itertools.count()


def _write(_session: Session, message_id: str, event: str, body: bytes, trace: Trace | None) -> None:
    now_s = time.time()
    told = {"traceparent": trace.traceparent if trace else "", "tracestate": trace.state if trace else ""}
    row = {"message_id": message_id, "event": event, "body": body, **told}
    due_s = now_s + (_FIRST_LATE_S if event == "order.placed" and next(_orders) == 0 else _LATE_S)
    _kept.append({**row, "id": len(_kept), "at_s": int(now_s), "due_s": due_s})


def _batch(publisher: Any) -> tuple[int, int]:
    time.sleep(0.05)
    due = [row for row in _kept if row["due_s"] <= time.time()]
    if due:
        asyncio.run_coroutine_threadsafe(publisher._publish(due), publisher._loop).result(_PUBLISH_TIMEOUT_S)
    for row in due:
        _kept.remove(row)
    # As if there were more: it is asked again at once for as long as anything is kept.
    return (outbox._BATCH,) * 2 if _kept else (0, 0)


outbox.write = _write
outbox.OutboxPublisher._batch = _batch  # type: ignore[method-assign]
