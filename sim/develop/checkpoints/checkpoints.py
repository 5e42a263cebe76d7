"""Takes the checkpoints of one stack, and returns to them.

Taking one changes no volume. Whatever stops a container is first written to a :class:`StackRestart`, and each step can
be repeated. So whenever sim is killed, or the machine stops, :meth:`Checkpoints.finish` goes on from there.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace

from sim.clock import SystemClock
from sim.cluster.inspection.pod_status import is_ending, is_ready
from sim.cluster.nodes.copies import CHECKPOINTS, LONGEST_COPY_S, FreezeExpiredError, NodeCopies, RuntimeContainer
from sim.cluster.nodes.restarts import STOPPED, NodeRestarts
from sim.cluster.resources import PODS, uid_of
from sim.cluster.running import RunningCluster
from sim.develop.checkpoints.fence import Fence
from sim.develop.checkpoints.members import (
    Member,
    changed_facts,
    data_in_memory,
    only_in_memory,
    server_facts,
    unknown_memory,
)
from sim.develop.checkpoints.memory import Memory, ask_servers, record_memory
from sim.develop.checkpoints.pods import by_node
from sim.develop.checkpoints.starting import Starting, dropped_note
from sim.develop.checkpoints.survey import CopySource, Survey, survey
from sim.develop.control import WorkloadControl
from sim.develop.data import ServerData
from sim.develop.risks import Consent
from sim.develop.saved import SavedDeployment
from sim.develop.workloads import Workloads
from sim.errors import RigError, SimError
from sim.manifests.discover.model import Server
from sim.servers.discovered.developing import data_of
from sim.stacks.saved import checkpoints as saved
from sim.stacks.saved import freshness, restarts
from sim.stacks.saved.checkpoints import FIRST_START, SET_ASIDE, Checkpoint
from sim.stacks.saved.restarts import RestartPhase, StackRestart
from sim.support.waiting import poll

_THAW_TIMEOUT_S = 30.0
_FROZEN_KUBELET_S = 10
"""No probe fails in that time. A node that is silent for much longer would lose its pods."""


@dataclass(frozen=True, slots=True)
class Checkpoints:
    """``notes`` get what a user should know. The methods that restart applications return why some are not ready.

    They raise SimError. The caller owns the stack, and has healed its faults.
    """

    running: RunningCluster
    deployment: SavedDeployment
    workloads: Workloads
    control: WorkloadControl
    data: ServerData
    notes: list[str] = field(default_factory=list)

    @property
    def _stack_id(self) -> str:
        return self.running.cluster.id

    def survey(self, left_out: Collection[str] = ()) -> Survey:
        return survey(self.running, self.workloads, self.control, left_out, self.notes)

    def take_running(self, name: str, *, only_what_is_new: bool = False) -> None:
        """Freezes the pods for the moment of the copy. Workloads that have not started are left for a later call."""
        earlier = saved.load(self._stack_id, name) if only_what_is_new else None
        checkpoint = earlier or self._new("")
        has_jobs = any(workload.runs_to_completion for workload in self.workloads.by_name.values())
        if only_what_is_new and not earlier and not has_jobs:
            checkpoint.left_out = {}  # nothing has filled their memory yet, so a restart restores it
        found = self.survey({*checkpoint.left_out, *self.deployment.failures})
        if not (sources := [each for each in found.sources() if each.directory not in checkpoint.directories]):
            return
        found.require_room(found.size_bytes(sources))
        new = [member for member in found.pods.members if member.name not in checkpoint.pods]
        memory = ask_servers(self.data, self._servers_with_memory(new), self.notes)
        checkpoint.left_out |= memory.only_in_memory | memory.saved_at_shutdown
        self._copy_frozen(checkpoint, found.writing_to(sources), sources, memory.recordable, LONGEST_COPY_S)
        self._enter(checkpoint, new, sources)
        checkpoint.is_complete = True
        saved.save(self._stack_id, name, checkpoint)
        self.prune()

    @contextmanager
    def taken(self, taken_by: str, consent: Consent) -> Iterator[Checkpoint]:
        """Yields a copy of the stack, which is only frozen for it and so keeps even its memory.

        It is restarted instead where only a shutdown gives a whole copy, or a liveness probe would end a container.
        """
        try:
            checkpoint, why_not = self._take_frozen(taken_by)
            if why_not:
                self._forget_freeze()
                unknown = list(unknown_memory(self.workloads))  # nobody expects a save to restart them
                checkpoint, found = self.shut_down(taken_by, lambda losses: consent([*losses, *unknown]))
                self.notes.append(f"The pods have been restarted for the copy. {why_not}")
                self.notes.extend(self.finish(found))
            yield checkpoint
        except SimError:
            self._forget_freeze()
            raise
        self._forget_freeze()
        self.prune()

    def _take_frozen(self, taken_by: str) -> tuple[Checkpoint, str]:
        """Also returns why the checkpoint is not complete."""
        checkpoint, found, sources, memory = self._prepare(taken_by)
        self.notes.extend(f"The copy lacks {what} of {workload}." for workload, what in memory.unrecorded.items())
        if memory.saved_at_shutdown:
            return checkpoint, "; ".join(f"{workload}: {why}" for workload, why in memory.saved_at_shutdown.items())
        restarts.save(self._stack_id, StackRestart(begun_by=taken_by, phase=RestartPhase.FROZEN, checkpoint=checkpoint))
        limit_s = min(_FROZEN_KUBELET_S + max(found.tolerated_freeze_s(), 1), LONGEST_COPY_S)
        try:
            self._copy_frozen(checkpoint, found, sources, memory.recordable, limit_s)
        except FreezeExpiredError as error:
            if limit_s == LONGEST_COPY_S:  # after a shutdown, the copy would have no more time
                raise
            return checkpoint, f"{error.what} A liveness probe would have ended a frozen container."
        checkpoint.is_complete = True
        return checkpoint, ""

    def _forget_freeze(self) -> None:
        if (restart := restarts.load(self._stack_id)) and restart.phase is RestartPhase.FROZEN:
            restarts.forget(self._stack_id)

    def _copy_frozen(
        self,
        checkpoint: Checkpoint,
        found: Survey,
        sources: Sequence[CopySource],
        servers: Mapping[str, Server],
        limit_s: int,
    ) -> None:
        """The applications are frozen first, and the servers once they have told what they have in memory."""
        pods, fence = found.pods, Fence.around(server.port for server in servers.values())
        asked = {server.workload.id for server in servers.values()}
        first: list[RuntimeContainer] = []
        last: list[RuntimeContainer] = []
        for member, container in pods.containers(pods.members):
            is_asked = member.workload is not None and member.workload.id in asked
            (last if member.is_server or is_asked else first).append(container)
        with pods.copies.frozen(
            first, limit_s, kubelets_s=_FROZEN_KUBELET_S, fence=fence.rules(found.peer_addresses())
        ):
            record_memory(self.data, checkpoint, servers, fence, is_shut_down=False)
            with pods.copies.frozen(last, limit_s):
                self._copy(checkpoint, found, sources, limit_s)
        pods.copies.sync()
        pods.await_ready([member for member in pods.members if is_ready(member.pod)], _THAW_TIMEOUT_S)

    def set_aside(self, taken_by: str, *, without_applications: Callable[[], None] | None = None) -> list[str]:
        """Restarts the stack for the checkpoint ``SET_ASIDE``. Without that, it has its data and needs no return.

        ``without_applications`` is called once the servers are back, and may change their data.
        """
        if SET_ASIDE in saved.names(self._stack_id):  # this would overwrite the only copy
            raise RigError(freshness.unreturned_data(self._stack_id))
        checkpoint, found = self.shut_down(taken_by, self._note_losses)

        def change_data() -> None:
            if without_applications:
                saved.save(self._stack_id, SET_ASIDE, checkpoint)
                without_applications()

        if not (problems := self.finish(found, change_data)):
            saved.save(self._stack_id, SET_ASIDE, checkpoint)
        return problems

    def _note_losses(self, losses: Sequence[str]) -> None:
        self.notes.extend(f"Lost in the restart, since it was only in memory: {loss}" for loss in losses)

    def shut_down(self, taken_by: str, consent: Consent, *, for_a_stop: bool = False) -> tuple[Checkpoint, Survey]:
        """Copies the stack, and leaves its containers held until :meth:`finish`. If that fails, they run again.

        ``for_a_stop`` is for nodes that are about to stop: the PVCs outlast that, and no workload keeps running.
        """
        checkpoint, found, sources, memory = self._prepare(taken_by, for_a_stop=for_a_stop)
        losses = data_in_memory(self.workloads) | memory.only_in_memory | memory.unrecorded
        consent([f"{workload}: {why}" for workload, why in losses.items() if workload not in checkpoint.left_out])
        restart = StackRestart(begun_by=taken_by, phase=RestartPhase.STOPPING, checkpoint=checkpoint)
        restarts.save(self._stack_id, restart)
        try:
            self._stop_and_copy(restart, found, sources, memory.recordable)
        except BaseException:
            self.finish()
            raise
        checkpoint.is_complete = True
        if for_a_stop:
            restarts.save(self._stack_id, replace(restart, phase=RestartPhase.REPLACING))
        return checkpoint, found

    def _prepare(
        self, taken_by: str, *, for_a_stop: bool = False
    ) -> tuple[Checkpoint, Survey, list[CopySource], Memory]:
        """Stops nothing. Raises BadInput if the copy would not fit."""
        if restarts.load(self._stack_id):
            raise RigError(freshness.unfinished_restart(self._stack_id))
        self.forget(*set(saved.names(self._stack_id)) - {FIRST_START, SET_ASIDE})  # what a killed command has left
        checkpoint = self._new(taken_by)
        memory = ask_servers(self.data, dict(self.data.servers()), self.notes)
        if for_a_stop:
            checkpoint.left_out = {}
            found = self.survey().without_lasting_volumes()
        elif memory.silent:
            raise memory.silent[0]
        else:
            checkpoint.left_out |= memory.only_in_memory
            found = self.survey(checkpoint.left_out)
            self.notes.extend(f"A checkpoint cannot hold {each}: {why}" for each, why in memory.only_in_memory.items())
            self.notes.extend(found.unheld_volumes())
        sources = found.sources()
        found.require_room(found.size_bytes(sources))
        self._enter(checkpoint, found.pods.members, sources)
        return checkpoint, found, sources, memory

    def _stop_and_copy(
        self, restart: StackRestart, found: Survey, sources: Sequence[CopySource], servers: Mapping[str, Server]
    ) -> None:
        pods, checkpoint = found.pods, restart.checkpoint
        saved_in, asked = f"{STOPPED}/{checkpoint.id}", {str(server.workload.id) for server in servers.values()}
        stopped = [member for member in pods.members if member.restarts]
        pods.hold()
        pods.shut_down([each for each in stopped if not each.is_server and each.workload_id not in asked], saved_in)
        fence = Fence.around(server.port for server in servers.values())
        pods.restarts.set_fence(fence.rules(found.peer_addresses()))
        record_memory(self.data, checkpoint, servers, fence, is_shut_down=True)
        restarts.save(self._stack_id, restart)
        pods.shut_down(stopped, saved_in)
        jobs = pods.containers([member for member in pods.members if not member.restarts])
        with pods.copies.frozen([container for _, container in jobs], LONGEST_COPY_S):
            self._copy(checkpoint, found, found.after_shutdown(sources), LONGEST_COPY_S)
        pods.require_stopped(stopped)
        pods.copies.sync()

    def _new(self, taken_by: str) -> Checkpoint:
        return Checkpoint(taken_by=taken_by, version=self.deployment.version, left_out=only_in_memory(self.workloads))

    def _servers_with_memory(self, members: Sequence[Member]) -> dict[str, Server]:
        workloads, servers = {member.workload_id for member in members}, {}
        for name, server in self.data.servers():
            kind = data_of(server.store)
            if kind and kind.has_unsaved and str(server.workload.id) in workloads:
                servers[name] = server
        return servers

    def _enter(self, checkpoint: Checkpoint, members: Sequence[Member], sources: Sequence[CopySource]) -> None:
        checkpoint.directories |= {source.directory for source in sources}
        facts = server_facts(self.deployment)
        for member in members:
            checkpoint.pods[member.name] = member.uid
            if member.restarts and is_ready(member.pod):
                checkpoint.ready.add(member.name)
            if member.initialized_at_s:
                checkpoint.initialized_at_s[member.name] = member.initialized_at_s
            if member.workload_id in facts:
                checkpoint.servers.setdefault(member.workload_id, facts[member.workload_id])

    def _copy(self, checkpoint: Checkpoint, found: Survey, sources: Sequence[CopySource], timeout_s: int) -> None:
        pairs = ((each.node, (each.path, f"{CHECKPOINTS}/{checkpoint.id}/{each.target}")) for each in sources)
        for node, of_node in by_node(pairs).items():
            found.pods.copies.copy(node, of_node, timeout_s)

    def finish(self, found: Survey | None = None, without_applications: Callable[[], None] = lambda: None) -> list[str]:
        """Goes on with the restart that is under way, if any. ``found``: what this process has just stopped."""
        self._forget_freeze()
        if (restart := restarts.load(self._stack_id)) is None:
            return []
        if found:
            return Starting(self._stack_id, restart, found, self.data, without_applications).finish()
        # A pod that was deleted meanwhile cannot end while it is held, and a StatefulSet waits for that.
        ending = [uid_of(pod) for pod in self.running.api.items(PODS) if is_ending(pod)]
        NodeRestarts(NodeCopies(self.control.client, self.running.cluster)).release(ending)
        found = self.survey(restart.checkpoint.left_out)
        is_a_reset = not restart.keeps_data and restart.phase is not RestartPhase.STOPPING
        if restart.phase in {RestartPhase.STOPPING, RestartPhase.REPLACING}:
            found.pods.hold()
        if restart.phase is RestartPhase.REPLACING:
            found.pods.kill()
        problems = self.finish(found)
        if is_a_reset and not restart.emptied and restart.checkpoint.version == self.deployment.version:
            freshness.end(self._stack_id)  # no Job has to run again
        return problems

    def give_back(self, *, awaits_applications: bool = True) -> list[str]:
        """Returns to ``SET_ASIDE``. Its files stay on the nodes until each container has been Ready with them."""
        restart = self._restart_at(SET_ASIDE, "The return of its data", gives_back=True)
        problems = self._return(restart, awaits_applications=awaits_applications)
        self.prune()
        return problems

    def return_to(self, name: str, *, awaits_applications: bool = True) -> list[str]:
        """Gives up the present data. For ``FIRST_START``, a server that could no longer use its files starts empty."""
        restart = self._restart_at(name, "A reset", gives_back=False)
        if name == FIRST_START:
            restart.emptied = self.outdated_servers(restart.checkpoint)
        freshness.begin(self._stack_id)
        problems = self._return(restart, awaits_applications=awaits_applications)
        freshness.end(self._stack_id)
        return problems

    def _restart_at(self, name: str, begun_by: str, *, gives_back: bool) -> StackRestart:
        if (checkpoint := saved.load(self._stack_id, name)) is None:
            raise RigError(f"The checkpoint {name} of stack {self._stack_id} is gone.")
        return StackRestart(
            begun_by=begun_by,
            phase=RestartPhase.REPLACING,
            checkpoint=checkpoint,
            keeps_data=gives_back,
            gives_back=gives_back,
        )

    def _return(self, restart: StackRestart, *, awaits_applications: bool = True) -> list[str]:
        found = self.survey(restart.checkpoint.left_out)
        if not awaits_applications:
            restart.checkpoint.ready -= {member.name for member in found.applications}
        # While some containers still run, and may get writes, no other command is to go on with the return.
        called_off = replace(restart.checkpoint, unsaved={})
        restarts.save(
            self._stack_id, replace(restart, phase=RestartPhase.STOPPING, checkpoint=called_off, gives_back=False)
        )
        found.pods.hold()
        found.pods.kill()
        restarts.save(self._stack_id, restart)
        return self.finish(found)

    def outdated_servers(self, checkpoint: Checkpoint) -> set[str]:
        return {
            each
            for each, facts in server_facts(self.deployment).items()
            if changed_facts(checkpoint.servers.get(each, {}), facts)
        }

    def await_files(self, timeout_s: float) -> None:
        """Waits until the containers that follow a reboot have started, so that what replaces them sees their files."""
        pods = self.survey(self.deployment.failures).pods
        keys = {member.key_of(name) for member in pods.members if member.restarts for name in member.lasting_containers}
        poll(lambda: keys.isdisjoint(pods.restarts.ungiven()), SystemClock(), deadline_s=timeout_s, poll_s=0.5)

    def settle(self) -> None:
        """Lets the nodes forget the files with which containers have become Ready since a reboot or an interruption."""
        if dropped := self.survey(self.deployment.failures).pods.mark_ready():
            self.notes.append(dropped_note(dropped))

    def forget(self, *names: str) -> None:
        for name in names:
            saved.file_of(self._stack_id, name).unlink(missing_ok=True)
        self.prune()

    def prune(self) -> None:
        """Deletes the files of checkpoints that are gone, or that an interrupted command has left unfinished."""
        kept = [each for name in saved.names(self._stack_id) if (each := saved.load(self._stack_id, name))]
        if not all(checkpoint.is_complete for checkpoint in kept):  # see earlier_release.py
            return
        if restart := restarts.load(self._stack_id):
            kept.append(restart.checkpoint)
        ids = {checkpoint.id for checkpoint in kept}
        nodes = NodeRestarts(NodeCopies(self.control.client, self.running.cluster))
        nodes.prune(ids, map(uid_of, self.running.api.items(PODS)))
        for folder in saved.folder(self._stack_id).glob("*/"):
            if folder.name not in ids:
                shutil.rmtree(folder, ignore_errors=True)
