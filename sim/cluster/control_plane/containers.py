"""Runs the control plane's programs, each in a container of its own."""

from __future__ import annotations

import os
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import docker

from sim.cluster.cluster import INNER_API_PORT, Cluster
from sim.cluster.control_plane.certificates import METRICS_SERVER
from sim.cluster.control_plane.programs import (
    API_SERVER,
    ETCD,
    ETCD_PATH,
    PKI_PATH,
    PROGRAMS,
    address_of,
    command,
    of_cluster,
)
from sim.cluster.control_plane.settings import GO_ENVIRONMENT, SYSTEM_CPU_SHARES
from sim.engine import labels
from sim.engine.container.copying import copy_into
from sim.engine.output.log_excerpt import log_excerpt
from sim.errors import RigError
from sim.topology.plan.model import LOOPBACK

_LOG_OPTIONS = {"max-size": "10m", "max-file": "2"}
_LOG_LINES = 200
# On an overloaded machine the programs exit when a step of their start takes too long.
_RESTART_POLICY = {"Name": "on-failure", "MaximumRetryCount": 3}
_KEYS = "pki"
_ROLE = "control-plane"


class ControlPlane:
    """Creates and starts the control plane's containers. Raises the engine's own errors."""

    def __init__(self, client: docker.DockerClient, cluster: Cluster) -> None:
        self._client = client
        self._cluster = cluster

    def container(self, program: str) -> str:
        return labels.container_name(self._cluster.id, program)

    def create(self, programs: Sequence[str] = PROGRAMS) -> None:
        for name in (ETCD, _KEYS):
            self._client.volumes.create(self._volume(name), labels=self._cluster.labels())
        with ThreadPoolExecutor(len(PROGRAMS)) as pool:
            list(pool.map(self._create, of_cluster(self._cluster, programs)))
        keys = {file.name: file.read_bytes() for file in self._cluster.pki.iterdir()}
        copy_into(self._client, self.container(API_SERVER), PKI_PATH, keys, 0o444)

    def start(self, programs: Sequence[str]) -> None:
        """Starts the programs in this order. No error for one that runs already."""
        for program in of_cluster(self._cluster, programs):
            self._client.api.start(self.container(program))

    def states(self) -> dict[str, str]:
        """Program → running, exited, …, or missing."""
        wanted = {"label": [f"{labels.STACK}={self._cluster.id}", f"{labels.ROLE}={_ROLE}"]}
        containers = self._client.api.containers(all=True, filters=wanted)
        found = {container["Labels"][labels.SERVER]: container["State"] for container in containers}
        return {program: found.get(program, "missing") for program in of_cluster(self._cluster)}

    def require_not_exited(self, programs: Sequence[str]) -> None:
        """Checks that none has exited. Raises RigError with the end of the program's log."""
        for program, state in self.states().items():
            if program in programs and state == "exited":
                log = self._client.api.logs(self.container(program), tail=_LOG_LINES).decode(errors="replace")
                raise RigError(
                    f"{program} of cluster {self._cluster.id} has exited.",
                    evidence=log_excerpt(log),
                    next_step="sim doctor, then sim cluster up again",
                )

    def _volume(self, name: str) -> str:
        return labels.volume_name(self._cluster.id, name)

    def _create(self, program: str) -> None:
        keys = docker.types.Mount(PKI_PATH, self._volume(_KEYS), read_only=program != API_SERVER)
        data = docker.types.Mount(ETCD_PATH, self._volume(ETCD))
        cluster, api = self._cluster, self._client.api
        placement: dict[str, Any] = {
            "working_dir": PKI_PATH,
            "mounts": [keys, data] if program == API_SERVER else [keys],
        }
        if program == ETCD:
            placement = {"network_mode": "none", "working_dir": ETCD_PATH, "mounts": [data]}
        elif cluster.subnet:
            endpoint = api.create_endpoint_config(ipv4_address=address_of(program, cluster))
            placement |= {"network": cluster.network, "networking_config": {cluster.network: endpoint}}
        elif program != API_SERVER:
            placement["network_mode"] = f"container:{self.container(API_SERVER)}"
        if program == API_SERVER:
            placement["ports"] = {f"{INNER_API_PORT}/tcp": (LOOPBACK, cluster.api_port)}
        self._client.containers.create(
            (cluster.metrics_image or cluster.node_image) if program == METRICS_SERVER else cluster.control_plane_image,
            command(program, cluster),
            name=self.container(program),
            labels=self._cluster.labels() | {labels.ROLE: _ROLE, labels.SERVER: program},
            user=f"{os.getuid()}:{os.getgid()}",  # a process shows its files, the keys too, to its own user
            environment=GO_ENVIRONMENT,
            userns_mode="host",
            restart_policy=_RESTART_POLICY,
            cpu_shares=SYSTEM_CPU_SHARES,
            read_only=True,
            cap_drop=["ALL"],
            security_opt=["no-new-privileges"],
            log_config=docker.types.LogConfig(type="json-file", config=_LOG_OPTIONS),
            **placement,
        )
