"""The second half of every restart: puts a checkpoint's files in place, and starts the containers.

Each phase is saved before the next lets a client write, so whoever goes on after an interruption undoes no write.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from sim.cluster.nodes.copies import CHECKPOINTS, VolumeReplacement, side_by_side
from sim.cluster.resources import Object
from sim.develop.checkpoints.fence import Fence
from sim.develop.checkpoints.members import Member
from sim.develop.checkpoints.memory import restore_memory, servers_to_restore
from sim.develop.checkpoints.pods import READY_TIMEOUT_S, by_node, handover
from sim.develop.checkpoints.survey import Survey
from sim.develop.data import ServerData
from sim.errors import RigError, SimError
from sim.stacks.saved import checkpoints, freshness, restarts
from sim.stacks.saved.checkpoints import SET_ASIDE
from sim.stacks.saved.restarts import RestartPhase, StackRestart

_HEAD_START_S = 90.0
"""The applications wait that long for the servers. A server may itself wait for one of them, such as its operator."""


@dataclass(frozen=True, slots=True)
class Starting:
    """``without_applications`` is called once the servers are back. Raises SimError."""

    stack_id: str
    restart: StackRestart
    found: Survey
    data: ServerData
    without_applications: Callable[[], None] = lambda: None

    def finish(self) -> list[str]:
        """Goes on from the restart's phase, for which the caller has stopped the containers.

        Returns why applications are not ready.
        """
        absent: list[str] = []
        try:
            if self.restart.phase is RestartPhase.REPLACING:
                absent = self._replace_files()
            elif self.restart.phase is RestartPhase.STOPPING:
                self._enter(RestartPhase.STARTING)
            problems = self._start()
        except SimError as error:
            if restarts.load(self.stack_id):
                restarts.save(self.stack_id, replace(self.restart, failure=f"{error.what} {error.evidence}".strip()))
            raise
        if absent:
            raise RigError(f"{absent[0]} is gone, so its files could not be returned.", next_step="sim up PATH")
        return problems

    def _enter(self, phase: RestartPhase) -> None:
        self.restart.phase, self.restart.failure = phase, ""
        restarts.save(self.stack_id, self.restart)

    def _replace_files(self) -> list[str]:
        """Returns the pods and PVCs that a developer's own data would need, and that the stack lacks."""
        found, pods, checkpoint = self.found, self.found.pods, self.restart.checkpoint
        handovers, with_files = [], set()
        for member in pods.members:
            for name in member.lasting_containers if member.restarts else ():
                is_held = member.directory_of(name) in checkpoint.directories
                if is_held and member.workload_id not in self.restart.emptied:
                    with_files.add(member.uid)
                    handovers.append(handover(member, name, f"{CHECKPOINTS}/{checkpoint.id}"))
                else:
                    handovers.append(handover(member, name, ""))
        pods.restarts.hand_over(handovers)
        at_once: list[tuple[str, VolumeReplacement]] = []
        after_init: list[tuple[str, VolumeReplacement]] = []
        for volume, replacement in found.replacements(checkpoint, self.restart.emptied):
            # The kubelet may still have to mount an emptyDir, and an init container to fill it.
            if volume.is_empty_dir and volume.member and volume.member.uid in with_files:
                after_init.append((volume.member.uid, replacement))
            else:
                at_once.append((found.node_of(volume), replacement))
        kept = found.mounted_paths()
        side_by_side(lambda of_pod: pods.restarts.replace_later(*of_pod, kept), by_node(after_init).items())
        side_by_side(lambda of_node: pods.copies.replace(*of_node, kept), by_node(at_once).items())
        pods.require_stopped(pods.members)
        absent = []
        if self.restart.gives_back:
            absent = [*found.absent_pods(checkpoint, self.data.workloads), *found.absent_pvcs(checkpoint)]
            self.restart.gives_back = not absent
        self._enter(RestartPhase.STARTING)
        return absent

    def _start(self) -> list[str]:
        found, pods, checkpoint = self.found, self.found.pods, self.restart.checkpoint
        pods.note_ended()
        if self.restart.phase is RestartPhase.STARTING:
            try:
                self._restore_memory()
            except SimError:
                pods.release(pods.members)  # the fence stays, so the others may as well run
                raise
            self._enter(RestartPhase.RELEASING)
        if self.restart.gives_back:  # the nodes keep its files until each container has been Ready with them
            checkpoints.file_of(self.stack_id, SET_ASIDE).unlink(missing_ok=True)
            freshness.end(self.stack_id)
        pods.restarts.set_fence("")
        pods.release(found.servers)
        try:
            self._await_servers([member for member in found.servers if member.name in checkpoint.ready])
            self.without_applications()
        finally:
            pods.release(found.applications)
            pods.restarts.release_all()
            restarts.forget(self.stack_id)
        problems = pods.await_ready([member for member in found.applications if member.name in checkpoint.ready])
        if (dropped := pods.mark_ready()) and checkpoint.taken_by:
            pods.notes.append(dropped_note(dropped))
        return problems

    def _restore_memory(self) -> None:
        found, pods, checkpoint = self.found, self.found.pods, self.restart.checkpoint
        if not (servers := servers_to_restore(self.data, checkpoint, self.restart.emptied)):
            return
        fence, rules = Fence.around(server.port for server in servers.values()), ""

        def keep_fence(by_uid: Mapping[str, Object]) -> None:
            nonlocal rules
            if (wanted := fence.rules(found.peer_addresses(by_uid))) != rules:  # a reboot changes the addresses
                pods.restarts.set_fence(wanted)
                rules = wanted

        keep_fence({})
        pods.release(found.servers)
        workloads = {str(server.workload.id) for server in servers.values()}
        fenced = [each for each in pods.members if each.workload_id in workloads and each.name in checkpoint.ready]
        pods.release([member for member in fenced if not member.is_server])
        self._await_servers(fenced, keep_fence)
        restore_memory(self.data, checkpoint, servers, fence)

    def _await_servers(
        self, servers: Sequence[Member], behind_fence: Callable[[Mapping[str, Object]], None] | None = None
    ) -> None:
        pods = self.found.pods
        if not pods.await_ready(servers, _HEAD_START_S, behind_fence):
            return
        pods.release(self.found.applications)
        if problems := pods.await_ready(servers, READY_TIMEOUT_S, behind_fence):
            raise RigError("A server has not started again.", evidence="; ".join(problems), next_step="sim status")


def dropped_note(files: Sequence[str]) -> str:
    return f"Not restored, since they only say that a process runs: {', '.join(files)}."
