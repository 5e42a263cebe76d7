"""What faults and scenarios do to the platform's containers when they belong to a cluster's pods."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from typing import Any, NoReturn

import docker
from docker.errors import DockerException, NotFound
from docker.models.containers import Container

from sim.backends.containers.engine import no_answer
from sim.backends.containers.network_namespaces import NetworkNamespaces
from sim.backends.containers.pod_containers import PodSettings
from sim.backends.containers.pod_network import EnginePodNetwork
from sim.backends.containers.pods import PodEngine
from sim.backends.kubernetes import naming
from sim.backends.kubernetes.platform.network import probed_network
from sim.backends.kubernetes.platform.pods import ServerPods
from sim.backends.kubernetes.resources import ENDPOINT_SLICES, PODS, SERVICES, name_of, namespace_of
from sim.backends.kubernetes.running import RunningCluster
from sim.clock import SystemClock
from sim.errors import RigError, SimError, Unreachable
from sim.servers.endpoint import Endpoint
from sim.support.waiting import wait_until
from sim.topology.plan.model import Plan
from sim.topology.policy.objects import Pod

_RESTARTED_S = 120.0
_PERIOD_US = 100_000
_NO_QUOTA = -1
_ENDING_SIGNALS = frozenset({"SIGKILL", "SIGTERM"})


class ClusterControl(PodEngine):
    """A node restarts a container that has ended, so ``kill`` and ``stop`` tell it to wait for ``start``."""

    def __init__(
        self, client: docker.DockerClient, running: RunningCluster, plan: Plan, secrets: Mapping[str, str]
    ) -> None:
        super().__init__(client, plan, PodSettings(running.cluster.id, secrets))
        self._running = running
        self._held: set[str] = set()
        self.pods = ServerPods(running.api, plan)
        self._namespaces = NetworkNamespaces(client, self.stack_id, running.cluster.tools_image, lambda pause: pause)

    def _container(self, server: str) -> Container:
        pod = self.pods.of(server)
        try:
            name = naming.container_name(self.stack_id, pod, pod["spec"]["containers"][0]["name"])
            return self._client.containers.get(name)
        except NotFound:
            raise Unreachable(f"{server} has no container.", next_step=f"kubectl describe pod {name_of(pod)}") from None
        except (DockerException, OSError) as error:
            raise no_answer(error) from error

    def _log(self, server: str, **options: Any) -> bytes:
        """A restart makes a new container, and drills also read what a server wrote before they killed it."""
        current, earlier = self._container(server), b""
        with suppress(NotFound):
            earlier = self._client.api.logs(f"{current.name}{naming.PREVIOUS}", **options)
        return earlier + bytes(current.logs(**options))

    def endpoints(self, server: str) -> Mapping[int, Endpoint]:
        """Nothing is published: this machine is the node, and reaches the pod's own address."""
        address = self.pods.of(server)["status"].get("podIP")
        if not address:
            raise Unreachable(f"The pod of {server} has no address yet.")
        return {port.number: Endpoint(address, port.number) for port in self._plan.server(server).ports}

    def states(self) -> Mapping[str, str]:
        return {server.name: self.state(server.name).state for server in self._plan.servers}

    def kill(self, server: str, signal: str = "SIGKILL") -> None:
        if signal in _ENDING_SIGNALS:
            self._hold(server, "true")
        super().kill(server, signal)

    def stop(self, server: str) -> None:
        self._hold(server, "true")
        super().stop(server)

    def start(self, server: str) -> None:
        self._hold(server, None)
        wait_until(
            lambda: None if (state := self.state(server).state) == "running" else f"its container is {state}",
            f"The node has restarted {server}",
            SystemClock(),
            deadline_s=_RESTARTED_S,
            next_step="sim cluster status",
        )

    def limit(self, server: str, *, memory_bytes: int | None = None, cpu_cores: float | None = None) -> None:
        """The engine changes a CPU limit only in the form in which the node has set it."""
        if memory_bytes is not None:
            super().limit(server, memory_bytes=memory_bytes)
        if cpu_cores is not None:
            self._act(server, "update", cpu_period=_PERIOD_US, cpu_quota=round(cpu_cores * _PERIOD_US) or _NO_QUOTA)

    def release(self) -> None:
        """Also lets the nodes restart what is still held, as after a kill that the engine refused."""
        super().release()
        for server in tuple(self._held):
            with suppress(SimError):
                self._hold(server, None)

    def _hold(self, server: str, value: str | None) -> None:
        pod = self.pods.of(server)
        change = {"metadata": {"annotations": {naming.HOLD: value}}}
        self._running.api.patch(PODS, namespace_of(pod), name_of(pod), change)
        (self._held.add if value else self._held.discard)(server)

    def resolve(self, server: str, name: str) -> tuple[str, ...]:
        """A Service's own address is replaced by those of the ready pods to which it leads."""
        api, found = self._running.api, set(super().resolve(server, name))
        for service in [each for each in api.items(SERVICES) if each["spec"].get("clusterIP") in found]:
            selector = f"kubernetes.io/service-name={name_of(service)}"
            slices = api.items(ENDPOINT_SLICES, namespace_of(service), labelSelector=selector)
            endpoints = [endpoint for each in slices for endpoint in each.get("endpoints") or ()]
            if ready := {endpoint["addresses"][0] for endpoint in endpoints if endpoint["conditions"].get("ready")}:
                found = found - {service["spec"]["clusterIP"]} | ready
        return tuple(sorted(found))

    def in_network(self, server: str, argv: Sequence[str], stdin: str = "") -> tuple[int, str]:
        pause = naming.pause_name(self.stack_id, self.pods.of(server))
        self._namespaces.forget([pause])  # it is another process after its node had no power
        return self._namespaces.run(pause, argv, stdin)

    def network(self, extra_pods: Sequence[Pod] = ()) -> AbstractContextManager[EnginePodNetwork]:
        return probed_network(self._client, self._running, self._plan, self.pods.all(), extra_pods)

    def _by_controllers(self, *_arguments: Any, **_options: Any) -> NoReturn:
        raise RigError(
            "On a cluster, pods are added, replaced and removed by its controllers.",
            next_step="change the Deployment through context.cluster, or leave out --on kubernetes",
        )

    reserve_pods = release_pods = add = renew = remove = replace = retag_image = _by_controllers
