"""Which services of the in-memory shop can answer: their pods run, and reach the servers that they depend on."""

from __future__ import annotations

from collections.abc import Mapping

from sim.services.contract.problem import unavailable
from sim.services.contract.route import Route
from sim.services.products.api import PUT_IMAGE
from sim.topology.model import Topology
from sim.topology.names import cache_names
from sim.topology.plan.model import Plan, ServerSpec
from tests.memory.servers.mysql.fake import FakeMySqlState
from tests.memory.servers.processes import FakeProcesses
from tests.memory.servers.rabbitmq.fake.queues import FakeBroker
from tests.memory.servers.service.fake.logins import PodLogins
from tests.memory.servers.service.fake.model import PlatformData


class Availability:
    """``pods``: Deployment → its servers; ``deployments``: service key → its Deployment's name."""

    def __init__(
        self,
        topology: Topology,
        plan: Plan,
        *,
        deployments: Mapping[str, str],
        processes: FakeProcesses,
        broker: FakeBroker,
        databases: Mapping[str, FakeMySqlState],
        logins: PodLogins,
        data: PlatformData,
    ) -> None:
        self.pods: dict[str, list[str]] = {}
        for server in plan.servers:
            if server.kind in {"gateway", "service"}:
                self.came(server)
        self.deployments = deployments
        self._topology = topology
        self._processes = processes
        self._broker = broker
        self._databases = databases
        self._logins = logins
        self._data = data

    def runs(self, service: str) -> bool:
        return bool(self.living(service))

    def broker_has_majority(self) -> bool:
        return 2 * len(self._broker.alive()) > len(self._broker.nodes)

    def is_ready(self, pod: str) -> bool:
        """Ready when its database and a majority of the broker's nodes are available."""
        if not self.broker_has_majority():
            return False
        own = [key for key, deployment in self.deployments.items() if pod in self.pods.get(deployment, ())]
        return all(self.has_database(key) and self._logins.rabbitmq(pod) for key in own)

    def dependencies(self, pod: str) -> Mapping[str, bool]:
        """Whether the pod can log in to each server that it uses, by the names in its health report."""
        spec = self._processes[pod].spec
        found = {"broker": self._logins.rabbitmq(pod)}
        if owned := spec.kind == "service" and self._topology.services[spec.facts["service"]].database:
            state = self._databases.get(self._topology.databases[owned].deployment)
            found["database"] = state is None or self._logins.database(pod, state)
        if "REDIS_HOST" in spec.environment:
            found["cache"] = self._logins.redis(pod)
        if "AWS_BUCKET" in spec.environment:
            found["bucket"] = self._logins.object_store(pod)
        return found

    def living(self, service: str) -> list[str]:
        """The running pods; none for a service that the platform does not have."""
        pods = self.pods.get(self.deployments.get(service, ""), ())
        return [pod for pod in pods if self._processes.answers(pod)]

    def starts(self, service: str) -> int:
        return sum(self._processes[pod].starts for pod in self.pods.get(self.deployments[service], ()))

    def require(self, service: str) -> None:
        if not self.runs(service):
            raise unavailable(self.deployments.get(service, service))
        if not self.has_database(service):
            raise unavailable("The database")

    def reach(self, route: Route) -> None:
        """Raises Problem when a dependency of the call is not available."""
        if not self.broker_has_majority():
            raise unavailable("The broker")
        if not route.light:
            self.require(route.service)
        elif not self.runs(route.service):
            raise unavailable(self.deployments[route.service])
        pods = self.living(route.service)
        if not all(map(self._logins.rabbitmq, pods)):
            raise unavailable(self.deployments[route.service])
        if route.name == PUT_IMAGE.name and not all(map(self._logins.object_store, pods)):
            raise unavailable("The object store")
        cached = self._topology.services[route.service].cache_use and not route.light
        caches = cache_names(self._topology)
        if cached and self._data.switches.requires_redis and not all(map(self._processes.answers, caches)):
            raise unavailable("The cache")

    def came(self, spec: ServerSpec) -> None:
        self.pods.setdefault(spec.app, []).append(spec.name)

    def went(self, server: str) -> None:
        for pods in self.pods.values():
            if server in pods:
                pods.remove(server)

    def has_database(self, service: str) -> bool:
        owned = self._topology.services[service].database
        if owned is None:
            return True
        name = self._topology.databases[owned].deployment
        state = self._databases.get(name)
        return self._processes.answers(name) and all(
            state is None or self._logins.database(pod, state) for pod in self.living(service)
        )
