"""The whole shop: the gateway and the services as their callers see them, with their dependencies."""

from __future__ import annotations

import json as text
import random
from collections.abc import Mapping, Sequence
from functools import partial

from sim.errors import Unreachable
from sim.servers.protocols.http_protocol import SILENCE, HttpReply
from sim.services.catalogue import SERVICE_MODULES
from sim.services.contract.message import JSON
from sim.services.contract.problem import Problem, unavailable
from sim.services.contract.route import PUBLIC, Route
from sim.services.gateway.published import own_routes
from sim.topology.model import Topology
from sim.topology.plan.model import Plan
from tests.memory.servers.mysql.fake import FakeMySqlState
from tests.memory.servers.processes import FakeProcesses
from tests.memory.servers.rabbitmq.fake.queues import FakeBroker
from tests.memory.servers.service.fake import (
    baskets,
    catalogue,
    checkout,
    content,
    newsletters,
    plain,
    shipping,
    tickets,
)
from tests.memory.servers.service.fake.accounts import AccountModel
from tests.memory.servers.service.fake.availability import Availability
from tests.memory.servers.service.fake.circuit import Circuits
from tests.memory.servers.service.fake.consumers import Consumers
from tests.memory.servers.service.fake.coordination import Coordinator
from tests.memory.servers.service.fake.event_delivery import EventDelivery
from tests.memory.servers.service.fake.gateway import NETWORK_S, GatewayModel, Request
from tests.memory.servers.service.fake.logins import PodLogins
from tests.memory.servers.service.fake.model import Call, Handler, InjectedBugs, PlatformData, ServiceData
from tests.memory.servers.service.fake.storage import Storage
from tests.memory.servers.service.fake.workload import Workload

_PING = "ping"
_FAILURE = 500


class FakeShop:
    """Not available when the plan has no gateway.

    ``switches`` make it misbehave; ``data`` is its committed data; ``workload`` tracks the cost and duration of its
    requests. ``availability`` tells which services can answer. ``deployments``: service key → its Deployment's name.
    """

    def __init__(
        self,
        topology: Topology,
        plan: Plan,
        *,
        processes: FakeProcesses,
        broker: FakeBroker,
        databases: Mapping[str, FakeMySqlState],
        storage: Storage,
        secrets: Mapping[str, str],
        logins: PodLogins,
        rng: random.Random,
    ) -> None:
        self.deployments = {key: service.name for key, service in topology.services.items()}
        self.storage = storage
        self.workload = Workload(processes)
        self._topology = topology
        self._processes = processes
        self._broker = broker
        self._turn = self._served = 0
        self._circuits = Circuits()
        books = {key: ServiceData() for key in {**SERVICE_MODULES, **self.deployments}}
        self.data = PlatformData(processes.clock.now_s, rng, books)
        self.availability = Availability(
            topology,
            plan,
            deployments=self.deployments,
            processes=processes,
            broker=broker,
            databases=databases,
            logins=logins,
            data=self.data,
        )
        self.data.ask = self._ask
        self.data.has_service = self.deployments.__contains__
        gateways = plan.of_kind("gateway")
        key = secrets[gateways[0].facts["jwt_secret"]] if gateways else ""
        self.doorman = AccountModel(key, topology.tokens)
        event_handlers = [m.event_handlers() for m in (catalogue, baskets, checkout, shipping, tickets, newsletters)]
        self.post = EventDelivery(
            self.data,
            {place: handler for table in event_handlers for place, handler in table.items()},
            self.availability.runs,
            self.availability.has_database,
            self.availability.broker_has_majority,
            self._note,
        )
        self._front = GatewayModel(
            topology.gateway, self._routes(), self._handlers(), self.data, self.doorman, self.availability.reach
        )
        if gateways:
            self._open(plan, databases, secrets)

    @property
    def switches(self) -> InjectedBugs:
        return self.data.switches

    def request(self, gateway: str, request: Request) -> HttpReply:
        """One request through one gateway pod; a failure is written to its access log."""
        reply = self._answered(gateway, request)
        if reply.status >= _FAILURE:
            asked = {"method": request.method, "path": request.target.partition("?")[0]}
            asked["client"] = request.headers.get("x-forwarded-for", "")
            took_ms = round(reply.latency_s * 1000, 2)
            self._write_log(gateway, request.trace_id, "request", **asked, status=reply.status, duration_ms=took_ms)
        return reply

    def _answered(self, gateway: str, request: Request) -> HttpReply:
        clock, lock = self._processes.clock, self._processes.lock
        began_s = clock.now_s()
        try:
            self._processes.require(gateway)
        except Unreachable as error:
            return HttpReply(SILENCE, clock.now_s() - began_s, message=str(error))
        clock.sleep_s(NETWORK_S)
        with lock:
            self.post.deliver_due()
            call = self._front.admit(request)
            client = request.headers.get("x-forwarded-for", "")
            if isinstance(call, HttpReply):
                self._write_log(gateway, request.trace_id, "request", client=client)
                return _timed(call, clock.now_s() - began_s)
            self._write_log(gateway, request.trace_id, call.route.name, client=client, parent_span_id=request.parent_id)
        service = call.route.service
        if not self.availability.runs(service):
            reply = self._unanswered(service)
            self.workload.passed_on[service, reply.status] += 1
            return _timed(reply, clock.now_s() - began_s)
        with lock:
            pod = self._choose(service)
            process = self._processes[pod] if pod else None
            starts = process.starts if process else 0
            reply = self._front.work(call, self._message_id(call, request))
            if pod and reply.answered:
                failure = {"status": reply.status} if reply.status >= _FAILURE else {}
                self._write_log(pod, request.trace_id, call.route.name, **failure)
                self.workload.replied[pod, reply.status] += 1
        clock.sleep_s(self.workload.handling_s(service) + NETWORK_S + self._held_back_s())
        with lock:
            self.post.deliver_due()
            if process and not process.completes(starts):
                reply = self._front.refused(Problem(504, "The service did not answer in time."))
            else:
                self._circuits.succeeded(service)
                if self._processes.has(pod):
                    self.workload.work(gateway, service, pod, clock.now_s() - began_s)
            self.workload.passed_on[service, reply.status] += 1
        return _timed(reply, clock.now_s() - began_s)

    def _held_back_s(self) -> float:
        """Latency added to the broker's nodes delays the answer; the fastest node counts."""
        return min((self._processes.filters.delay_s(node) for node in self._broker.nodes), default=0.0)

    def _unanswered(self, service: str) -> HttpReply:
        """No pod consumes the service's queue.

        The first callers wait for the time-out, later ones are refused at once.
        """
        clock = self._processes.clock
        if self._circuits.is_open(service, clock.now_s()) and not self.switches.no_circuit_breaker:
            return self._front.refused(unavailable(self.deployments[service]))
        clock.sleep_s(self._topology.gateway.request_timeout_s)
        with self._processes.lock:
            self._circuits.failed(service, clock.now_s())
        return self._front.refused(Problem(504, f"{self.deployments[service]} did not answer in time."))

    def outbox(self, service: str) -> int:
        """Events that are committed but not yet published, as counted in its database."""
        with self._processes.lock:
            self.post.deliver_due()
            return len(self.data.books[service].outbox)

    def _open(self, plan: Plan, databases: Mapping[str, FakeMySqlState], secrets: Mapping[str, str]) -> None:
        """What the services do at their first start: declare queues, create tables and the first administrator."""
        for server in plan.of_kind("service"):
            if "admin_email" in server.facts and not self.doorman.users:
                password = secrets[server.facts["admin_password_secret"]]
                self.doorman.first_administrator(self.data, server.facts["admin_email"], password)
        for key, service in self._topology.services.items():
            if service.database:
                database = self._topology.databases[service.database]
                if database.deployment in databases:
                    state = databases[database.deployment]
                    state.tables[database.schema_name, "outbox"] = partial(self.outbox, key)
                    state.sessions = partial(self._sessions, key, database.user)
        if self._broker.nodes:
            Consumers(
                self.deployments,
                self.availability.living,
                self.switches,
                self._topology.broker,
                self._broker,
                self._processes,
            ).declare()
        self._processes.died.append(self._died)
        self._processes.came.append(self.availability.came)
        self._processes.went.append(self.availability.went)

    def _sessions(self, service: str, user: str) -> dict[str, int]:
        return {user: 4} if self.availability.runs(service) else {}

    def _routes(self) -> Mapping[str, Sequence[Route]]:
        """Each service's own routes, plus the light ping route that every service has."""
        tables: dict[str, Sequence[Route]] = {}
        for key in self.deployments:
            own = own_routes(key)
            ping = Route(f"{key}.{_PING}", "GET", f"/{_PING}", "Whether it answers", PUBLIC, light=True)
            tables[key] = (*own, ping)
        return tables

    def _handlers(self) -> Mapping[str, Handler]:
        desk = tickets.TicketModel(
            lambda method, key: self.storage.sign("sav", method, key),
            lambda key: self.storage.size_bytes("sav", key),
        )
        return {
            **{f"{key}.{_PING}": self._ping for key in self.deployments},
            **self.doorman.handlers(),
            **catalogue.handlers(),
            **baskets.handlers(),
            **checkout.handlers(),
            **shipping.handlers(),
            **content.handlers(),
            **newsletters.handlers(),
            **desk.handlers(),
            **catalogue.image_handlers(self.storage),
            **Coordinator(self._broker, self.deployments).handlers(),
            **plain.handlers(self._topology, self.availability.starts),
        }

    def _ping(self, call: Call) -> Mapping[str, str]:
        living = self.availability.living(call.route.service)
        self._turn += 1
        pod = living[0 if self.switches.one_replica_works else self._turn % len(living)]
        return {"service": self.deployments[call.route.service], "pod": pod}

    def _choose(self, service: str) -> str:
        """Round-robin over the running pods, as the broker distributes messages."""
        living = self.availability.living(service)
        if not living:
            return ""
        self._served += 1
        return living[0 if self.switches.one_replica_works else self._served % len(living)]

    def _ask(self, service: str, trace_id: str) -> None:
        self.availability.require(service)
        self._note(service, trace_id, "asked")

    def _message_id(self, call: Call, request: Request) -> str:
        key = request.headers.get("idempotency-key", "")
        caller = call.identity.user_id if call.identity else ""
        return f"{caller}/{call.route.name}/{request.target}/{key}" if key else self.data.new_id()

    def _died(self, server: str) -> None:
        for key, deployment in self.deployments.items():
            if server in self.availability.pods.get(deployment, ()) and not self.availability.living(key):
                self.post.on_service_death(key)

    def _note(self, service: str, trace_id: str, message: str) -> None:
        self._write_log(self._choose(service), trace_id, message)

    def _write_log(self, pod: str, trace_id: str, message: str, **more: object) -> None:
        traced = {} if self.switches.no_trace_ids else {"trace_id": trace_id}
        given = {name: value for name, value in more.items() if value}
        line = {"level": "info", "service": pod, "message": message, **traced, **given}
        self._processes.write(pod, text.dumps(line))


def _timed(reply: HttpReply, latency_s: float) -> HttpReply:
    return HttpReply(reply.status, latency_s, {"content-type": JSON, **reply.headers}, reply.body, reply.message)
