"""A power loss: all pods of a server stop at once, and their volumes lose what was not synced.

The server is first restarted on disks whose power can be cut. Afterwards it is on its own volumes again.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field

from sim.cluster.drilled import VolatileDisks
from sim.cluster.resources import name_of
from sim.errors import SimError
from sim.history import Outcome
from sim.manifests.discover.model import Server, Workload
from sim.stacks.power_loss import NoDiskError
from sim.support.object_id import ObjectId
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits, all_pods, first_servers
from sim.verify.drills.faults.restarts import have_restarted, prompting_kubelets
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.drills import Healing

_WRITES_PER_S = 100.0
"""A server that syncs once a second would seldom lose one of five."""
_SETTLE_DURATION_S = 4.0
"""Until the ledger's table or queue is in the server's files. It is then synced, as yours would be by their age."""
_WRITE_DURATION_S = 2.5
"""From then to the cut. It is longer than the usual windows."""
_MAX_PARALLEL_SERVERS = 8


@dataclass(slots=True)
class _MovedServer:
    """A server on its way through the drill. After a ``refusal`` it is on its own volumes."""

    server: Server
    disks: VolatileDisks
    has_restarted: Callable[[], bool] = field(default=lambda: True)
    refusal: str = ""
    left_out: bool = False

    def give_up(self, why: str, *, left_out: bool = False) -> None:
        self.refusal = why
        self.left_out = left_out
        self.disks.close()


def _suits(survey: Survey, workload: Workload) -> bool:
    """Whether it is a server with a ledger and its data on a PVC.

    A cache that writes no log is left out: it loses its latest writes in any crash.
    """
    server = survey.server_of(workload)
    if server is None or server.store.ledger is None or server.obstacle or server.data is None:
        return False
    crash = server.durability.lost_in_crash
    loses_writes_in_crash = crash is not None and crash.is_certain
    keeps_no_log = server.durability.is_cache or (server.store.often_a_cache and loses_writes_in_crash)
    return server.data.kind == "persistentVolumeClaim" and not keeps_no_log


def _moved_servers(attempt: Attempt) -> list[_MovedServer]:
    return [moved for moved in attempt.held.values() if isinstance(moved, _MovedServer)]


def _prepare(attempt: Attempt) -> None:
    """Restarts each server on disks whose power can be cut."""
    platform, cluster = attempt.platform, attempt.platform.cluster
    servers = first_servers(platform)

    def move(workload: Workload) -> None:
        server = servers[workload.id]
        pods = platform.view.ready_pods(workload)
        moved = _MovedServer(server, cluster.disks_of(pods, server.container.name))
        attempt.held[workload.id] = moved
        try:
            moved.disks.move_onto_disks()
            moved.has_restarted = have_restarted(platform.view, workload, server.container.name, pods)
        except NoDiskError as error:
            moved.give_up(error.what, left_out=True)
        except SimError as error:
            moved.give_up(f"{error.what} {error.evidence}")

    with ThreadPoolExecutor(_MAX_PARALLEL_SERVERS) as pool:
        list(pool.map(move, attempt.workloads))
    waiting = {moved.server.workload.id: moved for moved in _moved_servers(attempt) if not moved.refusal}
    causes = platform.wait_for(
        [moved.server.workload for moved in waiting.values()],
        lambda workload: waiting[workload.id].has_restarted() and platform.view.is_complete(workload),
        "restarting on a disk that can lose power",
    )
    for workload_id, cause in causes.items():
        waiting[workload_id].give_up(f"It did not restart on sim's disk: {cause.reason}.")


def _cut(attempt: Attempt) -> Hits:
    """Cuts the power of all servers' disks while they are written to, and restores it."""
    view = attempt.platform.view
    clock = attempt.recorder.clock

    def cut(moved: _MovedServer) -> Hit:
        if moved.refusal:
            return Hit.refused(clock.now_s(), moved.refusal, left_out=moved.left_out)
        pods = view.pods(moved.server.workload)
        began_s = clock.now_s()
        try:
            clock.sleep_s(_SETTLE_DURATION_S)
            moved.disks.sync()
            clock.sleep_s(_WRITE_DURATION_S)
            began_s = moved.disks.cut(clock.now_s)
            canary = moved.disks.restore()
        except SimError as error:
            moved.disks.close()
            return Hit.refused(began_s, f"{error.what} {error.evidence}")
        evidence = f"{', '.join(map(name_of, pods))} lost power; {canary}"
        refusal = "" if canary.proves_the_cut else f"{evidence}. Something may have synced the machine's disks."
        has_restarted = have_restarted(view, moved.server.workload, moved.server.container.name, pods)
        is_over = prompting_kubelets(attempt.platform, moved.server.workload, has_restarted)
        return Hit(began_s, evidence, is_over, refusal=refusal)

    servers = _moved_servers(attempt)
    with ThreadPoolExecutor(_MAX_PARALLEL_SERVERS) as pool:
        return dict(zip((moved.server.workload.id for moved in servers), pool.map(cut, servers), strict=True))


def _restore(attempt: Attempt, _recovered: Collection[ObjectId]) -> None:
    """Puts each server back on its own volumes.

    One that stays down gets its old files back, or its clients would fail in all that follows.
    """
    platform = attempt.platform
    failed = _unrecovered_workloads(attempt)
    down = [moved for moved in _moved_servers(attempt) if str(moved.server.workload.id) in failed and not moved.refusal]
    with ExitStack() as closing:
        for moved in _moved_servers(attempt):
            closing.callback(moved.disks.close)
        for moved in down:
            with suppress(SimError):  # it then stays down, as after any other drill
                moved.disks.roll_back(platform.view.pods(moved.server.workload))
    platform.wait_for([moved.server.workload for moved in down], platform.view.is_complete, "restoring its files")


def _unrecovered_workloads(attempt: Attempt) -> set[str]:
    """The workloads that were recorded as not recovered. Empty after an interrupt, which should wait for nothing."""
    healings = Healing.all_in(attempt.recorder.observations(attempt.recorder.part))
    return {healing.target for healing in healings if healing.outcome is Outcome.FAILED}


DRILL = Drill(
    name="power lost",
    option="power-loss",
    usual_turn_s=40,
    facts=DrillFacts(
        "it lost power",
        replaces_pod=False,
        not_back="It does not start after a power loss",
        stops_all_pods=True,
        judges_recovery=False,
        judges_writes=False,
        drops_unsynced=True,
    ),
    does="Kills all its pods' servers, and drops what they have not synced to their PVCs",
    suits=_suits,
    select_targets=all_pods,
    prepare=_prepare,
    inject=_cut,
    restore=_restore,
    writes_per_s=_WRITES_PER_S,
    needs_own_nodes=True,
)
