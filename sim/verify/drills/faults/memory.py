"""A cache is filled until it evicts, refuses writes, or is killed at its container's memory limit.

It has no ledger, because eviction would take its entries.
"""

from __future__ import annotations

import threading
from contextlib import closing, suppress
from dataclasses import dataclass

from sim.cluster.resources import Object, name_of, uid_of
from sim.errors import Refused, SimError, Unreachable
from sim.manifests.discover.model import Server, Workload
from sim.servers.ledger_store import Filler, Fullness
from sim.support.waiting import poll
from sim.support.wording import mebibytes
from sim.verify.checks.predicted.memory import memory_limit_bytes
from sim.verify.cluster.recorder import outcome_of
from sim.verify.cluster.server_access import login_to
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits, first_servers, hit_each
from sim.verify.drills.faults.restarts import have_restarted, status_of
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.servers import Fill

_MAX_LIMIT_BYTES = 2**30
"""The highest memory limit of a server that is filled, since that takes this machine's memory."""
_FILL_TO_LIMIT_RATIO = 1.25
_CONNECT_TIMEOUT_S = 5.0
_FILL_TIMEOUT_S = 60.0
_STATUS_UPDATE_TIMEOUT_S = 30.0
_ONE_AT_A_TIME = threading.Lock()
"""Lets one server fill at a time, also across drill groups, so that the machine needs room for only one."""
_SIGKILL = 137
_NEARLY_FULL_SHARE = 0.8


@dataclass(slots=True)
class _Filling:
    """How far a server was filled. ``silence``: why it stopped answering."""

    written_bytes: int = 0
    last: Fullness = Fullness(0, 0, 0)  # noqa: RUF009 - frozen
    silence: str = ""

    def has_reached(self, limit_bytes: int) -> bool:
        """Whether the server refuses writes, or evicts keys after as much as its limit was written."""
        return bool(self.last.refused or (self.last.evicted and self.written_bytes >= limit_bytes))


def _suits(survey: Survey, workload: Workload) -> bool:
    server = survey.server_of(workload)
    if server is None or server.obstacle or server.store.ledger is None or server.store.ledger.access.filler is None:
        return False
    return 0 < memory_limit_bytes(server) <= _MAX_LIMIT_BYTES


def _fill(attempt: Attempt, filler: Filler, most_bytes: float) -> _Filling:
    """Writes until the server refuses, falls silent or has got ``most_bytes``, and then removes the keys."""
    clock = attempt.recorder.clock
    filling = _Filling()
    ends_s = clock.now_s() + _FILL_TIMEOUT_S
    try:
        # The first connection may fail on its way through the relay, which says nothing about the server.
        filling.last = poll(filler.add, clock, deadline_s=_CONNECT_TIMEOUT_S, retry=Unreachable)
        filling.written_bytes = filling.last.added_bytes
        while filling.written_bytes < most_bytes and not filling.last.refused and clock.now_s() < ends_s:
            filling.last = filler.add()
            filling.written_bytes += filling.last.added_bytes
    except Unreachable as error:
        filling.silence = f"{error.what} {error.evidence}"
    finally:
        with suppress(SimError):  # one that was killed has lost them, and they expire
            filler.clear()
    return filling


def _termination(attempt: Attempt, server: Server, pod: Object) -> Object:
    """How the container that ``pod`` had has ended; empty if it has not."""
    container_id = status_of(pod, server.container.name).get("containerID")

    def reported() -> Object:
        for live_pod in attempt.platform.view.pods(server.workload):
            if uid_of(live_pod) != uid_of(pod):
                continue
            for key in ("state", "lastState"):
                terminated: Object = status_of(live_pod, server.container.name).get(key, {}).get("terminated", {})
                if terminated.get("containerID") == container_id:
                    return terminated
        return {}

    return poll(reported, attempt.recorder.clock, deadline_s=_STATUS_UPDATE_TIMEOUT_S)


def _was_oom_killed(termination: Object, last: Fullness, limit_bytes: int) -> bool:
    """Whether it was OOMKilled, or got SIGKILL near its limit: the runtime may see the exit before the OOM event."""
    is_at_limit = termination.get("exitCode") == _SIGKILL and last.used_bytes >= _NEARLY_FULL_SHARE * limit_bytes
    return termination.get("reason") == "OOMKilled" or is_at_limit


def _fill_one(attempt: Attempt, server: Server, pod: Object) -> Hit:
    began_s = attempt.recorder.clock.now_s()
    limit_bytes = memory_limit_bytes(server)
    ledger = server.store.ledger
    assert ledger  # noqa: S101 - see _suits
    assert ledger.access.filler  # noqa: S101

    def left_out(why: str) -> Hit:
        return Hit.refused(began_s, why, left_out=True)

    try:
        with closing(ledger.access.filler(login_to(attempt.platform, server, name_of(pod)))) as filler:
            filling = _fill(attempt, filler, _FILL_TO_LIMIT_RATIO * limit_bytes)
    except Refused as refusal:
        return left_out(f"it does not let sim fill it ({refusal.evidence or refusal.code})")
    last = filling.last
    evidence = f"{mebibytes(filling.written_bytes)} were written to {name_of(pod)}"
    if filling.silence:
        end = _termination(attempt, server, pod)
        if not _was_oom_killed(end, last, limit_bytes):
            return Hit.refused(began_s, f"{evidence}, and then: {filling.silence}")
        evidence = f"{name_of(pod)} ended with exit code {end.get('exitCode')} ({end.get('reason')})"
    elif not filling.has_reached(limit_bytes):
        return left_out(f"{evidence} without reaching its limit; this machine may swap, or be busy")
    attempt.recorder.record(
        Fill(
            target=str(server.workload.id),
            outcome=outcome_of(not filling.silence),
            limit_bytes=limit_bytes,
            written_bytes=filling.written_bytes,
            evicted=last.evicted,
            refused=last.refused,
            evidence=evidence,
        )
    )
    killed = [pod] if filling.silence else []
    is_over = have_restarted(attempt.platform.view, server.workload, server.container.name, killed)
    return Hit(began_s, evidence, is_over)


def _fill_all(attempt: Attempt) -> Hits:
    servers = first_servers(attempt.platform)

    def hit(workload: Workload, pod: Object) -> Hit:
        with _ONE_AT_A_TIME:
            return _fill_one(attempt, servers[workload.id], pod)

    return hit_each(attempt, hit)


DRILL = Drill(
    name="memory filled",
    option="memory",
    usual_turn_s=5,
    facts=DrillFacts("its memory was filled", replaces_pod=False, stops_all_pods=True),
    does="Writes keys until it evicts keys, rejects writes or is OOMKilled",
    suits=_suits,
    inject=_fill_all,
    writes_per_s=0.0,
)
