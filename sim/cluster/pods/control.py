"""What commands, faults and scenarios do to containers on sim's own nodes."""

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
    """A kubelet restarts a container that has ended, so after ``kill`` and ``stop`` its node waits for ``start``."""

    def __init__(
        self, client: docker.DockerClient, running: RunningCluster, plan: Plan, secrets: Mapping[str, str]
    ) -> None:
        PodView.__init__(self, running.api, plan)
        super(PodView, self).__init__(client, plan, PodSettings(running.cluster.id, secrets))
        self._running = running
        self._nodes = NodePods(client, running.cluster)
        self._namespaces = self._nodes.namespaces(self.pods.of)
        self._held: set[str] = set()
        self._killed: set[str] = set()

    def _main(self, server: str, *, fresh: bool = True) -> tuple[Object, Object]:
        pod = self.pods.of(server, fresh=fresh)
        return pod, main_status(pod, self._plan.server(server))

    def state(self, server: str) -> ServerState:
        """Reads the state from the cgroup. The API reports an exit late, and a pause or a changed limit never."""
        reported = super().state(server)
        if reported.state != "running":
            return reported
        pod, status = self._main(server, fresh=False)
        group = self._nodes.group(pod, status)
        if not (pid := group.pid()):
            code = _EXIT_OF_SIGKILL if container_id(status) in self._killed else None
            return replace(reported, state="exited", exit_code=code)
        limits = group.limits()
        state = "paused" if group.is_frozen() else "running"
        return replace(
            reported, state=state, pid=pid, memory_limit_bytes=limits.memory_bytes, cpu_limit_cores=limits.cpu_cores
        )

    def usage(self, server: str) -> Usage:
        """The CPU time is the pod's, which goes on counting when its container is replaced."""
        pod, status = self._main(server, fresh=False)
        whole = self._nodes.group(pod).usage()
        own = self._nodes.group(pod, status).usage()
        if whole is None:
            raise RigError(f"The pod of {server} has no cgroup.", next_step="sim cluster status")
        return replace(own or Usage(0, 0), cpu_s=whole.cpu_s)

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
        if signal in _ENDING_SIGNALS:
            self._held.add(server)
        self._nodes.signal(pod, status, signal, hold=signal in _ENDING_SIGNALS)
        if signal == "SIGKILL":
            self._killed.add(container_id(status))
            self._has_ended(server, _RESTARTED_S)

    def stop(self, server: str) -> None:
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
        group = self._nodes.group(*self._main(server, fresh=False))
        return poll(lambda: not group.pid(), SystemClock(), deadline_s=deadline_s, poll_s=0.02)

    def start(self, server: str) -> None:
        self._release(server)
        wait_until(
            lambda: None if (state := self.state(server).state) == "running" else f"its container is {state}",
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
        """Ends its work on the pods.

        Also lets the kubelets restart what is still held, as after a kill that a node refused.
        """
        super().release()
        for server in tuple(self._held):
            with suppress(SimError):
                self._release(server)

    def _release(self, server: str) -> None:
        self._nodes.release(*self._main(server))
        self._held.discard(server)

    def in_network(self, server: str, argv: Sequence[str], stdin: str = "") -> tuple[int, str]:
        return self._namespaces.run(server, argv, stdin)

    def _by_controllers(self, *_arguments: Any, **_options: Any) -> NoReturn:
        raise RigError(
            "On a cluster, pods are added, replaced and removed by its controllers.",
            next_step="change the Deployment through context.cluster, or omit --on kubernetes",
        )

    reserve_pods = release_pods = add = renew = remove = replace = retag_image = _by_controllers
