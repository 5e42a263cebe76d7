"""A cluster that is started for one verification and removed after it; see :class:`.drilled.DrilledCluster`."""

from __future__ import annotations

import secrets
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from docker.errors import APIError, DockerException
from requests.exceptions import RequestException

from sim.backends.containers import host
from sim.backends.containers.engine import connect, engine_message, no_answer
from sim.backends.containers.network_namespaces import NetworkNamespaces
from sim.backends.containers.pod_network import EnginePodNetwork
from sim.backends.containers.policy_enforcement import PolicyEnforcer
from sim.backends.control import HostLoad
from sim.backends.kubernetes import naming
from sim.backends.kubernetes.api import KubernetesApi
from sim.backends.kubernetes.documented_images import resolve_documented
from sim.backends.kubernetes.drilled import Provided
from sim.backends.kubernetes.lifecycle import ClusterSpec, Progress, start_cluster
from sim.backends.kubernetes.network.in_force import policies_in_force
from sim.backends.kubernetes.network.policies import pod_of
from sim.backends.kubernetes.network.resolver import DNS_SERVICE_ADDRESS
from sim.backends.kubernetes.node.endpoint.targets import container_statuses, engine_id
from sim.backends.kubernetes.node.endpoint.usage import container_usage
from sim.backends.kubernetes.resources import Object, name_of, namespace_of
from sim.backends.kubernetes.running import RunningCluster
from sim.backends.probing.model import Answer, Question
from sim.clock import SystemClock
from sim.errors import RigError
from sim.servers.endpoint import Endpoint
from sim.support.waiting import wait_until
from sim.topology.load import parse_topology
from sim.topology.policy.objects import Cluster, Protocol

if TYPE_CHECKING:
    import docker

_IN_FORCE_S = 60.0


@contextmanager
def own_cluster(topology: str, progress: Progress, *, keep: bool = False) -> Iterator[OwnCluster]:
    """``topology`` is the topology file's text. If this process is killed, the watchdog removes the cluster."""
    client = connect()
    with start_cluster(client, ClusterSpec(f"verify-{secrets.token_hex(3)}", topology), progress) as running:
        yield OwnCluster(client, running, progress)
        if keep:
            running.keep = True
            progress(f"kept: sim cluster status --stack {running.cluster.id}")


class OwnCluster:
    def __init__(self, client: docker.DockerClient, running: RunningCluster, progress: Progress) -> None:
        self._client = client
        self._running = running
        self._progress = progress
        self._topology = parse_topology(running.cluster.topology, "the cluster's topology")

    @property
    def api(self) -> KubernetesApi:
        return self._running.api

    def image_for(self, reference: str) -> Provided | None:
        """Nodes pull nothing but the images that sim knows, so any other must be in the local engine."""
        if built := resolve_documented(self._client, self._topology, reference, self._progress, self._running.cluster):
            return Provided(built.fidelity, built.software, built.version, built.reason)
        try:
            self._client.api.inspect_image(reference)
        except APIError:  # also a reference that is none
            return None
        except (DockerException, RequestException) as error:
            raise no_answer(error) from error
        return Provided()

    def endpoint(self, address: str, port: int) -> Endpoint:
        return Endpoint(address, port)

    def kill(self, pod: Object, container: str) -> None:
        try:
            self._client.api.kill(naming.container_name(self._running.cluster.id, pod, container))
        except (DockerException, RequestException) as error:
            raise RigError(f"{name_of(pod)} could not be killed.", evidence=engine_message(error)) from error

    @contextmanager
    def prober(self, pods: Sequence[Object]) -> Iterator[_Prober]:
        cluster = self._running.cluster
        wait_until(
            lambda: None if policies_in_force(self.api, cluster) else "the pods have the rules of other policies",
            "The network policies are in force",
            SystemClock(),
            deadline_s=_IN_FORCE_S,
            next_step="sim doctor",
        )
        pauses = {f"{namespace_of(pod)}/{name_of(pod)}": naming.pause_name(cluster.id, pod) for pod in pods}
        placed = tuple(replace(pod_of(pod, pod["status"]["podIP"]), name=name_of(pod)) for pod in pods)
        namespaces = NetworkNamespaces(self._client, cluster.id, cluster.tools_image, lambda pause: pause)
        enforcer = PolicyEnforcer(namespaces, Cluster(pods=placed), pauses)
        with closing(EnginePodNetwork(namespaces, enforcer, pauses)) as network:
            yield _Prober(network)

    def host(self) -> HostLoad | None:
        return host.load(self._client)

    def cpu_s(self, pod: Object) -> float:
        running = (engine_id(each) for each in container_statuses(pod) if "running" in each.get("state", {}))
        return sum(usage.cpu_s for each in running if (usage := container_usage(self._client, each)))


@dataclass(frozen=True, slots=True)
class _Prober:
    network: EnginePodNetwork

    def probe(self, questions: Sequence[Question], timeout_s: float) -> tuple[Answer, ...]:
        return self.network.probe(questions, timeout_s)

    def resolve(self, pod: str, name: str, timeout_s: float) -> Answer:
        return self.network.resolve(pod, name, Protocol.UDP, timeout_s, DNS_SERVICE_ADDRESS)
