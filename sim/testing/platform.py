"""``sim.platform``: documented servers in a ``with`` block, and how a program connects to them.

A test's process imports this module, so what only its agent needs is imported where it is used.
"""
# ruff: noqa: PLC0415

from __future__ import annotations

import functools
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

from sim.errors import BadInput
from sim.services.contract.queues import events_queue, requests_queue
from sim.testing import NO_RESET, QUICK, RESTART, accounts
from sim.testing.faults import Faults, LinkedFaults
from sim.testing.link import AgentLink, outside_of_tests

if TYPE_CHECKING:
    from sim.documented.containers.stack import DocumentedStack
    from sim.stacks.live_stack import LiveStack
    from sim.support.wording import Say
    from sim.topology.plan.model import Plan, ServerKind

NO_RESTART = "A reset with a restart is for your own manifests: sim_manifests, --sim-stack or manifests=."


@dataclass(frozen=True, slots=True)
class Service:
    """One service's configuration: its environment, its accounts, and the names of its queues."""

    name: str
    environment: Mapping[str, str]
    """Every variable of the service's contract, with published ports; a program started with them is connected."""
    queues: tuple[str, ...] = ()
    """The ``queues`` that the topology gives it, beside those of the contract."""
    url: str = ""
    """For an application of your manifests, that of its main port."""
    servers: Mapping[str, Sequence[Mapping[str, str]]] | None = None
    """For a workload of your manifests, the variables of the servers that it uses or is, by their kind."""

    def __repr__(self) -> str:
        return f"Service({self.name!r})"

    @property
    def mysql(self) -> accounts.MySql:
        return accounts.mysql(self._account("mysql", "DB_HOST", "database"))

    @property
    def postgresql(self) -> accounts.PostgreSql:
        return accounts.postgresql(self._account("postgresql", "PGHOST", "PostgreSQL"))

    @property
    def mongodb(self) -> accounts.MongoDb:
        return accounts.mongodb(self._account("mongodb", "MONGODB_URI", "MongoDB"))

    @property
    def rabbitmq(self) -> accounts.RabbitMq:
        return accounts.rabbitmq(self._account("rabbitmq", "RABBITMQ_HOSTS", "broker"))

    @property
    def redis(self) -> accounts.Redis:
        return accounts.redis(self._account("redis", "REDIS_HOST", "cache"))

    @property
    def bucket(self) -> accounts.Bucket:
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


class Platform:
    """A running stack. Everything here is stable API; ``sim.platform`` makes one."""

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
        return tuple(server.name for server in self._stack.plan.servers)

    def service(self, name: str) -> Service:
        """By its key (``orders``) or its deployment's name. Raises BadInput when this stack lacks what it uses."""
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
        return Service(
            spec.app, found, next(one.queues for one in programs(self._topology).values() if one.name == spec.app)
        )

    def environment(self, service: str) -> Mapping[str, str]:
        """The variables that connect a program in the service's place."""
        return self.service(service).environment

    def mysql(self, service: str) -> accounts.MySql:
        return self.service(service).mysql

    def postgresql(self, service: str) -> accounts.PostgreSql:
        return self.service(service).postgresql

    def mongodb(self, service: str) -> accounts.MongoDb:
        return self.service(service).mongodb

    def url(self, application: str) -> str:
        """That of an application of your manifests."""
        if not (url := self.service(application).url):
            raise BadInput(f"{application} has no URL.", next_step="name a workload of your manifests that has a port")
        return url

    def rabbitmq(self, service: str = "") -> accounts.RabbitMq:
        """The service's own account; without a name the operator's, who may use every queue and exchange."""
        return self.service(service).rabbitmq if service else accounts.rabbitmq(self._operator("rabbitmq"))

    def redis(self, service: str = "") -> accounts.Redis:
        """The service's own account; without a name the operator's, who may touch every key."""
        return self.service(service).redis if service else accounts.redis(self._operator("redis"))

    def bucket(self, service: str) -> accounts.Bucket:
        return self.service(service).bucket

    def reset(self, *, restart: bool = False) -> None:
        """Heal all faults; put data, messages and definitions back to what they were after the start, or the migration.

        ``restart``, for your own manifests, returns to their checkpoint and restarts all pods. Raises RigError when
        something is left.
        """
        self._reset_to("", RESTART if restart else QUICK)

    def _caveats(self, _how: str) -> list[str]:
        """Says in a line each how this stack differs from what was asked for, with that reset between tests."""
        return []

    def _last_reset(self) -> tuple[bool, list[str]]:
        """Returns whether it has left applications running on older data, and what else a user should know."""
        return False, []

    def _reset_to(self, baseline: str, how: str = QUICK) -> None:
        from sim.testing.resetting import reset_contents

        if how == RESTART:
            raise BadInput(NO_RESTART)
        self.faults.heal_all()
        if how != NO_RESET:
            reset_contents(self._stack, baseline)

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


class LinkedPlatform(Platform):
    """What a test gets: its agent has the stack, and does the work."""

    def __init__(self, link: AgentLink, name: str, servers: tuple[str, ...], baseline: str = "") -> None:
        self._baseline = baseline
        self._link = link
        self._name = name
        self._servers = servers
        self._answers: dict[tuple[str, str], Any] = {}
        self.faults = LinkedFaults(link, name)

    @property
    def name(self) -> str:
        """For the command line: ``sim status --stack NAME``."""
        return self._name

    @property
    def servers(self) -> tuple[str, ...]:
        return self._servers

    def service(self, name: str) -> Service:
        """By its key (``orders``) or its deployment's name. Raises BadInput when this stack lacks what it uses."""
        return Service(*self._look_up("service", name))

    def reset(self, *, restart: bool = False) -> None:
        """Heal all faults; put data, messages and definitions back. Raises RigError when something is left."""
        self._link.call("reset", self._name, self._baseline, RESTART if restart else QUICK)

    def _operator(self, kind: ServerKind) -> Mapping[str, str]:
        variables: Mapping[str, str] = self._look_up("operator", kind)
        return variables

    def _look_up(self, operation: str, name: str) -> Any:
        """The last answer serves where no agent runs: in a forked child, and after the ``with`` block."""
        if self._link.running or (operation, name) not in self._answers:
            self._answers[operation, name] = self._link.call(operation, self._name, name)
        return self._answers[operation, name]


@contextmanager
def platform(
    only: Sequence[str] = (),
    *,
    topology: Path | str | None = None,
    services: bool = False,
    broker_cluster: bool = False,
    say: Say | None = None,
    migrate: Callable[[Platform], object] | None = None,
    manifests: Path | str | Sequence[Path | str] = (),
    images: Mapping[str, str] | None = None,
) -> Iterator[Platform]:
    """Start documented servers, and remove them at the end of the ``with`` block, whichever way it is left.

    ``only`` names services: what these use is started, and your own program takes their place; ``services`` starts
    their stand-ins, too. It may also name servers. Without names the whole platform is started. ``topology`` is a file
    of your own. ``broker_cluster`` starts every documented RabbitMQ node instead of one. ``say`` receives progress
    messages. ``migrate`` is called with the platform before the block, and ``reset`` restores what it leaves.
    ``manifests`` names a deployment of ``sim.toml``, or paths. Those start instead, as with ``sim up``; ``images`` is
    then its ``--image``. Without any argument, the project's default deployment starts, if it has one.

    Raises BadInput for a name that the document does not have, before anything is started.
    """
    if isinstance(only, str):
        raise BadInput(f"only={only!r} is one name.", next_step=f"only=[{only!r}]")
    if migrate is not None and not callable(migrate):
        raise BadInput(f"migrate={migrate!r} is not a function.", next_step="a function that takes the platform")
    paths = [str(manifests)] if isinstance(manifests, str | os.PathLike) else list(map(str, manifests))
    is_documented = only or topology or services or broker_cluster
    link = outside_of_tests(os.environ)
    try:
        if not (paths or is_documented):
            paths = link.call("default_deployment", str(Path.cwd()))
        if is_documented if paths else images:
            raise BadInput("manifests and images do not go with the documented platform's arguments.")
        path = None if topology is None else str(topology)
        if paths:
            stack = link.call("start_manifests", paths, dict(images or {}), say=say)
        else:
            stack = link.call("start", tuple(only), path, bool(services), bool(broker_cluster), say=say)
        started = LinkedPlatform(link, *stack)
        if migrate is not None:
            try:
                migrate(started)
            except Exception as error:
                error.add_note("The migration of sim.platform failed, and its servers are removed.")
                raise
            link.call("adopt_contents", started.name, "")
        yield started
    finally:
        link.close()
