"""Step 5: whether a cache that is filled evicts, refuses writes, or is killed at its container's limit."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Result, Severity, measured
from sim.servers.tuning import MemoryBound
from sim.support.wording import counted
from sim.verify.checks.predicted.memory import (
    OUTGROWS_LIMIT,
    compared,
    fate_when_full,
    mebibytes,
    memory_limit_bytes,
    outgrows,
    to_fix,
)
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.server_settings import Tuned, tuned_servers
from sim.verify.events import operations as ops

_MEASURED = measured(OUTGROWS_LIMIT)


def judge_memory(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    for tuned in tuned_servers(observations, Subjects(inventory)):
        server, filled = tuned.server, next(iter(only(tuned.seen, ops.FILL)), None)
        bound = server.store.tuning.memory_bound(tuned.settings) if server.store.tuning else None
        if filled:
            yield _filled(tuned, bound, filled, inventory)
        elif bound and tuned.were_read and (limit_bytes := memory_limit_bytes(server)):
            yield _unfilled(tuned, bound, limit_bytes, inventory)


def _filled(tuned: Tuned, bound: MemoryBound | None, filled: Observation, inventory: Inventory) -> Result:
    server, seen, limit_bytes = tuned.server, filled.detail, filled.detail["limit_bytes"]
    having = compared(bound, limit_bytes) if bound else f"a memory limit of {mebibytes(limit_bytes)}"
    written = f"{mebibytes(seen['written_bytes'])} were written"
    details = tuned.details | Details(place=inventory.locate(server.workload.id))
    details["numbers"] = {key: seen[key] for key in ("limit_bytes", "written_bytes", "evicted")}
    if filled.outcome is Outcome.OK:
        how = "refused further writes" if seen["refused"] else f"evicted {counted(seen['evicted'], 'key')}"
        return _MEASURED.passed(server.workload.id, f"With {having}, it {how} when {written}.", **details)
    if bound:
        details |= to_fix(server, bound, limit_bytes, inventory)
    # One that is meant to evict fills up in normal use. Another's data may never grow so far, or so fast.
    if bound and bound.evicts and outgrows(bound, limit_bytes):
        details["severity"] = Severity.ERROR
    message = f"With {having}, {server.store.title} was OOMKilled after {written}."
    return _MEASURED.failed(server.workload.id, message, seen["evidence"], *tuned.evidence, **details)


def _unfilled(tuned: Tuned, bound: MemoryBound, limit_bytes: int, inventory: Inventory) -> Result:
    server, having = tuned.server, f"The running server has {compared(bound, limit_bytes)}"
    details = tuned.details | to_fix(server, bound, limit_bytes, inventory)
    if fate := fate_when_full(bound, limit_bytes):
        message = f"{having}: {fate}."
        return _MEASURED.failed(server.workload.id, message, "it was not filled", **details)
    return _MEASURED.passed(server.workload.id, f"{having}.", "it was not filled", **details | Details(mend=""))
