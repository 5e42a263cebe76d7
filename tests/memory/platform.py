"""Combines all modelled servers of one plan behind the protocols of the real clients."""

from __future__ import annotations

import functools
import random
import string
from collections.abc import Mapping
from typing import Any

from sim.clock import Clock
from sim.documented.load.people import People
from sim.documented.servers.certificate_monitor.exporter import WINDOW_END
from sim.documented.servers.kinds import KINDS
from sim.documented.topology.plan.access import bucket_users
from sim.errors import RigError, Unreachable
from sim.servers.discovered.usage import IdSearch, SearchResult
from sim.servers.endpoint import Endpoint
from sim.servers.protocol import CacheServer, ObjectStore, Servers, SqlServer
from sim.servers.protocols.access_protocol import BrokerAccess, CacheAccess, SqlAccess, StoreAccess
from sim.servers.protocols.dump_protocol import DumpClient
from sim.servers.protocols.http_protocol import SILENCE, HttpGateway, HttpReply, ServiceEndpoint
from sim.servers.protocols.ingress_protocol import IngressServer
from sim.servers.protocols.messaging_protocol import BrokerCluster
from sim.servers.protocols.monitoring_protocol import AlertServer, AlertSink, ExporterServer, MetricsServer
from sim.stacks.reset_report import Reset
from sim.support.redaction import GATE
from sim.topology.model import Topology
from sim.topology.plan.model import Plan, ServerKind
from tests.memory.calls import FakeCallers
from tests.memory.control import FakeControl, zone
from tests.memory.report_data import FakeReportData
from tests.memory.resetting import FakeResets
from tests.memory.servers.alertmanager import fake as fake_alerting
from tests.memory.servers.exporters.fake import FakeExporterServer, FakeHost
from tests.memory.servers.model import model_of
from tests.memory.servers.mysql import fake as fake_mysql
from tests.memory.servers.mysql.fake_access import FakeSqlAccess
from tests.memory.servers.mysql.fake_dumping import FakeDumpClient
from tests.memory.servers.object_store import fake as fake_object_store
from tests.memory.servers.object_store.fake_access import FakeStoreAccess
from tests.memory.servers.processes import FakeProcesses
from tests.memory.servers.prometheus import fake as fake_prometheus
from tests.memory.servers.prometheus.fake_rules import FakeRules
from tests.memory.servers.rabbitmq.fake.access import FakeBrokerAccess
from tests.memory.servers.rabbitmq.fake.cluster import FakeBrokerCluster
from tests.memory.servers.rabbitmq.fake.queues import FakeBroker
from tests.memory.servers.redis import fake as fake_redis
from tests.memory.servers.redis.fake_access import FakeCacheAccess
from tests.memory.servers.scrape import Scrape
from tests.memory.servers.service.fake.clients import FakeGatewayClient, FakeServiceClient
from tests.memory.servers.service.fake.logins import PodLogins
from tests.memory.servers.service.fake.shop import FakeShop
from tests.memory.servers.service.fake.storage import Storage
from tests.memory.servers.traefik.fake import NOT_AFTER, FakeIngress, FakeRequest
from tests.memory.servers.traefik.fake_acme import acme_sites
from tests.memory.shop_engine import InMemoryShop

_DEFAULT_ELECTION_S = 0.4
_DEFAULT_BOOT_S = 1.0


class FakePlatform(FakeReportData):
    """A correct platform, until a test changes the state below.

    Scenarios get ``servers`` and ``control``; ``processes`` is the engine's view. ``databases``, ``broker``,
    ``objects``, ``caches``, ``metrics``, ``alertmanagers``, ``host``, ``ingresses``, ``shop`` (the gateway and
    the services) and ``zone`` (fully qualified name → addresses) are the state behind them; ``resets`` knows the
    initial state.
    """

    def __init__(
        self,
        topology: Topology,
        plan: Plan,
        clock: Clock,
        seed: int,
        *,
        election_s: float = _DEFAULT_ELECTION_S,
        boot_s: float = _DEFAULT_BOOT_S,
    ) -> None:
        rng = random.Random(seed)  # noqa: S311 - repeatable on purpose; a modelled secret opens nothing
        self.topology = topology
        self.plan = plan
        self.secrets = {name: f"fake-{rng.getrandbits(128):032x}" for name in plan.secret_names}
        GATE.learn(self.secrets.values())
        self.processes = FakeProcesses(plan, clock, boot_s)
        self.databases = {s.name: fake_mysql.boot(s, self.substitute) for s in plan.of_kind("mysql")}
        self.broker = FakeBroker(plan.of_kind("rabbitmq"), self.processes, self.substitute, rng, election_s)
        self.objects = {
            s.name: fake_object_store.set_up(s, topology.object_store) for s in plan.of_kind("object-store")
        }
        for state in self.objects.values():
            state.secret_keys = {user.name: self.secrets[user.secret_key_secret] for user in bucket_users(topology)}
            state.owners = {user.name: user.bucket for user in bucket_users(topology)}
        self.caches = {s.name: fake_redis.boot(s, self.substitute) for s in plan.of_kind("redis")}
        self.metrics = {s.name: fake_prometheus.boot(s) for s in plan.of_kind("prometheus")}
        self.alertmanagers = {s.name: fake_alerting.boot(s) for s in plan.of_kind("alertmanager")}
        self.outbox = fake_alerting.FakeOutbox()
        self.rules = FakeRules(plan, self.processes, self.broker, self.alertmanagers, self.outbox)
        self.host = FakeHost()
        self.shop = FakeShop(
            topology,
            plan,
            processes=self.processes,
            broker=self.broker,
            databases=self.databases,
            storage=self._storage(plan, rng),
            secrets=self.secrets,
            logins=PodLogins(self.processes, self.broker, self.caches, self.objects, self.substitute),
            rng=rng,
        )
        self.processes.died.append(self._forget)
        self.processes.lost_power.append(self._forget_unsynced)
        self.zone = zone(plan)
        self.servers: Servers = FakeServers(self)
        self.control = FakeControl(plan, self.processes, self.zone, self.servers)
        pods = {s.aliases[-1]: s.name for s in plan.of_kind("gateway")}
        self.ingresses = {
            s.name: FakeIngress(s, topology.ingress, self.processes, self._ask_gateway, pods)
            for s in plan.of_kind("traefik")
            if topology.ingress
        }
        for server in plan.servers:
            if set_up := model_of(KINDS[server.kind]).set_up:
                set_up(self.servers.client(server.name), topology, self.secrets, clock)
        self._filters = [server.name for server in plan.servers if model_of(KINDS[server.kind]).filters_packets]
        for ingress in self.ingresses.values():
            ingress.sites |= acme_sites(plan, ingress, self.processes, self.servers.client)
            self.rules.holds[NOT_AFTER] = ingress.has_expired
            self.rules.holds[WINDOW_END] = ingress.presents_revoked
        self.control.call = FakeCallers(self.processes.clock, self._answer).call
        self.resets = FakeResets(self)

    def reset(self) -> Reset:
        """Restore the state in which this platform was created."""
        return self.resets.run()

    def _forget_unsynced(self, server: str) -> None:
        if server in self.databases:
            self.databases[server].lose_power(self.processes.clock.now_s())

    def _forget(self, server: str) -> None:
        """Drop the data that a crash of the server destroys."""
        for states in (self.databases, self.objects, self.caches):
            if server in states:
                states[server].die(self.processes.clock.now_s())

    def _storage(self, plan: Plan, rng: random.Random) -> Storage:
        """The storage to which pre-signed URLs refer."""
        key = f"{rng.getrandbits(128):032x}"
        for spec in plan.of_kind("object-store"):
            store = fake_object_store.FakeObjectStore(spec, self.objects[spec.name], self.processes)
            return Storage(store, f"{spec.name}.{spec.namespace}:{spec.ports[0].number}", key)
        return Storage(None, "", key)

    def _ask_gateway(self, pod: str, method: str, path: str, headers: Mapping[str, str], body: bytes) -> HttpReply:
        if path.partition("?")[0] == self.topology.gateway.health_path:
            return self.servers.service(pod).health()
        return self.servers.gateway(pod).request(method, path, headers=headers, body=body)

    def _answer(self, request: FakeRequest) -> HttpReply:
        """The answer to a client on the pod network, which reaches the ingress from its own address."""
        if any(self.servers.client(name).refuses(request.address) for name in self._filters):
            return HttpReply(SILENCE, 0.0, message="ConnectionRefusedError: [Errno 111] Connection refused")
        return next(iter(self.ingresses.values())).answer(request)

    def substitute(self, text: str) -> str:
        """Replace ``${NAME}`` with secrets."""
        return string.Template(text).safe_substitute(self.secrets)

    def scrape(self, scraper: str, address: str, path: str, parameter: str) -> str | None:
        """The page that ``scraper`` gets from ``host:port``, None when nothing answers there."""
        found = self.control.lookup(scraper, address.partition(":")[0])
        for server in self.plan.pods:
            if server.address in found and self.processes.answers(server.name):
                return self.page(server.name, path, parameter)
        return None

    def page(self, server: str, path: str, parameter: str) -> str | None:
        """One server's current metrics page, None when it has none."""
        metrics = model_of(KINDS[self.plan.server(server).kind]).metrics
        models = (self.plan, self.processes, self.servers, self.host, self.databases, self.ingresses)
        return metrics(Scrape(server, path, parameter, *models)) if metrics else None


class FakeServers:
    """Typed clients of one modelled platform."""

    modelled = True

    def __init__(self, platform: FakePlatform) -> None:
        self._platform = platform
        self._clients: dict[str, Any] = {}

    def client(self, name: str) -> Any:
        """Cached, because the client holds the model's state."""
        server = self._platform.plan.server(name)
        create = model_of(KINDS[server.kind]).client
        if create is None:
            raise KeyError(f"a {server.kind} has a method of its own")
        if name not in self._clients:
            self._clients[name] = create(server, self._platform.processes)
        return self._clients[name]

    def endpoint(self, name: str, port: str) -> Endpoint:
        raise RigError(f"The model of {name} has no port {port}.")

    def search(self, name: str, search: IdSearch) -> SearchResult:
        raise RigError(f"The model of {name} cannot be searched for {search.prefix}.")

    def _sole(self, kind: ServerKind) -> str:
        named = self._platform.plan.of_kind(kind)
        if not named:
            raise RigError(f"This stack has no {kind}.", next_step="start it with all servers, or without --only")
        return named[0].name

    def sql(self, name: str) -> SqlServer:
        spec = self._platform.plan.server(name)
        return fake_mysql.FakeSqlServer(spec, self._platform.databases[name], self._platform.processes)

    def dump_client(self, name: str) -> DumpClient:
        processes = self._platform.processes
        return FakeDumpClient(name, self._platform.databases[name], processes, lambda: processes.require(name))

    def broker(self) -> BrokerCluster:
        self._sole("rabbitmq")
        return FakeBrokerCluster(self._platform.broker)

    def object_store(self) -> ObjectStore:
        name = self._sole("object-store")
        spec = self._platform.plan.server(name)
        return fake_object_store.FakeObjectStore(spec, self._platform.objects[name], self._platform.processes)

    def cache(self) -> CacheServer:
        name = self._sole("redis")
        spec = self._platform.plan.server(name)
        return fake_redis.FakeCacheServer(spec, self._platform.caches[name], self._platform.processes)

    def sql_access(self, name: str) -> SqlAccess:
        platform = self._platform
        platform.plan.server(name)
        return FakeSqlAccess(name, platform.databases[name], platform.processes)

    def broker_access(self) -> BrokerAccess:
        self._sole("rabbitmq")
        return FakeBrokerAccess(self._platform.broker)

    def store_access(self) -> StoreAccess:
        platform, name = self._platform, self._sole("object-store")
        store = fake_object_store.FakeObjectStore(
            platform.plan.server(name), platform.objects[name], platform.processes
        )
        return FakeStoreAccess(store, platform.objects[name], platform.processes)

    def cache_access(self) -> CacheAccess:
        name = self._sole("redis")
        return FakeCacheAccess(name, self._platform.caches[name], self._platform.processes)

    def prometheus(self, name: str) -> MetricsServer:
        platform = self._platform
        spec = platform.plan.server(name)
        scrape = functools.partial(platform.scrape, name)
        return fake_prometheus.FakeMetricsServer(
            spec, platform.metrics[name], platform.processes, scrape, platform.rules.state
        )

    def alertmanager(self, name: str) -> AlertServer:
        platform = self._platform
        spec = platform.plan.server(name)
        return fake_alerting.FakeAlertServer(spec, platform.alertmanagers[name], platform.processes, platform.outbox)

    def alert_sink(self) -> AlertSink:
        return fake_alerting.FakeAlertSink(self._sole("alert-sink"), self._platform.processes, self._platform.outbox)

    def exporter(self, name: str) -> ExporterServer:
        platform = self._platform
        platform.plan.server(name)

        def answer(path: str, parameters: Mapping[str, str]) -> str:
            page = platform.page(name, path, parameters.get("target", ""))
            if page is None:
                raise Unreachable(f"{name} has no metrics.", evidence="404 Not Found")
            return page

        return FakeExporterServer(name, platform.processes, answer)

    def shop_engine(self, people: People, mix: Mapping[str, float], clock: Clock, rng: random.Random) -> InMemoryShop:
        return InMemoryShop(self.gateway(), people, mix, clock, rng)

    def gateway(self, name: str = "") -> HttpGateway:
        chosen = name or self._sole("gateway")
        if self._platform.plan.server(chosen).kind != "gateway":
            raise KeyError(f"{chosen} is not the gateway")
        return FakeGatewayClient(chosen, self._platform.shop)

    def ingress(self) -> IngressServer:
        return self._platform.ingresses[self._sole("traefik")]

    def service(self, name: str) -> ServiceEndpoint:
        spec = self._platform.plan.server(name)
        return FakeServiceClient(name, spec.kind, self._platform.shop, self._platform.processes)

    def storage_hosts(self) -> Mapping[str, str]:
        """No request leaves the process, so there are no addresses."""
        return {}

    def secret(self, name: str) -> str:
        return self._platform.secrets[name]
