"""The fake runtime's container control, and the DNS names of the pod network."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import NoReturn

from sim.documented.servers.restoring import restore_access
from sim.documented.topology.plan.draft import FIRST_FREE_HOST
from sim.documented.topology.plan.replicas import pods_of, with_replicas
from sim.engine.container.state import Limits, OneOffResult, ServerState, Usage
from sim.engine.host_facts import HostLoad
from sim.errors import RigError
from sim.policies.objects import NetworkPolicy, Pod
from sim.servers.protocol import Servers
from sim.stacks.control import ContainerManifest
from sim.stacks.undo import ActiveFault
from sim.topology.plan.cluster import cluster_of, cluster_on, with_pods
from sim.topology.plan.model import Plan, ServerSpec
from tests.memory.calls import Call, unanswered
from tests.memory.network import FakePodNetwork, Flaws
from tests.memory.power_loss import FakeDisks
from tests.memory.servers.mysql import fake as fake_mysql
from tests.memory.servers.mysql.fake_dumping import FakeDumpClient
from tests.memory.servers.processes import FakeProcesses

# A second address range for documentation (RFC 5737).
_ROOM_SUBNET = "198.51.100.0/24"
_FIRST_HOST = 10
NO_IMAGES = "it starts a server's real image, which a model does not have"


def zone(plan: Plan) -> dict[str, tuple[str, ...]]:
    """Fully qualified name → addresses, for every Service and pod of the plan."""
    names: dict[str, list[str]] = {}
    for server in plan.servers:
        for alias in server.aliases:
            if alias.endswith(f".{plan.cluster_domain}"):
                names.setdefault(alias, []).append(server.address)
    return {name: tuple(sorted(addresses)) for name, addresses in names.items()}


@dataclass(frozen=True, slots=True)
class NetworkCommand:
    """A command that was run in a pod's network namespace, with its standard input."""

    server: str
    argv: tuple[str, ...]
    stdin: str


class FakeControl:
    """Operations on the modelled containers for faults and checks.

    ``active_faults`` are those not healed yet; ``filters`` decide which packets pass between pods.
    """

    def __init__(
        self, plan: Plan, processes: FakeProcesses, names: dict[str, tuple[str, ...]], servers: Servers
    ) -> None:
        self._servers = servers
        self._plan = self._reserved = plan
        self._processes = processes
        self._zone = names
        self.in_networks: list[NetworkCommand] = []
        self.filters = processes.filters
        self.flaws = Flaws()
        self.policies: tuple[NetworkPolicy, ...] | None = plan.policies
        self.active_faults: list[ActiveFault] = []
        self.call: Call = unanswered

    def state(self, server: str) -> ServerState:
        process = self._processes[server]
        return ServerState(
            state=process.state,
            exit_code=process.exit_code,
            oom_killed=process.oom_killed,
            started_at=f"fake:start-{process.starts}",
            pid=process.pid if process.state != "exited" else 0,
            memory_limit_bytes=process.memory_limit_bytes,
            cpu_limit_cores=process.cpu_limit_cores,
            command=process.spec.command,
            image_digest=process.image_digest or process.spec.image.digest,
        )

    def kill(self, server: str, signal: str = "SIGKILL") -> None:
        self._processes.kill(server, signal)

    def start(self, server: str) -> None:
        self._processes.start(server)

    def stop(self, server: str) -> None:
        self._processes.end(server, 0)

    def pause(self, server: str) -> None:
        self._processes.freeze(server, frozen=True)

    def unpause(self, server: str) -> None:
        self._processes.freeze(server, frozen=False)

    def logs(self, server: str) -> str:
        return "".join(f"{line}\n" for _, line in self._processes[server].log)

    def log_lines_since(self, server: str, since_s: float) -> Sequence[tuple[float, str]]:
        return tuple((t_s, line) for t_s, line in self._processes[server].log if t_s >= since_s)

    def environment(self, server: str) -> tuple[str, ...]:
        return tuple(sorted(self._processes[server].spec.environment))

    def exposed(self, server: str, values: Mapping[str, str]) -> tuple[str, ...]:
        """The plan has placeholders instead of secret values."""
        process = self._processes[server]
        texts = (*{**process.spec.environment, **process.variables}.values(), *process.spec.command)
        found = {name for name, value in values.items() if any(value in t or f"${{{name}}}" in t for t in texts)}
        return tuple(sorted(found))

    def resolve(self, server: str, name: str) -> tuple[str, ...]:
        """Raises RigError when the server's container is not running."""
        if self._processes[server].state != "running":
            raise RigError(f"No name can be resolved inside {server}.", evidence="container is not running")
        return self.lookup(server, name)

    def in_network(self, server: str, argv: Sequence[str], stdin: str = "") -> tuple[int, str]:
        """Models packet filters, delays and the faults' own probes. Any other command is recorded and succeeds."""
        self.in_networks.append(NetworkCommand(self._plan.server(server).name, tuple(argv), stdin))
        match tuple(argv):
            case ("nft", "-f", "-"):
                self.filters.read(server, stdin)
            case ("nft", "-j", "list", "table", "inet", name):
                listed = self.filters.listed(server, name)
                return (1, "Error: No such file or directory") if listed is None else (0, listed)
            case ("python3", "-", "hold", number, delay_s, *_):
                self.filters.delays_s.setdefault(server, {})[int(number)] = float(delay_s)
                return 0, "ready\n"
            case ("python3", "-", "end", number):
                self.filters.delays_s.get(server, {}).pop(int(number), None)
            case ("python3", "-", "look", number):
                held = int(number) in self.filters.delays_s.get(server, {})
                return 0, "held 1\n" if held else "none\n"
            case ("python3", "-c", _, address, datagrams, _) if "SOCK_DGRAM" in argv[2]:
                self.filters.send(server, address, int(datagrams))
            case ("python3", "-c", _, address, _, _):
                ends = [spec.name for spec in self._plan.servers if spec.address == address or spec.name == server]
                return 0, f"{sum(map(self.filters.delay_s, ends))}\n"
        return 0, ""

    @contextmanager
    def network(self, extra_pods: Sequence[Pod] = ()) -> Iterator[FakePodNetwork]:
        """Applies ``policies``: the plan's, until a test replaces them; None enforces nothing."""
        hosts = ipaddress.ip_network(self._plan.subnet)
        placed = [replace(pod, addresses=(str(hosts[FIRST_FREE_HOST + i]),)) for i, pod in enumerate(extra_pods)]
        cluster = with_pods(cluster_of(self._plan), placed)
        found = FakePodNetwork(cluster, self.flaws, self._listens, self._silent, enforced=self.policies is not None)
        found.answer_calls = self.call
        if self.policies is not None:
            found.begin(cluster.with_policies(self.policies))
        yield found

    def _listens(self, pod: str, port: int) -> bool:
        """A paused server's port still accepts connections; a server that is down or starting refuses them."""
        server = self._server_in(pod)
        if server is None or port not in {p.number for p in server.ports}:
            return False
        return self._processes[server.name].state == "paused" or self._processes.answers(server.name)

    def _server_in(self, pod: str) -> ServerSpec | None:
        return next((s for s in self._plan.servers if f"{s.namespace}/{s.name}" == pod), None)

    def _silent(self, pod: str) -> bool:
        server = self._server_in(pod)
        return server is not None and self._processes[server.name].state == "paused"

    @contextmanager
    def bare_network(self, pods: Sequence[Pod]) -> Iterator[FakePodNetwork]:
        hosts = ipaddress.ip_network(_ROOM_SUBNET)
        placed = [replace(pod, addresses=(str(hosts[_FIRST_HOST + i]),)) for i, pod in enumerate(pods)]
        yield FakePodNetwork(cluster_on(_ROOM_SUBNET, placed, ()), self.flaws, lambda *_: False)

    def release(self) -> None:
        """Nothing to release in memory."""

    def limit(self, server: str, *, memory_bytes: int | None = None, cpu_cores: float | None = None) -> None:
        process = self._processes[server]
        if memory_bytes is not None:
            process.memory_limit_bytes = memory_bytes
        if cpu_cores is not None:
            process.cpu_limit_cores = cpu_cores

    def usage(self, server: str) -> Usage:
        process = self._processes[server]
        squeezed = process.cpu_limit_cores < (process.spec.limits.cpu_cores or 0.0)
        periods = round(process.cpu_s * 10)
        return Usage(10 if squeezed else 0, process.used_bytes, periods, process.cpu_s)

    def host(self) -> HostLoad | None:
        """A machine with enough cores for every server."""
        names = [server.name for server in self._plan.servers]
        return HostLoad(len(names), sum(self._processes[name].cpu_s for name in names), 0.0, 1)

    def reserve_pods(self, app: str, most: int) -> tuple[str, ...]:
        self._reserved = with_replicas(self._plan, app, most)
        return tuple(server.name for server in pods_of(self._reserved, app))

    def release_pods(self, app: str) -> None:
        for server in pods_of(self._reserved, app)[len(pods_of(self._plan, app)) :]:
            self.remove(server.name)
        self._reserved = self._plan

    def add(self, server: str, variables: Mapping[str, str] | None = None) -> None:
        self._processes.add(self._reserved.server(server))
        self._processes[server].variables = dict(variables or {})

    def renew(self, server: str, variables: Mapping[str, str] | None = None) -> None:
        process = self._processes[server]
        if process.state != "exited":
            self._processes.end(server, 0)
        process.variables = dict(variables or {})
        self._processes.replace(server, process.spec.image.digest)

    def restore_access(self, server: str, arguments: Sequence[str]) -> None:
        restore_access(self._servers, self._plan.server(server), arguments)

    def remove(self, server: str) -> None:
        self._processes.take_away(server)

    def ready(self, server: str) -> bool:
        return self._processes.has(server) and self._processes.answers(server)

    def run_one_off(
        self,
        server: str,
        command: Sequence[str],  # noqa: ARG002 - a model has no command line
        limits: Limits,
        ready: Sequence[str],  # noqa: ARG002 - nor programs
        within_s: float,
    ) -> OneOffResult:
        """The server is OOM-killed when the limit is below its need, as in a normal start."""
        process = self._processes[server]
        if limits.memory_bytes < process.needs_bytes:
            return OneOffResult(ServerState("exited", 137, oom_killed=True), None)
        boot_s = self._processes.boot_s
        return OneOffResult(ServerState("running"), boot_s if boot_s <= within_s else None)

    @contextmanager
    def spare_database(self, server: str) -> Iterator[FakeDumpClient]:
        state = fake_mysql.boot(self._processes[server].spec, str)
        state.schemas = set(fake_mysql.SYSTEM_SCHEMAS)
        self._processes.clock.sleep_s(self._processes.boot_s)
        yield FakeDumpClient(f"spare {server}", state, self._processes)

    def stock_server(self, server: str, manifest: ContainerManifest) -> NoReturn:  # noqa: ARG002 - the protocol's
        raise RigError(f"A stock copy of {server} cannot be run: {NO_IMAGES}.", next_step="omit --runtime fake")

    def volatile_disks(self, servers: Sequence[str]) -> FakeDisks:
        for server in servers:
            self.stop(server)
        for server in servers:
            self.start(server)
        return FakeDisks(self._processes, servers)

    def retag_image(self, server: str) -> str:
        return f"{self._processes[server].spec.image.reference}-variant"

    def replace(self, server: str, image: str) -> None:
        self._processes.replace(server, image or self._plan.server(server).image.digest)

    def execute(self, server: str, argv: Sequence[str]) -> tuple[int, str]:
        """Only the RabbitMQ disk limit is modelled; other commands fail with 127."""
        process = self._processes[server]
        if process.state != "running":
            raise RigError(f"Nothing can be run inside {server}.", evidence="container is not running")
        if tuple(argv[:2]) == ("rabbitmqctl", "set_disk_free_limit"):
            full = argv[2] != "mem_relative"
            process.disk_full = full
            self._processes.write(server, f"disk resource limit alarm {'set' if full else 'cleared'} on node")
            return 0, ""
        return 127, f"{argv[0]}: not modelled"

    def record_fault(self, fault: ActiveFault) -> None:
        self.active_faults.append(fault)

    def clear_fault(self, fault: ActiveFault) -> None:
        self.active_faults = [kept for kept in self.active_faults if kept.undo_steps != fault.undo_steps]

    def lookup(self, server: str, name: str) -> tuple[str, ...]:
        """Resolve a name with the pod's search path, as Kubernetes writes it into ``resolv.conf``."""
        domain = self._plan.cluster_domain
        namespace = self._plan.server(server).namespace
        candidates = (name, *(f"{name}.{s}" for s in (f"{namespace}.svc.{domain}", f"svc.{domain}", domain)))
        return next((self._zone[c] for c in candidates if c in self._zone), ())
