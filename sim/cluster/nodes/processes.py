"""Reads the processes and files of containers from their nodes, so that an image needs no shell."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence

from docker.errors import DockerException

from sim.cluster.inspection.pod_status import container_statuses
from sim.cluster.inspection.written_files import NodeContainer
from sim.cluster.nodes.files import TASKS, NodeFiles, Run
from sim.cluster.nodes.pods import container_id
from sim.cluster.processes import MAX_FILE_BYTES, ContainerState, PodContainer, describing_script, states_in
from sim.engine.connection import engine_message
from sim.errors import RigError

_TIMEOUT_S = 30


class NodeProcesses:
    """See :class:`sim.cluster.processes.ProcessReader`."""

    def __init__(self, run: Run, tasks: str = TASKS) -> None:
        self._run = run
        self._tasks = tasks

    def read_processes(
        self, containers: Sequence[PodContainer], names: Collection[str]
    ) -> Mapping[PodContainer, ContainerState]:
        by_node: dict[str, dict[str, PodContainer]] = defaultdict(dict)
        for container in containers:
            on_node = _on_node(container)
            by_node[on_node.node][on_node.id] = container
        command = ("timeout", str(_TIMEOUT_S), "sh", "-c", describing_script(), "sh", " ".join(names), self._tasks)
        states: dict[PodContainer, ContainerState] = {}
        for node, by_id in by_node.items():
            try:
                output = self._run(node, *command, *by_id).decode(errors="replace")
            except (DockerException, OSError) as error:
                raise RigError(f"{node} did not show its pods' processes.", evidence=engine_message(error)) from error
            states |= {by_id[runtime_id]: state for runtime_id, state in states_in(output).items()}
        return states

    def match_files(self, container: PodContainer, patterns: Sequence[str]) -> Mapping[str, str]:
        files = NodeFiles(self._run, self._tasks).match_files(_on_node(container), patterns, MAX_FILE_BYTES, _TIMEOUT_S)
        return {path: content.decode(errors="replace") for path, content in files.items()}


def _on_node(container: PodContainer) -> NodeContainer:
    status = container_statuses(container.pod).get(container.name, {})
    return NodeContainer(container.pod["spec"]["nodeName"], container_id(status))
