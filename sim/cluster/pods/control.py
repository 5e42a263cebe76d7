"""Kills, stops, pauses, limits and inspects the containers on sim's own nodes, for commands, faults and scenarios."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING, Any, NoReturn

from sim.clock import SystemClock
from sim.cluster.nodes.pods import NodePods, container_id
from sim.cluster.pods.view import PodView, main_container, main_status
from sim.cluster.ports.published import published_endpoints
from sim.cluster.resources import Object
from sim.cluster.running import RunningCluster
from sim.engine.container.state import ServerState, Usage
from sim.engine.host_channels import Channel, open_socket
from sim.errors import RigError, SimError, Unreachable
from sim.servers.endpoint import Endpoint
from sim.stacks.stack_containers import PodSettings
from sim.stacks.stack_engine import StackEngine
from sim.stacks.termination import LONGEST_WAIT_S
from sim.support.waiting import poll, wait_until
from sim.topology.plan.model import Plan

if TYPE_CHECKING:
    import docker

_RESTARTED_S = 120.0
_ENDING_SIGNALS = frozenset({"SIGKILL", "SIGTERM"})
_EXIT_OF_SIGKILL = 137


class ClusterControl(PodView, StackEngine):
    """Controls the servers of a stack that runs as pods.

    A kubelet would restart a container at once. So ``kill`` and ``stop`` hold that restart back until ``start``.
    """

    def __init__(
        self, client: docker.DockerClient, running: RunningCluster, plan: Plan, secrets: Mapping[str, str]
    ) -> None:
        PodView.__init__(self, running.api, plan)
        super(PodView, self).__init__(client, plan, PodSettings(running.cluster.id, secrets))
        self._running = running
        self._nodes = NodePods(client, running.cluster)
        self._namespaces = self._nodes.namespaces(self.pods.of)
        self._held_servers: set[str] = set()  # whose restart is held back
        self._killed_containers: set[str] = set()

    def _main(self, server: str, *, fresh: bool = True) -> tuple[Object, Object]:
        """Returns the server's pod, and the status of its main container."""
        pod = self.pods.of(server, fresh=fresh)
        return pod, main_status(pod, self._plan.server(server))

    def state(self, server: str) -> ServerState:
        """Reads the state from the cgroup. The API reports an exit late, and a pause or a changed limit never."""
        reported = super().state(server)
        if reported.state != "running":
            return reported
        pod, status = self._main(server, fresh=False)
        cgroup = self._nodes.group(pod, status)
        pid = cgroup.pid()
        if not pid:
            code = _EXIT_OF_SIGKILL if container_id(status) in self._killed_containers else None
            return replace(reported, state="exited", exit_code=code)
        limits = cgroup.limits()
        state = "paused" if cgroup.is_frozen() else "running"
        return replace(
            reported, state=state, pid=pid, memory_limit_bytes=limits.memory_bytes, cpu_limit_cores=limits.cpu_cores
        )

    def usage(self, server: str) -> Usage:
        """Returns the container's memory and the pod's CPU time, which goes on counting across restarts."""
        pod, status = self._main(server, fresh=False)
        of_pod = self._nodes.group(pod).usage()
        of_container = self._nodes.group(pod, status).usage()
        if of_pod is None:
            raise RigError(f"The pod of {server} has no cgroup.", next_step="sim cluster status")
        return replace(of_container or Usage(0, 0), cpu_s=of_pod.cpu_s)

    def _stamped(self, server: str, *, since: datetime | None = None, tail: int | None = None) -> list[str]:
        """Reads a log from the node's files.

        The API server passes a log on line by line, and takes a core from the drill.
        """
        pod = self.pods.of(server)
        try:
            return self._nodes.log(pod, main_container(pod, self._plan.server(server))["name"], since, tail)
        except RigError:  # the pod has no node that runs
            return super()._stamped(server, since=since, tail=tail)

    def local_socket(self, server: str, path: str) -> Channel | None:
        pod, status = self._main(server)
        return open_socket(self._client, container_id(status), self._nodes.group(pod, status).pid(), path)

    def endpoints(self, server: str) -> Mapping[int, Endpoint]:
        address = self.pods.of(server)["status"].get("podIP")
        if not address:
            raise Unreachable(f"The pod of {server} has no address yet.")
        targets = [Endpoint(address, port.number) for port in self._plan.server(server).ports]
        published = published_endpoints(self._client, self._running.cluster, targets)
        return {target.port: local for target, local in zip(targets, published, strict=True)}

    def kill(self, server: str, signal: str = "SIGKILL") -> None:
        pod, status = self._main(server)
        ends_container = signal in _ENDING_SIGNALS
        if ends_container:
            self._held_servers.add(server)
        self._nodes.signal(pod, status, signal, hold=ends_container)
        if signal == "SIGKILL":
            self._killed_containers.add(container_id(status))
            self._has_ended(server, _RESTARTED_S)

    def stop(self, server: str) -> None:
        """Sends SIGTERM, and SIGKILL after the pod's grace period."""
        if self.state(server).state not in {"running", "paused"}:
            return
        grace_s = self._plan.server(server).stop_grace_s
        self.kill(server, "SIGTERM")
        if self._has_ended(server, min(grace_s, LONGEST_WAIT_S)):
            return
        if grace_s > LONGEST_WAIT_S:
            raise RigError(f"{server} has not exited {LONGEST_WAIT_S:g} s after its stop signal.")
        self.kill(server)

    def _has_ended(self, server: str, deadline_s: float) -> bool:
        """Waits for the container's exit, and returns whether that came before the deadline."""
        cgroup = self._nodes.group(*self._main(server, fresh=False))
        return poll(lambda: not cgroup.pid(), SystemClock(), deadline_s=deadline_s, poll_s=0.02)

    def start(self, server: str) -> None:
        """Lets the kubelet restart the container, and waits until it runs."""

        def why_not_running() -> str | None:
            state = self.state(server).state
            return None if state == "running" else f"its container is {state}"

        self._release(server)
        wait_until(
            why_not_running,
            f"The kubelet has restarted {server}",
            SystemClock(),
            deadline_s=_RESTARTED_S,
            next_step="sim cluster status",
        )

    def pause(self, server: str) -> None:
        self._nodes.freeze(*self._main(server), frozen=True)

    def unpause(self, server: str) -> None:
        self._nodes.freeze(*self._main(server), frozen=False)

    def limit(self, server: str, *, memory_bytes: int | None = None, cpu_cores: float | None = None) -> None:
        self._nodes.limit(*self._main(server), memory_bytes, cpu_cores)

    def release(self) -> None:
        """Ends its work on the pods, and allows the restarts that are still held back, as after a failed kill."""
        super().release()
        for server in tuple(self._held_servers):
            with suppress(SimError):
                self._release(server)

    def _release(self, server: str) -> None:
        """Allows the kubelet to restart the server's container."""
        self._nodes.release(*self._main(server))
        self._held_servers.discard(server)

    def in_network(self, server: str, argv: Sequence[str], stdin: str = "") -> tuple[int, str]:
        return self._namespaces.run(server, argv, stdin)

    def _reject_pod_change(self, *_arguments: Any, **_options: Any) -> NoReturn:
        raise RigError(
            "On a cluster, pods are added, replaced and removed by its controllers.",
            next_step="change the Deployment through context.cluster, or omit --on kubernetes",
        )

    reserve_pods = release_pods = add = renew = remove = replace = retag_image = _reject_pod_change
