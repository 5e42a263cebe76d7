"""Finds the pods of the user's workloads, and tells their state, readiness and logs."""

from __future__ import annotations

import copy
import heapq
import json
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime

import docker

from sim.clock import SystemClock
from sim.cluster.inspection.pod_status import has_ended, is_ending, is_ready
from sim.cluster.pods.control import ClusterControl
from sim.cluster.pods.server_pods import ServerPods
from sim.cluster.pods.view import containers_of, main_status
from sim.cluster.ports.published import published_endpoint
from sim.cluster.resources import PODS, Object, name_of, namespace_of, uid_of
from sim.cluster.running import RunningCluster
from sim.develop.relay_pods import restore_containers
from sim.develop.workloads import JOB, Workloads, no_such_container
from sim.engine.container.state import ServerState
from sim.errors import NeedsDocumentedPlatform, Refused, RigError, Unreachable
from sim.servers.endpoint import Endpoint
from sim.servers.listening import why_not_listening
from sim.stacks.termination import LONGEST_WAIT_S
from sim.support.waiting import poll
from sim.support.whole_files import replace_file
from sim.topology.plan.model import Plan, ServerSpec
from sim.verify.cluster.rollout import prompt_kubelet, revision_of
from sim.verify.cluster.view import controller_of, owner_of

_BACK_OFF_S = 15.0
_EXIT_S = 5.0
_ASSIGNMENT_FILE = "pods.json"


class WorkloadPods(ServerPods):
    """All commands mean the same pod by ``web-1`` while it exists: one injects a fault, and another heals it."""

    def __init__(self, running: RunningCluster, plan: Plan, workloads: Workloads) -> None:
        super().__init__(running.api, plan)
        self._workloads = workloads
        self._file = running.cluster.folder / _ASSIGNMENT_FILE

    def all(self) -> Mapping[str, Object]:
        with self._lock:
            before = json.loads(self._file.read_bytes()) if self._file.exists() else {}
            self._pods = assign_pods(self._workloads, self._api.items(PODS), before)
            self._seen_s = dict.fromkeys(self._pods, time.monotonic())
            if (now := {name: uid_of(pod) for name, pod in self._pods.items()}) != before:
                replace_file(self._file, json.dumps(now).encode())
            return self._pods


def assign_pods(workloads: Workloads, pods: Sequence[Object], before: Mapping[str, str]) -> dict[str, Object]:
    """Gives each name the pod whose UID it had ``before``, or that with its ordinal, or else the newest free one."""
    by_owner: dict[tuple[str, ...], list[Object]] = defaultdict(list)
    for pod in sorted(pods, key=lambda pod: (pod["metadata"]["creationTimestamp"], name_of(pod))):
        by_owner[namespace_of(pod), *owner_of(pod)].append(pod)
    assigned: dict[str, Object] = {}
    for workload in workloads.by_name.values():
        kind, controller = controller_of(workload)
        own, names = by_owner[workload.namespace, kind, controller], workloads.pod_names(workload)
        free = {uid_of(pod): pod for pod in own if not is_ending(pod) and not has_ended(pod)}
        if workload.runs_to_completion:
            assigned |= dict(zip(names, reversed(own), strict=False))
        elif kind == "StatefulSet":
            by_pod = {f"{controller}-{ordinal}": name for ordinal, name in enumerate(names)}
            assigned |= {by_pod[name_of(pod)]: pod for pod in free.values() if name_of(pod) in by_pod}
        else:
            assigned |= {name: free.pop(before[name]) for name in names if before.get(name) in free}
            assigned |= zip([name for name in names if name not in assigned], reversed(free.values()), strict=False)
    return assigned


class WorkloadControl(ClusterControl):
    """``lasting``: the servers that are meant to run."""

    def __init__(self, client: docker.DockerClient, running: RunningCluster, plan: Plan, workloads: Workloads) -> None:
        super().__init__(client, running, plan, {})
        self.pods = WorkloadPods(running, plan, workloads)
        self.lasting = [server.name for server in plan.servers if server.kind != JOB]
        self._namespaces = self._nodes.namespaces(self.pods.of)
        self._workloads = workloads
        self._named_container = ""

    def spec(self, server: str) -> ServerSpec:
        return self._plan.server(server)

    def container_names(self, server: str) -> list[str]:
        """Those of its pod, to which admission may have added some; without a pod, those of its manifest."""
        try:
            return [container["name"] for container in containers_of(self.pods.of(server))]
        except Unreachable:
            return [container.name for container in self._workloads.by_name[self.spec(server).app].containers]

    def in_container(self, server: str, container: str) -> WorkloadControl:
        """A view in which that server's state, commands and log are those of this container. Raises BadInput."""
        if container not in (names := self.container_names(server)):
            raise no_such_container(server, container, names)
        spec = self.spec(server)
        view = copy.copy(self)
        view._plan = replace(self._plan, servers=(replace(spec, facts={**spec.facts, "container": container}),))  # noqa: SLF001 - its own class
        view._named_container = container  # noqa: SLF001
        return view

    def states(self) -> Mapping[str, str]:
        self.pods.all()
        return {name: self.state(name).state for name in self.lasting}

    def state(self, server: str) -> ServerState:
        try:
            return super().state(server)
        except Unreachable:
            return ServerState("missing")

    def ready(self, server: str) -> bool:
        return self.why_unready(server) is None

    def why_unready(self, server: str) -> str | None:
        """A server without a probe is Ready before it listens."""
        if (now := self.state(server).state) != "running":
            return f"its container is {now}"
        spec, pod = self._plan.server(server), self.pods.of(server)
        if not is_ready(pod) or not main_status(pod, spec)["ready"]:
            return "its pod is not Ready"
        known = self._workloads.main_server(self._workloads.by_name[spec.app])
        return why_not_listening(self.endpoint_at(server, known.port)) if known else None

    def endpoint_at(self, server: str, port: int) -> Endpoint:
        """Raises Unreachable."""
        if not (address := self.pods.of(server)["status"].get("podIP")):
            raise Unreachable(f"The pod of {server} has no address yet.")
        return published_endpoint(self._client, self._running.cluster, address, port)

    def stop(self, server: str) -> None:
        """With its pod's grace period, as far as anyone waits: RabbitMQ's operator asks for a week."""
        if self.state(server).state not in {"running", "paused"}:
            return
        pod, status = self._main(server)
        group = self._nodes.group(pod, status)
        try:
            self._nodes.signal(pod, status, self._nodes.stop_signal(pod, status), hold=True)
            if not self._has_ended(server, min(self._plan.server(server).stop_grace_s, LONGEST_WAIT_S)):
                self.kill(server)
        except RigError:  # no signal reaches a container that has just ended, as after a failed liveness probe
            if not poll(lambda: not group.pid(), SystemClock(), deadline_s=_EXIT_S):
                raise

    def start(self, server: str) -> None:
        """After a second restart within minutes, the kubelet would look only 15 s later."""

        def has_started() -> bool:
            prompt_kubelet(self.api, self.pods.of(server), time.monotonic())
            return self.state(server).state == "running"

        self._release(server)
        poll(has_started, SystemClock(), deadline_s=_BACK_OFF_S, poll_s=0.25)
        super().start(server)

    def renew(self, server: str) -> None:  # type: ignore[override]  # the base class only raises
        """Ends what ``sim dev`` has done to its workload."""
        restore_containers(self.api, self._workloads.by_name[self._plan.server(server).app])

    def restore_access(self, server: str, arguments: Sequence[str]) -> None:  # noqa: ARG002 - the interface's
        raise NeedsDocumentedPlatform(f"sim does not change the accounts of {server}.")

    def log_stream(
        self,
        server: str,
        *,
        since_s: float | None = None,
        until_s: float | None = None,
        tail: int | None = None,
        follow: bool = False,
    ) -> Iterator[bytes]:
        since = datetime.fromtimestamp(since_s or 0, UTC)
        if follow:
            yield from self._followed(server, since)
            return
        first, last = f"{since:%FT%T.%f}", f"{datetime.fromtimestamp(until_s, UTC):%FT%T.%f}" if until_s else "~"
        with suppress(Unreachable):  # it has no pod
            lines = self._stamped(server, since=since, tail=tail)
            yield from (f"{line}\n".encode() for line in lines if first <= line < last)

    def _followed(self, server: str, since: datetime) -> Iterator[bytes]:
        pod = self.pods.of(server)
        asked = {"container": self._logging_container(pod, server), "sinceTime": f"{since:%FT%TZ}"}
        path = PODS.path(namespace_of(pod), name_of(pod), "log")
        with suppress(Refused):  # it has not started yet
            yield from (line + b"\n" for line in self.api.follow(path, asked | {"follow": "1", "timestamps": "1"}))

    def _stamped(self, server: str, *, since: datetime | None = None, tail: int | None = None) -> list[str]:
        """During a rollout, also those of the other version's pods that have no name here, each marked."""
        pod, named = self.pods.of(server), set(map(uid_of, self.pods.all().values()))
        lines = self._log_of(pod, server, since, tail)
        if server != self._workloads.pod_names(self._workloads.by_name[self.spec(server).app])[0]:
            return lines
        for other in self.api.items(PODS, namespace_of(pod)):
            is_other_version = owner_of(other) == owner_of(pod) and revision_of(other) != revision_of(pod)
            if is_other_version and uid_of(other) not in named and not is_ending(other):
                marked = [
                    line.replace(" ", f" [{name_of(other)}] ", 1) for line in self._log_of(other, server, since, tail)
                ]
                lines = list(heapq.merge(lines, marked))
        return lines

    def _log_of(self, pod: Object, server: str, since: datetime | None, tail: int | None) -> list[str]:
        with suppress(RigError):  # no container has started
            return self._nodes.log(pod, self._logging_container(pod, server), since, tail)
        return []

    def _logging_container(self, pod: Object, server: str) -> str:
        """The one that was named, the init container that it waits for, or else the main one."""
        if self._named_container:
            return self._named_container
        inits = pod["status"].get("initContainerStatuses", ()) if pod["status"].get("phase") == "Pending" else ()
        return str(next((init for init in inits if not init["ready"]), self._main_container(pod, server))["name"])
