"""A power loss: all pods of a server stop at once, and their volumes lose what was not synced.

The server is first restarted on disks whose power can be cut. Afterwards it is on its own volumes again.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field

from sim.backends.kubernetes.drilled import VolatileDisks
from sim.backends.kubernetes.resources import name_of
from sim.backends.power_loss import NoDiskError
from sim.checks.operations import FAULT
from sim.checks.outages import HEAL
from sim.errors import SimError
from sim.history import Observation, Outcome, only
from sim.manifests.discover.model import Server, Workload
from sim.topology.object_id import ObjectId
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits, Target
from sim.verify.drills.restarts import have_restarted
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import DrillFacts

_WRITES_PER_S = 100.0
"""A server that syncs once a second would seldom lose one of five."""
_SETTLING_S = 4.0
"""Until the ledger's table or queue is in the server's files. It is then synced, as yours would be by their age."""
_WRITING_S = 2.5
"""From then to the cut. It is longer than the usual windows."""
_AT_ONCE = 8


@dataclass(slots=True)
class _Moved:
    """A server on its way through the drill. After a ``refusal`` it is on its own volumes."""

    server: Server
    disks: VolatileDisks
    has_restarted: Callable[[], bool] = field(default=lambda: True)
    refusal: str = ""
    left_out: bool = False

    def give_up(self, why: str, *, left_out: bool = False) -> None:
        self.refusal, self.left_out = why, left_out
        self.disks.close()


def _suits(survey: Survey, workload: Workload) -> bool:
    """A cache that writes no log loses its latest writes in any crash."""
    server = survey.server_of(workload)
    if server is None or server.store.ledger is None or server.obstacle or server.data is None:
        return False
    crash = server.durability.lost_in_crash
    keeps_no_log = server.durability.is_cache or (server.store.often_a_cache and crash and crash.is_certain)
    return server.data.kind == "persistentVolumeClaim" and not keeps_no_log


def _aim(survey: Survey, workloads: Sequence[Workload], _replaced: Collection[ObjectId]) -> list[Target]:
    return [Target(each, tuple(map(name_of, survey.view.ready_pods(each)))) for each in workloads]


def _moved(attempt: Attempt) -> list[_Moved]:
    return [each for each in attempt.held.values() if isinstance(each, _Moved)]


def _prepare(attempt: Attempt) -> None:
    platform, cluster = attempt.platform, attempt.platform.cluster
    servers = {each.workload.id: each for each in reversed(platform.real_servers())}

    def move(workload: Workload) -> None:
        server, pods = servers[workload.id], platform.view.ready_pods(workload)
        moved = attempt.held[workload.id] = _Moved(server, cluster.disks_of(pods, server.container.name))
        try:
            moved.disks.move_onto_disks()
            moved.has_restarted = have_restarted(platform.view, server, pods)
        except NoDiskError as error:
            moved.give_up(error.what, left_out=True)
        except SimError as error:
            moved.give_up(f"{error.what} {error.evidence}")

    with ThreadPoolExecutor(_AT_ONCE) as pool:
        list(pool.map(move, attempt.workloads))
    waiting = {each.server.workload.id: each for each in _moved(attempt) if not each.refusal}
    causes = platform.wait_for(
        [each.server.workload for each in waiting.values()],
        lambda workload: waiting[workload.id].has_restarted() and platform.view.is_complete(workload),
        "restarting on a disk that can lose power",
    )
    for known, cause in causes.items():
        waiting[known].give_up(f"It did not restart on sim's disk: {cause.reason}.")


def _cut(attempt: Attempt) -> Hits:
    view, clock = attempt.platform.view, attempt.recorder.clock

    def cut(moved: _Moved) -> Hit:
        if moved.refusal:
            return Hit(clock.now_s(), "", lambda: True, moved.refusal, left_out=moved.left_out)
        pods, began_s = view.pods(moved.server.workload), clock.now_s()
        try:
            clock.sleep_s(_SETTLING_S)
            moved.disks.sync()
            clock.sleep_s(_WRITING_S)
            began_s = moved.disks.cut(clock.now_s)
            canary = moved.disks.restore()
        except SimError as error:
            moved.disks.close()
            return Hit(began_s, "", lambda: True, f"{error.what} {error.evidence}")
        evidence = f"{', '.join(map(name_of, pods))} lost power; {canary}"
        refusal = "" if canary.proves_the_cut else f"{evidence}. Something may have synced the machine's disks."
        return Hit(began_s, evidence, have_restarted(view, moved.server, pods), refusal)

    moved = _moved(attempt)
    with ThreadPoolExecutor(_AT_ONCE) as pool:
        return dict(zip((each.server.workload.id for each in moved), pool.map(cut, moved), strict=True))


def _restore(attempt: Attempt, _recovered: Collection[ObjectId]) -> None:
    """A server that stays down gets its old files back, or its clients would fail in all that follows."""
    platform, failed = attempt.platform, {each.target for each in _not_healed(attempt)}
    down = [each for each in _moved(attempt) if str(each.server.workload.id) in failed and not each.refusal]
    with ExitStack() as closing:
        for each in _moved(attempt):
            closing.callback(each.disks.close)
        for each in down:
            with suppress(SimError):  # it then stays down, as after any other drill
                each.disks.roll_back(platform.view.pods(each.server.workload))
    platform.wait_for([each.server.workload for each in down], platform.view.is_complete, "restoring its files")


def _not_healed(attempt: Attempt) -> list[Observation]:
    """None after an interrupt, which should wait for nothing."""
    faults = only(attempt.recorder.observations(attempt.recorder.part), FAULT)
    return [each for each in faults if each.detail["phase"] == HEAL and each.outcome is Outcome.FAILED]


DRILL = Drill(
    name="power lost",
    option="power-loss",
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
    aim=_aim,
    prepare=_prepare,
    inject=_cut,
    restore=_restore,
    writes_per_s=_WRITES_PER_S,
    needs_own_nodes=True,
)
