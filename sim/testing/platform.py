"""A running stack as a test sees it, and how a program connects to its servers.

A test's process imports this module, so what only its agent needs is imported where it is used.
"""
# ruff: noqa: PLC0415

from __future__ import annotations

import functools
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Protocol, cast

from sim.errors import BadInput
from sim.services.contract.queues import events_queue, requests_queue
from sim.testing import NO_RESET, QUICK, RESTART, accounts, arguments
from sim.testing.answers import CommandResult, Connection, WriteCounts, Writes
from sim.testing.faults import Faults

if TYPE_CHECKING:
    from sim.documented.containers.stack import DocumentedStack
    from sim.stacks.live_stack import LiveStack
    from sim.testing.counting import Pace
    from sim.testing.ledgers import ServerLedger
    from sim.topology.plan.model import Plan, ServerKind, ServerSpec

__tracebackhide__ = True  # pytest then ends a traceback at the test's own line
NO_RESTART = (
    "A reset with a restart needs a checkpoint: --sim-stack, or your own manifests (sim_manifests, manifests=)."
)


@dataclass(frozen=True, slots=True)
class Service:
    """One service's configuration: its environment, its accounts, and the names of its queues."""

    name: str
    """That of its Deployment."""
    environment: Mapping[str, str]
    """Every variable of the service's contract, with published ports; a program started with them is connected."""
    queues: tuple[str, ...] = ()
    """The ``queues`` that the topology gives it, beside those of the contract."""
    url: str = ""
    """That of its main HTTP port; empty unless it runs on the stack."""
    servers: Mapping[str, Sequence[Mapping[str, str]]] | None = None
    """For a workload of your manifests, the variables of the servers that it uses or is, by their kind."""

    def __repr__(self) -> str:
        return f"Service({self.name!r})"

    @property
    def mysql(self) -> accounts.MySql:
        """Its account on its MySQL or MariaDB. Like the next five, this raises BadInput if it uses none."""
        return accounts.mysql(self._account("mysql", "DB_HOST", "database"))

    @property
    def postgresql(self) -> accounts.PostgreSql:
        """Its account on its PostgreSQL."""
        return accounts.postgresql(self._account("postgresql", "PGHOST", "PostgreSQL"))

    @property
    def mongodb(self) -> accounts.MongoDb:
        """Its account on its MongoDB."""
        return accounts.mongodb(self._account("mongodb", "MONGODB_URI", "MongoDB"))

    @property
    def rabbitmq(self) -> accounts.RabbitMq:
        """Its account on the broker."""
        return accounts.rabbitmq(self._account("rabbitmq", "RABBITMQ_HOSTS", "broker"))

    @property
    def redis(self) -> accounts.Redis:
        """Its account on its Redis."""
        return accounts.redis(self._account("redis", "REDIS_HOST", "cache"))

    @property
    def bucket(self) -> accounts.Bucket:
        """Its bucket, with its key."""
        return accounts.bucket(self._account("object-store", "AWS_BUCKET", "bucket"))

    @property
    def queue(self) -> str:
        """Where requests for the service arrive."""
        return requests_queue(self.name)

    @property
    def events_queue(self) -> str:
        """Where events that the service subscribes to arrive."""
        return events_queue(self.name)

    def _account(self, kind: str, variable: str, what: str) -> Mapping[str, str]:
        if self.servers is not None:
            if len(used := self.servers.get(kind, ())) != 1:
                problem = f"By the manifests, {self.name} uses {len(used) or 'no'} servers of the kind {kind}."
                raise BadInput(problem, next_step="sim_platform.service(NAME), with the name of the server's workload")
            return used[0]
        if variable not in self.environment:
            raise BadInput(f"{self.name} has no {what} in the document.", next_step="sim docs topology")
        return self.environment


class AnyCounting(Protocol):
    """A :class:`.counting.Counting`, in this process or in the agent."""

    def start(self) -> None: ...
    def finish(self) -> WriteCounts: ...
    def close(self) -> None: ...


class Platform:
    """A running stack. A name is that of a service, a server, a kind of server or a pod, as in sim's commands."""

    faults: Faults
    """The same as the fixture ``sim_faults``."""

    def __init__(self, stack: LiveStack) -> None:
        from sim.topology.load import parse_topology

        self._stack = stack
        self._topology = parse_topology(stack.saved.topology, "the stack's topology")
        self.faults = Faults(stack, self._topology)

    def __repr__(self) -> str:
        return f"Platform({self.name!r}, servers={list(self.servers)})"

    @property
    def name(self) -> str:
        """For the command line: ``sim status --stack NAME``."""
        return self._stack.id

    @property
    def servers(self) -> tuple[str, ...]:
        """The names of all its pods."""
        return tuple(server.name for server in self._stack.plan.servers)

    def service(self, name: str) -> Service:
        """What ``sim_service`` is for the service with that ``name``. Raises BadInput without its servers."""
        from sim.documented.servers.planning.connections import service_variables
        from sim.topology.plan.resolver import server_called
        from sim.topology.programs import programs

        spec = server_called(name, self._whole_plan)
        if spec.kind not in {"service", "gateway"}:
            raise BadInput(f"{name} is a server, not a service.", next_step="platform.mysql(), .rabbitmq() or .redis()")
        try:
            found = service_variables(self._stack.plan, spec, self._published, self._stack.secrets)
        except KeyError:
            raise BadInput(
                f"This stack was not started for {name}.", next_step=f"add {name!r} to the services it is started for"
            ) from None
        queues = next(one.queues for one in programs(self._topology).values() if one.name == spec.app)
        return Service(spec.app, found, queues, self._url_of(spec.app))

    def _url_of(self, app: str) -> str:
        for server in self._stack.plan.servers:
            if server.app == app and any(port.name == "http" and port.published for port in server.ports):
                return f"http://{self._stack.engine.endpoint(server.name, 'http')}"
        return ""

    def environment(self, service: str) -> Mapping[str, str]:
        """The variables that connect a program in the place of ``service``."""
        return self.service(service).environment

    def mysql(self, service: str) -> accounts.MySql:
        """The account of ``service`` on its MySQL or MariaDB."""
        return self.service(service).mysql

    def postgresql(self, service: str) -> accounts.PostgreSql:
        """The account of ``service`` on its PostgreSQL."""
        return self.service(service).postgresql

    def mongodb(self, service: str) -> accounts.MongoDb:
        """The account of ``service`` on its MongoDB."""
        return self.service(service).mongodb

    def url(self, application: str) -> str:
        """Where this machine reaches the main HTTP port of ``application``, such as the ``gateway``."""
        if not (url := self.service(application).url):
            raise BadInput(
                f"{application} has no URL: it has no port, or does not run on this stack.",
                next_step=f"on the documented platform, mark the test: sim({application!r}, services=True)",
            )
        return url

    def rabbitmq(self, service: str = "") -> accounts.RabbitMq:
        """The account of ``service``; without a name the operator's, who may use every queue and exchange."""
        return self.service(service).rabbitmq if service else accounts.rabbitmq(self._operator("rabbitmq"))

    def redis(self, service: str = "") -> accounts.Redis:
        """The account of ``service``; without a name the operator's, who may touch every key."""
        return self.service(service).redis if service else accounts.redis(self._operator("redis"))

    def bucket(self, service: str) -> accounts.Bucket:
        """The bucket of ``service``, with its key."""
        return self.service(service).bucket

    def reset(self, *, restart: bool = False) -> None:
        """Heal all faults; put data, messages and definitions back to what they were after the start, or the migration.

        ``restart``, for your own manifests or a borrowed stack, returns to the checkpoint and restarts the pods. Raises
        RigError when something is left.
        """
        self._reset_to("", RESTART if restart else QUICK)

    def connect(self, source: str, target: str, port: int | str | None = None, *, timeout_s: float = 1.0) -> Connection:
        """Tries a TCP connection from inside the pod of ``source`` to that of ``target``. Their images need no program.

        The answer is ``"open"``; ``"blocked"`` if the port accepts connections in its own pod, but two attempts from
        the source got no connection within ``timeout_s``; or ``"closed"`` if nothing listens there, whatever the
        NetworkPolicies say. ``port`` is a number or a name of the target's container; default: its main port. Of
        several replicas the first is meant, unless you name a pod.
        """
        arguments.require_names(source=source, target=target)
        arguments.require_positive(timeout_s=timeout_s)
        return Connection(self._connect(source, target, port, timeout_s))

    def run(self, pod: str, *command: str | int | Path, container: str = "", timeout_s: float = 60.0) -> CommandResult:
        """Runs a ``command`` in ``pod``, or in the first replica. No shell reads its words.

        ``container`` names another than the default one, in your own manifests. A command that fails raises nothing.
        One that has not ended after ``timeout_s`` raises RigError, and a container that does not run raises
        Unreachable.
        """
        arguments.require_names(pod=pod, container=container)
        arguments.require_positive(timeout_s=timeout_s)
        return self._run(pod, arguments.command_words(command), timeout_s, container)

    def logs(
        self, name: str, *, container: str = "", until: str = "", timeout_s: float = 10.0, since_start: bool = False
    ) -> str:
        """What all pods of ``name`` have logged during this test, across restarts; with ``since_start``, also before.

        A line may be written a moment after its request was answered. So this waits up to ``timeout_s`` for the text
        ``until``, and returns the log either way. The stack's secrets read ``[redacted]``: to find one that was
        logged, look for that word. ``container`` names another than the default one, in your own manifests.
        """
        arguments.require_names(name=name, until=until, container=container)
        arguments.require_positive(timeout_s=timeout_s)
        return self._logs_of_test(name, since_start, until, timeout_s, container)

    @contextmanager
    def writes(
        self,
        server: str = "",
        *,
        write: Callable[[str], object] | None = None,
        read: Callable[[], Iterable[object]] | None = None,
        rate_per_s: float = 20.0,
        timeout_s: float = 60.0,
        settle_s: float = 5.0,
    ) -> Iterator[Writes]:
        """A ``with`` block during which ``rate_per_s`` ids are written, one at a time. Inject your faults inside it.

        With a ``server``, sim writes to a table, quorum queue, topic, key prefix or bucket of its own there, and
        removes that afterwards. Or give two functions. ``write(id)`` is called in another thread, once for each id, a
        string of at most 32 characters. The write is acknowledged unless it raises or returns a false value other than
        None, such as a response of requests with an error status. ``read()`` returns the stored ids as strings, bytes
        or rows of one column, each as often as it is stored; other ids are ignored.

        The block begins once five writes are acknowledged, and raises RigError if they are not. At its end, sim writes
        on until five more are, for up to ``timeout_s``. Then it reads, and retries a read that raises for as long
        again. While ids are missing it reads again, until none has arrived for ``settle_s``. It heals no fault.
        """
        from sim.testing.counting import Counting, Pace
        from sim.testing.own_writes import OwnWrites

        arguments.require_one_destination(server, write, read)
        arguments.require_positive(rate_per_s=rate_per_s, timeout_s=timeout_s, settle_s=settle_s)
        pace, counted = Pace(rate_per_s, timeout_s, settle_s), Writes()
        counting = Counting(OwnWrites(write, read), pace) if write and read else self._counting_on(server, pace)
        with closing(counting):
            counting.start()
            yield counted
            counted._counts = counting.finish()  # noqa: SLF001 - no part of the users' API

    def _counting_on(self, server: str, pace: Pace) -> AnyCounting:
        from sim.testing.counting import Counting

        return Counting(self._ledger(server), pace)

    def _ledger(self, server: str) -> ServerLedger:
        from sim.testing.ledgers import ledger_on

        return ledger_on(self._stack, self._pod(server))

    def _connect(self, source: str, target: str, port: int | str | None, timeout_s: float) -> str:
        from sim.testing.pods import try_connection

        return try_connection(self._stack, self._pod(source), self._pod(target), port, timeout_s)

    def _run(self, pod: str, words: Sequence[str], timeout_s: float, container: str) -> CommandResult:
        from sim.testing.pods import run_command

        server = self._pod(pod)
        return run_command(self._stack.engine_for(server.name, container), server, words, timeout_s)

    def _logs_of_test(self, name: str, since_start: bool, until: str, timeout_s: float, container: str) -> str:  # noqa: ARG002
        """Only an agent knows when a test has begun."""
        return self._logs(name, None, until, timeout_s, container)

    def _logs(self, name: str, since_s: float | None, until: str, timeout_s: float, container: str) -> str:
        from sim.stacks.log_streams import LogSource
        from sim.testing.server_logs import merged_log
        from sim.topology.plan.resolver import pods_called

        try:
            pods = pods_called([name], self._stack.plan_with_jobs)
        except BadInput as error:
            raise self._absent(name) or error from None
        sources = [LogSource(self._stack.engine_for(pod.name, container), pod.name) for pod in pods]
        return merged_log(self._stack, sources, since_s, until, timeout_s)

    def _pod(self, name: str) -> ServerSpec:
        from sim.topology.plan.resolver import server_called

        try:
            return server_called(name, self._stack.plan)
        except BadInput as error:
            raise self._absent(name) or error from None

    def _absent(self, name: str) -> BadInput | None:
        """The error for what the topology has, and this stack does not run."""
        from sim.topology.plan.resolver import pods_called

        try:
            meant = {pod.app for pod in pods_called([name], self._whole_plan)}
        except BadInput:
            return None
        if meant & {server.app for server in self._stack.plan.servers}:
            return None
        return BadInput(
            f"{name} does not run on stack {self.name}.",
            next_step=f"name it in the test's mark: sim({name!r}, services=True)",
        )

    def _caveats(self, _how: str) -> list[str]:
        """Says in a line each how this stack differs from what was asked for, with that reset between tests."""
        return []

    def _last_reset(self) -> tuple[bool, list[str]]:
        """Returns whether it has left applications running on older data, and what else a user should know."""
        return False, []

    def _reset_to(self, baseline: str, how: str = QUICK) -> None:
        from sim.testing.resetting import await_services, reset_contents

        if how == RESTART:
            raise BadInput(NO_RESTART)
        self.faults.heal_all()
        if how != NO_RESET:
            reset_contents(self._stack, baseline)
            await_services(cast("DocumentedStack", self._stack))

    def _adopt(self, baseline: str) -> None:
        from sim.testing.resetting import adopt_contents

        adopt_contents(cast("DocumentedStack", self._stack), baseline)

    @functools.cached_property
    def _whole_plan(self) -> Plan:
        """With the services that this stack leaves to the user."""
        from sim.documented.backends.preparing import StackOptions, planner
        from sim.topology.load import TopologyFile

        wanted = StackOptions(environment=self._stack.plan.environment, one_broker_node=self._has_one_node)
        return planner(TopologyFile(self._stack.saved.topology, self._topology), wanted, {})(self._stack.plan.subnet)

    @property
    def _has_one_node(self) -> bool:
        return len(self._stack.plan.of_kind("rabbitmq")) == 1

    def _operator(self, kind: ServerKind) -> Mapping[str, str]:
        from sim.documented.servers.planning.connections import server_variables

        found = self._stack.plan.of_kind(kind)
        if not found:
            raise BadInput(f"This stack has no {kind}.", next_step=f"add {kind!r} to what it is started for")
        return server_variables(found[0], self._published, self._stack.secrets)

    def _published(self, server: str, port: int) -> int:
        return self._stack.engine.endpoints(server)[port].port
