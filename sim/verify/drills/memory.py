"""A cache is filled until it evicts, refuses writes, or is killed at its container's memory limit.

It has no ledger, because eviction would take its entries.
"""

from __future__ import annotations

import threading
from contextlib import closing, suppress
from dataclasses import dataclass

from sim.backends.kubernetes.resources import Object, name_of, uid_of
from sim.errors import Refused, SimError, Unreachable
from sim.manifests.discover.model import Server, Workload
from sim.servers.ledger_store import Filler, Fullness
from sim.support.waiting import poll
from sim.verify.checks.predicted.memory import mebibytes, memory_limit_bytes
from sim.verify.cluster.recorder import outcome_of
from sim.verify.cluster.server_access import login_to
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits, hit_each
from sim.verify.drills.restarts import have_restarted, status_of
from sim.verify.drills.survey import Survey
from sim.verify.events import operations as ops
from sim.verify.events.drill_facts import DrillFacts

_LARGEST_LIMIT_BYTES = 2**30
"""It is this machine's memory that is filled."""
_OF_THE_LIMIT = 1.25
_FILLING_S, _REPORTED_S = 60.0, 30.0
_SIGKILL, _NEARLY_FULL = 137, 0.8


@dataclass(slots=True)
class _Filling:
    """``silence``: why the server stopped answering."""

    written_bytes: int = 0
    last: Fullness = Fullness(0, 0, 0)  # noqa: RUF009 - frozen
    silence: str = ""


def _suits(survey: Survey, workload: Workload) -> bool:
    server = survey.server_of(workload)
    if server is None or server.obstacle or server.store.ledger is None or server.store.ledger.access.filler is None:
        return False
    return 0 < memory_limit_bytes(server) <= _LARGEST_LIMIT_BYTES


def _fill(attempt: Attempt, filler: Filler, most_bytes: float) -> _Filling:
    clock, filling = attempt.recorder.clock, _Filling()
    ends_s = clock.now_s() + _FILLING_S
    try:
        while filling.written_bytes < most_bytes and not filling.last.refused and clock.now_s() < ends_s:
            filling.last = filler.add()
            filling.written_bytes += filling.last.added_bytes
    except Unreachable as error:
        filling.silence = f"{error.what} {error.evidence}"
    finally:
        with suppress(SimError):  # one that was killed has lost them, and they expire
            filler.clear()
    return filling


def _end_of(attempt: Attempt, server: Server, pod: Object) -> Object:
    """How the container that ``pod`` had has ended; empty if it has not."""
    container = status_of(pod, server).get("containerID")

    def end() -> Object:
        same = (each for each in attempt.platform.view.pods(server.workload) if uid_of(each) == uid_of(pod))
        states = (status_of(each, server).get(key, {}) for each in same for key in ("state", "lastState"))
        ends = (each.get("terminated", {}) for each in states)
        return next((each for each in ends if each.get("containerID") == container), {})

    return poll(end, attempt.recorder.clock, deadline_s=_REPORTED_S)


def _fill_one(attempt: Attempt, server: Server, pod: Object) -> Hit:
    began_s, limit_bytes, ledger = attempt.recorder.clock.now_s(), memory_limit_bytes(server), server.store.ledger
    assert ledger  # noqa: S101 - see _suits
    assert ledger.access.filler  # noqa: S101

    def left_out(why: str) -> Hit:
        return Hit(began_s, "", lambda: True, why, left_out=True)

    try:
        with closing(ledger.access.filler(login_to(attempt.platform, server, name_of(pod)))) as filler:
            filling = _fill(attempt, filler, _OF_THE_LIMIT * limit_bytes)
    except Refused as refusal:
        return left_out(f"it does not let sim fill it ({refusal.evidence or refusal.code})")
    last, evidence = filling.last, f"{mebibytes(filling.written_bytes)} were written to {name_of(pod)}"
    if filling.silence:
        end = _end_of(attempt, server, pod)
        # The runtime may see the exit before it sees the kernel's event.
        is_at_limit = end.get("exitCode") == _SIGKILL and last.used_bytes >= _NEARLY_FULL * limit_bytes
        if end.get("reason") != "OOMKilled" and not is_at_limit:
            return Hit(began_s, "", lambda: True, f"{evidence}, and then: {filling.silence}")
        evidence = f"{name_of(pod)} ended with exit code {end.get('exitCode')} ({end.get('reason')})"
    elif not last.refused and not (last.evicted and filling.written_bytes >= limit_bytes):
        return left_out(f"{evidence} without reaching its limit; this machine may swap, or be busy")
    attempt.recorder.record(
        ops.FILL,
        str(server.workload.id),
        outcome_of(not filling.silence),
        limit_bytes=limit_bytes,
        written_bytes=filling.written_bytes,
        evicted=last.evicted,
        refused=last.refused,
        evidence=evidence,
    )
    is_over = have_restarted(attempt.platform.view, server, [pod] if filling.silence else [])
    return Hit(began_s, evidence, is_over)


def _fill_all(attempt: Attempt) -> Hits:
    servers, alone = {each.workload.id: each for each in reversed(attempt.platform.real_servers())}, threading.Lock()

    def hit(workload: Workload, pod: Object) -> Hit:
        with alone:  # so that the machine needs room for only one
            return _fill_one(attempt, servers[workload.id], pod)

    return hit_each(attempt, hit)


DRILL = Drill(
    name="memory filled",
    option="memory",
    facts=DrillFacts("its memory was filled", replaces_pod=False, stops_all_pods=True),
    does="Writes keys until it evicts keys, rejects writes or is OOMKilled",
    suits=_suits,
    inject=_fill_all,
    writes_per_s=0.0,
)
