"""Freezes or stops a stack's containers, and waits for their successors.

The pods stay, with their addresses and their emptyDirs. A hold keeps a new container waiting just before its start.
"""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TypeVar

from sim.clock import SystemClock
from sim.cluster.inspection.pod_status import container_statuses, is_ready, statuses_after_init
from sim.cluster.nodes.copies import NodeCopies, RuntimeContainer, side_by_side
from sim.cluster.nodes.pods import NodePods, container_id
from sim.cluster.nodes.restarts import Handover, NodeRestarts
from sim.cluster.resources import LEASES, PODS, Object, name_of, namespace_of, uid_of
from sim.develop.checkpoints.members import Member
from sim.develop.control import WorkloadControl
from sim.errors import RigError
from sim.support.waiting import poll, wait_until
from sim.verify.cluster.rollout import prompt_kubelet

_Item = TypeVar("_Item")
_STOP_TIMEOUT_S = 60.0
READY_TIMEOUT_S = 300.0
_CRASHES = 3
"""After that many, nobody waits for a container, unless another is still starting: it may need that one."""


@dataclass(slots=True)
class HeldPods:
    """``notes`` get what a user should know. Raises RigError."""

    members: Sequence[Member]
    copies: NodeCopies
    node_pods: NodePods
    control: WorkloadControl
    notes: list[str]
    _ended: set[str] = field(default_factory=set)
    """The ids of containers of which the API may not know yet that they have ended."""

    @property
    def restarts(self) -> NodeRestarts:
        return NodeRestarts(self.copies)

    def containers(self, members: Sequence[Member]) -> list[tuple[Member, RuntimeContainer]]:
        """Returns those that run."""
        by_uid = {member.uid: member for member in members}
        found = self.copies.containers(member.node for member in members)
        return [(by_uid[each.pod_uid], each) for each in found if each.pod_uid in by_uid and each.state == "running"]

    def hold(self) -> None:
        self.restarts.install()
        self.restarts.hold([member.uid for member in self.members])

    def release(self, members: Sequence[Member]) -> None:
        self._free_leases(members)
        self.restarts.release([member.uid for member in members])

    def shut_down(self, members: Sequence[Member], saved_in: str) -> None:
        """With their images' signals. The files that would end with them go below ``saved_in``."""

        def stop(member: Member, container: RuntimeContainer) -> None:
            signal = self.node_pods.stop_signal(member.pod, {"containerID": container.id})
            grace_s = member.grace_s(container.name)
            was_killed = self.restarts.stop(container, signal, grace_s, handover(member, container.name, saved_in))
            if was_killed and member.is_server and container.name in (member.servers or member.lasting_containers[:1]):
                killed = f"{member.plan_name} did not stop within {grace_s:.0f} s, and was killed."
                self.notes.append(f"{killed} Its files are as after a crash.")

        self._stop(members, stop)

    def kill(self) -> None:
        self._stop(self.members, lambda _member, container: self.restarts.stop(container, "SIGKILL", _STOP_TIMEOUT_S))

    def _stop(self, members: Sequence[Member], stop: Callable[[Member, RuntimeContainer], object]) -> None:
        """Looks again afterwards: a container may have been starting when it was to be held."""

        def still_running() -> str | None:
            running = self.containers(members)
            side_by_side(lambda pair: stop(*pair), running)
            left = self.containers(members) if running else []
            return ", ".join(member.name for member, _ in left) or None

        wait_until(still_running, "Stopping the containers", SystemClock(), deadline_s=_STOP_TIMEOUT_S)

    def require_stopped(self, members: Sequence[Member]) -> None:
        if running := self.containers(members):
            raise RigError(f"{running[0][0].name} has started while its files were copied.", next_step="try it again")

    def note_ended(self) -> None:
        """From here on, :meth:`await_ready` believes no status of a container that has ended by now."""
        statuses = (status for pod in self.control.api.items(PODS) for status in container_statuses(pod).values())
        reported = set(map(container_id, statuses))
        self._ended = reported - {container.id for container in self.copies.containers(self.copies.nodes)}

    def _free_leases(self, members: Sequence[Member]) -> None:
        """Otherwise an operator would be Ready, but do nothing until its predecessor's Lease has expired."""
        holders = {name_of(member.pod) for member in members if not member.is_server}
        for lease in self.control.api.items(LEASES) if holders else ():
            if (lease["spec"].get("holderIdentity") or "").partition("_")[0] in holders:
                self.control.api.patch(LEASES, namespace_of(lease), name_of(lease), {"spec": {"holderIdentity": ""}})

    def await_ready(
        self,
        members: Sequence[Member],
        timeout_s: float = READY_TIMEOUT_S,
        behind_fence: Callable[[Mapping[str, Object]], None] | None = None,
    ) -> list[str]:
        """Returns why some are not ready in time, or keep crashing.

        Servers ``behind_fence`` are not dialled. That function gets the pods by their UIDs each time they are read.
        """
        restarts_before: dict[str, int] = {}
        unready: dict[str, str] = {}
        waiting = list(members)

        def is_decided() -> bool:
            pods = {uid_of(pod): pod for pod in self.control.api.items(PODS)}
            if behind_fence:
                behind_fence(pods)
            crashes = []
            for member in list(waiting):
                pod = pods.get(member.uid)
                unready[member.name] = self._why_unready(member, pod, dials=behind_fence is None)
                if unready[member.name]:
                    restarts = sum(status["restartCount"] for status in statuses_after_init(pod or {}))
                    crashes.append(restarts - restarts_before.setdefault(member.uid, restarts))
                    prompt_kubelet(self.control.api, member.pod, time.monotonic())
                else:
                    waiting.remove(member)
                    restarts_before.clear()  # the others may have needed it
                    crashes.append(0)
            return not waiting or min(crashes) > _CRASHES

        poll(is_decided, SystemClock(), deadline_s=timeout_s, poll_s=0.2)
        return [f"{member.plan_name or member.name}: {unready[member.name]}" for member in waiting]

    def _why_unready(self, member: Member, pod: Object | None, *, dials: bool) -> str:
        """An operator may have replaced the pod."""
        if pod and any(container_id(status) in self._ended for status in statuses_after_init(pod)):
            return "it has not restarted"
        if pod and not is_ready(pod):
            return "its pod is not Ready"
        if member.plan_name and dials:
            self.control.pods.all()
            return self.control.why_unready(member.plan_name) or ""
        return ""

    def mark_ready(self) -> list[str]:
        """Lets the nodes forget the files of the pods that are Ready with them. Returns those that were left out."""
        ready = {uid_of(pod) for pod in self.control.api.items(PODS) if is_ready(pod)}
        names = {}
        for member in self.members:
            for container in member.lasting_containers if member.uid in ready else ():
                names[member.key_of(container)] = member.plan_name or member.name
        dropped = self.restarts.mark_ready(names)
        return [f"{path} of {names[key]}" for key, paths in dropped.items() for path in paths]


def handover(member: Member, container: str, saved_in: str) -> Handover:
    directory = f"{saved_in}/{member.directory_of(container)}" if saved_in else ""
    return Handover(member.key_of(container), directory, member.probe_commands(container))


def by_node(items: Iterable[tuple[str, _Item]]) -> Mapping[str, Sequence[_Item]]:
    grouped: dict[str, list[_Item]] = defaultdict(list)
    for node, item in items:
        grouped[node].append(item)
    return grouped
