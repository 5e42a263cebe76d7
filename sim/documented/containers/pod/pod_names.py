"""Maps container ids to pods, for the servers that read other containers' restarts and logs from the host.

Restart counters get two JSON files; the log agent gets symbolic links to the log files.
"""

from __future__ import annotations

import io
import json
import tarfile
from collections.abc import Iterable, Mapping
from contextlib import suppress

import docker
from docker.errors import DockerException, NotFound

from sim.documented.containers.pod.pod_containers import ENGINE_LOGS
from sim.documented.servers.planning.workloads import OwnedPod, owned_pods
from sim.engine import labels
from sim.errors import RigError
from sim.services.alert_sink.pod_state import OWNERS
from sim.services.alert_sink.restarts import PODS
from sim.topology.plan.model import Plan, ServerSpec


def write_pod_names(client: docker.DockerClient, stack_id: str, plan: Plan) -> None:
    """Call this whenever containers were created or removed; a restarted container keeps its id.

    Raises RigError with the engine's error message.
    """
    counting = [server.name for server in plan.servers if server.reads_control_groups]
    collecting = [server for server in plan.servers if server.container_logs]
    if not counting and not collecting:
        return
    servers = {server.name: server for server in plan.servers}
    owned = owned_pods(plan.servers)
    wanted = {"label": [f"{labels.STACK}={stack_id}", f"{labels.ROLE}={labels.ROLE_SERVER}"]}
    try:
        made = {c["Id"]: c["Labels"][labels.SERVER] for c in client.api.containers(all=True, filters=wanted)}
        pods = {container: servers[name] for container, name in made.items() if name in servers}
        for reader in counting:
            with suppress(NotFound):  # not started, or already removed
                _put(
                    client,
                    labels.container_name(stack_id, reader),
                    str(PODS.parent),
                    [_owners(owned), _names(pods, owned)],
                )
        for agent in collecting:
            with suppress(NotFound):
                _link_logs(client, labels.container_name(stack_id, agent.name), agent, pods)
    except (DockerException, OSError) as error:
        raise RigError(
            "The containers could not be mapped to pods for restart counts and logs.",
            evidence=str(error)[:300],
            next_step="sim doctor",
        ) from error


def _names(pods: Mapping[str, ServerSpec], owned: Mapping[str, OwnedPod]) -> tuple[tarfile.TarInfo, bytes]:
    names = {
        container: {"namespace": server.namespace, "pod": owned[server.name].name, "container": server.app}
        for container, server in pods.items()
    }
    return _json_file(PODS.name, names)


def _owners(owned: Mapping[str, OwnedPod]) -> tuple[tarfile.TarInfo, bytes]:
    return _json_file(OWNERS.name, {pod.name: {"kind": pod.owner_kind, "name": pod.owner} for pod in owned.values()})


def _json_file(name: str, document: object) -> tuple[tarfile.TarInfo, bytes]:
    content, entry = json.dumps(document).encode(), tarfile.TarInfo(name)
    entry.size, entry.mode = len(content), 0o644
    return entry, content


def _link_logs(client: docker.DockerClient, container: str, agent: ServerSpec, pods: Mapping[str, ServerSpec]) -> None:
    """Link the log of every other server.

    Correct links are kept: the agent would read a recreated link as a new file.
    """
    folder = str(agent.container_logs)
    archive, _ = client.api.get_archive(container, folder)
    with tarfile.open(fileobj=io.BytesIO(b"".join(archive))) as found:
        there = {member.name.rpartition("/")[2]: member.linkname for member in found}
    links = []
    for id_, server in pods.items():
        entry = tarfile.TarInfo(f"{server.app}~{server.name}.log")
        entry.type, entry.linkname = tarfile.SYMTYPE, str(ENGINE_LOGS / id_ / f"{id_}-json.log")
        if server != agent and there.get(entry.name) != entry.linkname:
            links.append((entry, b""))
    if links:
        _put(client, container, folder, links)


def _put(
    client: docker.DockerClient, container: str, folder: str, files: Iterable[tuple[tarfile.TarInfo, bytes]]
) -> None:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for entry, content in files:
            archive.addfile(entry, io.BytesIO(content))
    client.api.put_archive(container, folder, buffer.getvalue())
