"""Reads a platform's servers through the API alone: states, commands, logs and names. It works on any cluster."""

from __future__ import annotations

import math
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime

from sim.cluster import streams
from sim.cluster.api import KubernetesApi
from sim.cluster.inspection.pod_status import container_statuses
from sim.cluster.pods.server_pods import ServerPods
from sim.cluster.resources import ENDPOINT_SLICES, PODS, SERVICES, Object, name_of, namespace_of
from sim.engine.container.state import ServerState
from sim.engine.output.log_lines import parse_log
from sim.errors import Refused, RigError, Unreachable
from sim.manifests.read.values import amount
from sim.topology.plan.model import Plan, ServerSpec

# Values are read from the input: a command line is in the API server's audit log, and in the node's process list.
# The dot keeps the line breaks at a value's end, which the shell would drop.
_WITH_VARIABLES = (
    'while IFS= read -r line && [ -n "$line" ]; do line=$(printf %b. "$line"); export "${line%.}"; done; exec "$@"'
)
_PROXIES = frozenset({"istio-proxy", "linkerd-proxy", "kuma-sidecar", "consul-dataplane", "envoy"})
_ESCAPES = str.maketrans({"\\": r"\\", "\n": r"\n"})


def containers_of(pod: Object) -> list[Object]:
    """Its init containers first."""
    return [*(pod["spec"].get("initContainers") or ()), *pod["spec"]["containers"]]


def main_container(pod: Object, server: ServerSpec) -> Object:
    """Finds its container by the server's ports, else by its name, else as kubectl chooses.

    A mesh may have put its proxy first.
    """
    for container in containers_of(pod):
        if container["name"] == server.facts.get("container"):
            return dict(container)
    ports = {port.number for port in server.ports}
    default = (pod["metadata"].get("annotations") or {}).get("kubectl.kubernetes.io/default-container")

    def likeness(container: Object) -> tuple[int, bool, bool, bool]:
        shared = ports & {port["containerPort"] for port in container.get("ports", ())}
        name = container["name"]
        return len(shared), name in {server.app, server.kind}, name == default, name not in _PROXIES

    found: Object = max(pod["spec"]["containers"], key=likeness)
    return found


def main_status(pod: Object, server: ServerSpec) -> Object:
    """Returns that container's status. Raises Unreachable until the kubelet has reported on the container."""
    if "status" in pod and (status := container_statuses(pod).get(main_container(pod, server)["name"])):
        return dict(status)
    raise Unreachable(f"{name_of(pod)} has no container.", next_step=f"kubectl describe pod {name_of(pod)}")


class PodView:
    """The reading half of :class:`sim.stacks.control.Inspection`. It needs nothing but the API."""

    def __init__(self, api: KubernetesApi, plan: Plan, namespaces: Sequence[str] = ("",)) -> None:
        self.api = api
        self.pods = ServerPods(api, plan, namespaces)
        self._plan = plan

    def state(self, server: str) -> ServerState:
        try:
            pod = self.pods.of(server)
            status = main_status(pod, self._plan.server(server))
            container = self._main_container(pod, server)
        except Unreachable:
            return ServerState("missing")
        running = status["state"].get("running")
        ended = {} if running else status["state"].get("terminated") or status["lastState"].get("terminated", {})
        limits = container.get("resources", {}).get("limits", {})
        return ServerState(
            state="running" if running else "exited" if ended else "created",
            exit_code=ended.get("exitCode"),
            oom_killed=ended.get("reason") == "OOMKilled",
            started_at=(running or ended).get("startedAt") or "",
            memory_limit_bytes=round(amount(limits.get("memory", 0)) or 0),
            cpu_limit_cores=float(amount(limits.get("cpu", 0)) or 0),
            command=tuple(container.get("args", ())),
            image_digest=status.get("imageID", "").rpartition("@")[2],
        )

    def states(self) -> Mapping[str, str]:
        return {server.name: self.state(server.name).state for server in self._plan.servers}

    def execute(
        self, server: str, argv: Sequence[str], environment: Mapping[str, str] | None = None
    ) -> tuple[int, str]:
        pod, (command, variables) = self.pods.of(server), with_variables(argv, environment or {}, then_input=False)
        return streams.execute(self.api, pod, self._main_container(pod, server)["name"], command, variables)

    def stream(
        self, server: str, argv: Sequence[str], environment: Mapping[str, str], stdin: Iterable[bytes] = ()
    ) -> Iterator[bytes]:
        pod, (command, variables) = self.pods.of(server), with_variables(argv, environment)
        given = (chunk for chunks in ([variables], stdin) for chunk in chunks if chunk)
        return streams.stream_command(self.api, pod, self._main_container(pod, server)["name"], command, given)

    def environment(self, server: str) -> tuple[str, ...]:
        return tuple(sorted(self.variables(server)))

    def variables(self, server: str) -> dict[str, str]:
        """Returns the variables as the container has them, with those from Secrets."""
        code, output = self.execute(server, ("cat", "/proc/self/environ"))
        if code:
            raise RigError(f"The environment of {server} cannot be read.", evidence=output[-300:])
        assignments = (variable.partition("=") for variable in output.split("\0"))
        return {name: value for name, _, value in assignments if name}

    def exposed(self, server: str, values: Mapping[str, str]) -> tuple[str, ...]:
        container = self._main_container(self.pods.of(server), server)
        texts = [*self.variables(server).values(), *container.get("command", ()), *container.get("args", ())]

        def is_visible(name: str) -> bool:
            return any(values[name] in text for text in texts)

        return tuple(sorted(filter(is_visible, values)))

    def resolve(self, server: str, name: str) -> tuple[str, ...]:
        """A Service's own address is replaced by those of the ready pods to which it leads."""
        code, output = self.execute(server, ("getent", "ahostsv4", name))
        if code not in {0, 2}:
            raise RigError(f"{server} cannot resolve names.", evidence=output[-300:])
        found = {line.split()[0] for line in output.splitlines() if line.strip()}
        services = (service for namespace in self.pods.namespaces for service in self.api.items(SERVICES, namespace))
        for service in [service for service in services if service["spec"].get("clusterIP") in found]:
            selector = f"kubernetes.io/service-name={name_of(service)}"
            slices = self.api.items(ENDPOINT_SLICES, namespace_of(service), labelSelector=selector)
            endpoints = [endpoint for endpoint_slice in slices for endpoint in endpoint_slice.get("endpoints") or ()]
            if ready := {endpoint["addresses"][0] for endpoint in endpoints if endpoint["conditions"].get("ready")}:
                found = found - {service["spec"]["clusterIP"]} | ready
        return tuple(sorted(found))

    def logs(self, server: str, tail: int | str = "all") -> str:
        try:
            lines = self._stamped(server, tail=None if tail == "all" else int(tail))
        except Unreachable as error:
            return str(error)
        return "".join(line.partition(" ")[2] + "\n" for line in lines)

    def log_lines_since(self, server: str, since_s: float) -> Sequence[tuple[float, str]]:
        began_s = time.time() - time.monotonic()
        since = datetime.fromtimestamp(max(0, math.floor(began_s + since_s)), UTC)
        lines = parse_log("\n".join(self._stamped(server, since=since)), began_s)
        return tuple(line for line in lines if line[0] >= since_s)

    def _main_container(self, pod: Object, server: str) -> Object:
        return main_container(pod, self._plan.server(server))

    def _stamped(self, server: str, *, since: datetime | None = None, tail: int | None = None) -> list[str]:
        """A restart makes a new container, and drills also read what a server wrote before they killed it."""
        pod = self.pods.of(server)
        texts = []
        path = PODS.path(namespace_of(pod), name_of(pod), "log")
        asked = {"timestamps": "true"}
        asked |= {} if since is None else {"sinceTime": f"{since:%FT%TZ}"}
        asked |= {} if tail is None else {"tailLines": str(tail)}
        for previous in ("true", "false"):
            with suppress(Refused):  # there is no such run
                which = {"container": self._main_container(pod, server)["name"], "previous": previous}
                texts.append(self.api.request("GET", path, parameters=asked | which).text)
        # While a container is down, both are the same run. One that was removed has a notice in place of its log.
        return [line for text in dict.fromkeys(texts) for line in text.splitlines() if line[:1].isdigit()]


def with_variables(
    argv: Sequence[str], environment: Mapping[str, str], *, then_input: bool = True
) -> tuple[Sequence[str], bytes]:
    """The command, and the first bytes of its input. Without ``then_input`` it does not wait for the input's end."""
    if not environment:
        return argv, b""
    lines = "".join(f"{name}={value.translate(_ESCAPES)}\n" for name, value in environment.items())
    return (
        "sh",
        "-c",
        _WITH_VARIABLES if then_input else f"{_WITH_VARIABLES} </dev/null",
        "sh",
        *argv,
    ), f"{lines}\n".encode()
