"""Creates bare pods: pause containers without a server, to which policies are applied and which are probed.

They form a separate test network, or join a running stack's network in the place of clients that the topology documents
and sim does not run. Everything created carries the stack's label and is removed with the stack
at the latest.
"""

from __future__ import annotations

import ipaddress
import random
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace

import docker
from docker.errors import APIError, DockerException
from requests.exceptions import RequestException

from sim.engine import labels
from sim.engine.network.subnets import choose_subnet
from sim.errors import RigError
from sim.policies.objects import Pod
from sim.stacks.network.network_namespaces import NetworkNamespaces
from sim.stacks.network.pod_network import EnginePodNetwork
from sim.stacks.network.policy_enforcement import PolicyEnforcer
from sim.stacks.saved.state import owner_labels
from sim.topology.plan.cluster import cluster_on

_FIRST_HOST = 10
_PARALLEL = 4
_ATTEMPTS = 3


@dataclass(frozen=True, slots=True)
class BarePodBuilder:
    """Creates bare pods for one stack, from the given images and with the given cluster domain."""

    client: docker.DockerClient
    stack_id: str
    pause_image: str
    cluster_domain: str

    @property
    def stack_labels(self) -> dict[str, str]:
        return owner_labels(self.stack_id)

    @contextmanager
    def bare_pods(self, network: str, pods: Sequence[Pod], *, prefix: str) -> Iterator[Mapping[str, str]]:
        """Create ``pods``, which have addresses, on that network; yields ``namespace/name`` → the key of each.

        The keys name the containers, and begin with ``prefix``: two networks may each have a pod of the same name.
        """
        keys = {pod.full_name: f"{prefix}-{pod.namespace}-{pod.name}" for pod in pods}
        made: list[str] = []
        try:
            with ThreadPoolExecutor(_PARALLEL, thread_name_prefix="bare") as pool:
                for future in [pool.submit(self._create, network, pod, keys[pod.full_name], made) for pod in pods]:
                    future.result()
            yield keys
        finally:
            with ThreadPoolExecutor(_PARALLEL, thread_name_prefix="bare") as pool:
                list(pool.map(self._remove, made))

    def _create(self, network: str, pod: Pod, key: str, made: list[str]) -> None:
        api = self.client.api
        aliases = [f"{pod.name}.{pod.namespace}.svc.{self.cluster_domain}"]
        endpoint = api.create_endpoint_config(ipv4_address=pod.addresses[0], aliases=aliases)
        options = api.create_host_config(
            network_mode=network,
            cap_drop=["ALL"],
            security_opt=["no-new-privileges"],
            dns=["127.0.0.1"],
            dns_opt=["ndots:1", "timeout:1", "attempts:1"],
        )
        try:
            container = api.create_container(
                self.pause_image,
                name=labels.pause_name(self.stack_id, key),
                labels={**self.stack_labels, labels.ROLE: labels.ROLE_BARE},
                networking_config=api.create_networking_config({network: endpoint}),
                host_config=options,
            )["Id"]
            made.append(container)
            api.start(container)
        except (DockerException, RequestException) as error:
            raise RigError(f"The pod {pod.full_name} could not be created.", evidence=str(error)[:300]) from error

    def _remove(self, container: str) -> None:
        with suppress(DockerException, RequestException):  # the sweep by label removes what is left
            self.client.api.remove_container(container, force=True)

    def networks(self, sidecars: Mapping[str, str] | None = None) -> NetworkNamespaces:
        """``sidecars``: server → the server whose pod it shares."""
        pods = sidecars or {}
        return NetworkNamespaces(
            self.client,
            self.stack_id,
            lambda key: labels.pause_name(self.stack_id, pods.get(key, key)),
        )

    @contextmanager
    def bare_network(self, pods: Sequence[Pod]) -> Iterator[EnginePodNetwork]:
        """A separate network with these pods and no policies yet. The pods' addresses are assigned here."""
        name = labels.bare_network_name(self.stack_id)
        subnet = self._create_network(name)
        try:
            hosts = ipaddress.ip_network(subnet)
            placed = [replace(pod, addresses=(str(hosts[_FIRST_HOST + i]),)) for i, pod in enumerate(pods)]
            with self.bare_pods(name, placed, prefix="bare") as keys:
                networks = self.networks()
                found = EnginePodNetwork(networks, PolicyEnforcer(networks, cluster_on(subnet, placed, ()), keys), keys)
                try:
                    yield found
                finally:
                    found.close()
        finally:
            with suppress(DockerException, RequestException):
                self.client.api.remove_network(name)

    def _create_network(self, name: str) -> str:
        """Create the network and return its subnet.

        Retries with another subnet when a second stack took the same one.
        """
        for attempt in range(1, _ATTEMPTS + 1):
            subnet = choose_subnet(self.client, random.SystemRandom())
            pool = docker.types.IPAMPool(subnet=subnet, gateway=str(ipaddress.ip_network(subnet)[1]))
            try:
                self.client.networks.create(
                    name,
                    driver="bridge",
                    ipam=docker.types.IPAMConfig(pool_configs=[pool]),
                    labels=self.stack_labels,
                    options={"com.docker.network.bridge.enable_ip_masquerade": "false"},
                )
            except APIError as error:
                if attempt == _ATTEMPTS:
                    raise RigError("The bare pods' network could not be created.", evidence=str(error)[:300]) from error
            else:
                return subnet
        raise AssertionError("unreachable: the last attempt returns or raises")
