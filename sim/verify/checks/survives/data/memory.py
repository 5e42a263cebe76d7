"""Step 5: whether a cache that is filled evicts, refuses writes, or is killed at its container's limit."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Result, Severity, measured
from sim.servers.discovered.tuning import MemoryBound
from sim.support.wording import counted, mebibytes
from sim.verify.checks.predicted.memory import (
    OUTGROWS_LIMIT,
    compared,
    fate_when_full,
    fix_details,
    memory_limit_bytes,
    outgrows,
)
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.data.server_settings import TunedServer, tuned_servers
from sim.verify.events.servers import Fill

_RULE = measured(OUTGROWS_LIMIT)


def judge_memory(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    for tuned in tuned_servers(observations, Subjects(inventory)):
        tuning = tuned.server.store.tuning
        bound = tuning.memory_bound(tuned.settings) if tuning else None
        if fill := Fill.first_in(tuned.history):
            yield _judge_fill(tuned, bound, fill, inventory)
        elif bound and tuned.were_read and (limit_bytes := memory_limit_bytes(tuned.server)):
            yield _judge_settings(tuned, bound, limit_bytes, inventory)


def _judge_fill(tuned: TunedServer, bound: MemoryBound | None, fill: Fill, inventory: Inventory) -> Result:
    server, limit_bytes = tuned.server, fill.limit_bytes
    limits = compared(bound, limit_bytes) if bound else f"a memory limit of {mebibytes(limit_bytes)}"
    written = f"{mebibytes(fill.written_bytes)} were written"
    details = tuned.details | Details(place=inventory.locate(server.workload.id))
    details["numbers"] = {"limit_bytes": limit_bytes, "written_bytes": fill.written_bytes, "evicted": fill.evicted}
    if fill.is_ok:
        how = "refused further writes" if fill.refused else f"evicted {counted(fill.evicted, 'key')}"
        return _RULE.passed(server.workload.id, f"With {limits}, it {how} when {written}.", **details)
    if bound:
        details |= fix_details(server, bound, limit_bytes, inventory)
        # One that is meant to evict fills up in normal use. Another's data may never grow so far, or so fast.
        if bound.evicts and outgrows(bound, limit_bytes):
            details["severity"] = Severity.ERROR
    message = f"With {limits}, {server.store.title} was OOMKilled after {written}."
    return _RULE.failed(server.workload.id, message, fill.evidence, *tuned.evidence, **details)


def _judge_settings(tuned: TunedServer, bound: MemoryBound, limit_bytes: int, inventory: Inventory) -> Result:
    subject = tuned.server.workload.id
    limits = f"The running server has {compared(bound, limit_bytes)}"
    details = tuned.details | fix_details(tuned.server, bound, limit_bytes, inventory)
    if fate := fate_when_full(bound, limit_bytes):
        return _RULE.failed(subject, f"{limits}: {fate}.", "it was not filled", **details)
    return _RULE.passed(subject, f"{limits}.", "it was not filled", **details | Details(fix=""))
