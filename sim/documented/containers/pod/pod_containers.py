"""Defines a pod's two containers. The pause container owns the address and DNS name; the other runs the server."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import PurePosixPath
from typing import Any

import docker

from sim.engine import labels
from sim.engine.container.local_container import DockerContainer, container_of
from sim.engine.container.ulimits import ulimits
from sim.engine.host_helper import ask_host
from sim.engine.on_host import cgroups
from sim.services.alert_sink import restarts
from sim.stacks.saved.state import owner_labels
from sim.stacks.stack_containers import PodSettings
from sim.topology.plan.model import LOOPBACK, PLACEHOLDER, SHARED_VOLUME, Plan, ServerSpec

ENGINE_LOGS = PurePosixPath("/host/containers")
"""Where a server that collects logs finds the engine's files."""
# RabbitMQ's crash reports can fill a log file in minutes; the previous file still has the lines of the running
# scenario.
_LOG_OPTIONS = {"max-size": "10m", "max-file": "2"}
_TMP_OPTIONS = "rw,noexec,nosuid,nodev,size=16m"
_NANO = 1_000_000_000


class PodContainers:
    """Creates the containers of a plan's servers without starting them."""

    def __init__(self, client: docker.DockerClient, settings: PodSettings) -> None:
        self._client = client
        self._settings = settings

    def pause(self, plan: Plan, server: ServerSpec, port_labels: Mapping[str, str]) -> DockerContainer:
        """The pause container: on the plan's network, with the server's address and DNS names."""
        network = labels.network_name(self._settings.stack_id)
        endpoint = self._client.api.create_endpoint_config(ipv4_address=server.address, aliases=list(server.aliases))
        container = container_of(
            self._client,
            plan.pause_image.reference,
            name=labels.pause_name(self._settings.stack_id, server.name),
        )
        domain = plan.cluster_domain
        return container.with_kwargs(
            labels={**self.stack_labels(server, labels.ROLE_PAUSE), **port_labels},
            network=network,
            networking_config={network: endpoint},
            hostname=server.hostname,
            dns_search=[f"{server.namespace}.svc.{domain}", f"svc.{domain}", domain],
            # No upstream DNS server: an unknown name must fail in about a second.
            dns=[LOOPBACK],
            dns_opt=["ndots:1", "timeout:1", "attempts:1"],
            cap_drop=["ALL"],
            security_opt=["no-new-privileges"],
            log_config=docker.types.LogConfig(type="json-file", config=_LOG_OPTIONS),
        )

    def server(
        self, server: ServerSpec, role: str = labels.ROLE_SERVER, further: Mapping[str, Any] | None = None
    ) -> DockerContainer:
        """The server's container, or that of its migration, in the pause container's network.

        Its files and environment contain the stack's secrets. ``further``: more options for the engine.
        """
        name = labels.container_name(self._settings.stack_id, server.name)
        container = container_of(
            self._client,
            server.image.reference,
            [replace(file, content=self._filled(file.content)) for file in server.files],
            name=name if role == labels.ROLE_SERVER else f"{name}.{role}",
            env={key: self._filled(value) for key, value in server.environment.items()},
        )
        options: dict[str, Any] = {
            "labels": self.stack_labels(server, role),
            "network": None,
            "network_mode": f"container:{labels.pause_name(self._settings.stack_id, server.pod)}",
            "security_opt": ["no-new-privileges"],
            "ulimits": ulimits(self._client),
            "log_config": docker.types.LogConfig(type="json-file", config=_LOG_OPTIONS),
        }
        container.with_command(list(server.command))
        if server.replaces_entrypoint:
            options["entrypoint"] = []
        if server.confined:
            options |= {"cap_drop": ["ALL"], "read_only": True}
            container.tmpfs = {"/tmp": _TMP_OPTIONS}  # noqa: S108 - the container's own
        if self._settings.enforce_limits:
            options |= _limit_options(server)
        if server.persistent and server.data_path:
            volume = labels.volume_name(self._settings.stack_id, server.name)
            self._client.volumes.create(volume, labels=self.stack_labels(server))
            container.volumes = {volume: {"bind": server.data_path, "mode": "rw"}}
        if server.shared_path:
            shared = labels.shared_volume_name(self._settings.stack_id, server.pod)
            self._client.volumes.create(
                shared, driver="local", driver_opts=dict(SHARED_VOLUME), labels=self.stack_labels()
            )
            container.volumes |= {shared: {"bind": server.shared_path, "mode": "rw"}}
        if server.capabilities:
            options["cap_add"] = list(server.capabilities)
        if server.reads_control_groups:
            for folder, usual in (ask_host(self._client, cgroups.parent_folders) or {str(cgroups.ROOT): ""}).items():
                container.volumes[folder] = {"bind": str(restarts.GROUPS / usual), "mode": "ro"}
        if server.container_logs:
            options["mounts"] = [self._engine_logs()]
        return container.with_kwargs(**options, **further or {})

    def _engine_logs(self) -> docker.types.Mount:
        """The engine's folder of all containers, without the mounts below it.

        A server that is not root can open a file there only by its container's id, which :mod:`.pod_names` gives it.
        """
        source = f"{self._client.info()['DockerRootDir']}/containers"
        mount = docker.types.Mount(str(ENGINE_LOGS), source, type="bind", read_only=True)
        return mount | {"BindOptions": {"NonRecursive": True}}

    def stack_labels(self, server: ServerSpec | None = None, role: str = "") -> dict[str, str]:
        """Labels that identify what belongs to the stack, or to one of its servers."""
        stack_labels = owner_labels(self._settings.stack_id)
        if server is not None:
            stack_labels |= {labels.SERVER: server.name, labels.KIND: server.kind}
        return stack_labels | ({labels.ROLE: role} if role else {})

    def _filled(self, text: str) -> str:
        return filled(text, self._settings.secrets)


def filled(text: str, secrets: Mapping[str, str]) -> str:
    """``text`` with each ``${NAME}`` that names a secret replaced.

    Nothing else is replaced: a plain ``$`` belongs to the file's own syntax (Prometheus' ``$labels``).
    """
    return PLACEHOLDER.sub(lambda match: secrets.get(match[1], match[0]), text)


def _limit_options(server: ServerSpec) -> dict[str, Any]:
    options: dict[str, Any] = {}
    if server.limits.memory_bytes is not None:
        # No additional swap: a container that exceeds its memory limit is killed, as in Kubernetes.
        options |= {"mem_limit": server.limits.memory_bytes, "memswap_limit": server.limits.memory_bytes}
    if server.limits.cpu_cores is not None:
        options["nano_cpus"] = round(server.limits.cpu_cores * _NANO)
    return options
