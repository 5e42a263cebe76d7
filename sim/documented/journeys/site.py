"""A journey's access to a stack of the documented platform: its gateway and services, and the servers behind them."""

from __future__ import annotations

import itertools
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, closing, nullcontext, suppress
from dataclasses import asdict, dataclass, field
from urllib.parse import urlsplit

from sim.clock import Clock
from sim.cluster.probing.in_pod.relay import connection_to, exchange
from sim.documented.journeys.hosts import Hosts
from sim.documented.load.people import client_address
from sim.errors import RigError, SimError
from sim.load.journeys.browser import Browser
from sim.load.journeys.confidential import secrets_of
from sim.load.journeys.session import JourneySession
from sim.load.journeys.site import Backlogs, Counts
from sim.load.journeys.templates import Encoded
from sim.scenario import ScenarioContext
from sim.servers.discovered.usage import Backlog, DataPlace, IdSearch
from sim.support.http_messages import HttpRequest, HttpResponse
from sim.support.redaction import GATE
from sim.support.settings.journeys import SECRET, Command, Journey, Request
from sim.support.settings.toml_lines import suggested
from sim.topology import programs
from sim.topology.plan.model import PLACEHOLDER, ServerSpec
from sim.topology.programs import GATEWAY_KEY

_STORE_KINDS = frozenset({"mysql", "redis", "object-store"})


def open_session(context: ScenarioContext, journey: Journey, also_at: Collection[str] = ()) -> JourneySession:
    """Returns a session that has not sent its setup yet. Raises RigError for a value that the stack does not have.

    Its writes are searched for in the servers of the service that acknowledges them, and of those in ``also_at``.
    """
    hosts = Hosts(context.topology)
    site = PlatformSite(context, hosts, {hosts.destination_of(journey.write.url).service, *also_at})
    secrets = secrets_of(journey)
    GATE.learn(secrets)
    return JourneySession(Browser(site, journey, secrets), from_secrets=_secret_values(context, hosts, journey))


def pods_of(context: ScenarioContext, key: str) -> list[ServerSpec]:
    """The pods of the gateway or a service. Raises RigError if the stack has none."""
    name = programs.programs(context.topology)[key].name
    pods = [server for server in context.plan.servers if server.app == name]
    if not pods:
        raise RigError(f"This stack has no {name}.", next_step=f"add {key} to --only")
    return pods


def stores_of(context: ScenarioContext, key: str) -> list[ServerSpec]:
    """The database, the cache and the object store, as far as that service uses them."""
    used = pods_of(context, key)[0].after
    return [server for server in context.plan.servers if server.name in used and server.kind in _STORE_KINDS]


def _secret_values(context: ScenarioContext, hosts: Hosts, journey: Journey) -> dict[str, str]:
    """``{secret.NAME/KEY}`` is the variable KEY of the service NAME."""
    values = {}
    for step in journey.steps:
        for placeholder in step.placeholders:
            if placeholder.startswith(SECRET):
                name, _, variable = placeholder.removeprefix(SECRET).partition("/")
                environment = pods_of(context, hosts.program_named(name))[0].environment
                if variable not in environment:
                    raise RigError(f"{name} has no variable {variable}.", next_step=suggested(variable, environment))
                values[placeholder] = PLACEHOLDER.sub(
                    lambda match: context.servers.secret(match[1]), environment[variable]
                )
    return values


@dataclass(slots=True)
class PlatformSite:
    """Implements :class:`sim.load.journeys.site.JourneySite`. It searches the servers of these ``services``.

    Many threads may send through it.
    """

    context: ScenarioContext
    hosts: Hosts
    services: Collection[str]
    search_failures: dict[str, str] = field(default_factory=dict)
    unsearched: set[str] = field(default_factory=set)
    keys: dict[str, set[str]] = field(default_factory=dict)
    _turns: Iterator[int] = field(default_factory=itertools.count)

    @property
    def clock(self) -> Clock:
        return self.context.clock

    def send(self, request: Request, encoded: Encoded, timeout_s: float) -> HttpResponse:
        """The pods take turns, as behind a Service."""
        destination = self.hosts.destination_of(request.url)
        pods, turn = pods_of(self.context, destination.entrance), next(self._turns)
        endpoint = self.context.servers.endpoint(pods[turn % len(pods)].name, destination.port)
        headers = dict(encoded.headers)
        if destination.entrance == GATEWAY_KEY:  # it limits each client's rate, and a journey stands for many
            headers.setdefault("X-Forwarded-For", client_address(turn, 0))
        sent = HttpRequest(
            address=endpoint.host,
            port=endpoint.port,
            method=request.method,
            target=encoded.target,
            headers=headers,
            body=encoded.body,
            timeout_s=timeout_s,
        )
        with closing(connection_to(sent.address, sent.port)) as connection:
            return HttpResponse(**exchange(connection, asdict(sent)))

    def public_origin(self, request: Request) -> tuple[str, str]:
        parts = urlsplit(request.url)
        return parts.scheme, parts.netloc

    def execute(self, command: Command, words: Sequence[str]) -> tuple[int, str]:
        pod = pods_of(self.context, self.hosts.program_named(command.workload))[0]
        return self.context.control.execute(pod.name, words)

    def search(self, prefix: str, places: Collection[DataPlace]) -> Counts:
        locations = defaultdict(list)
        for place in places:
            locations[place.workload].append(place.location)
        counts: dict[DataPlace, Counter[str]] = {place: Counter() for place in places}
        for server, only in locations.items():
            counts |= self._search_in(server, IdSearch(prefix=prefix, only=only))
        return counts

    def search_everywhere(self, prefix: str, keys: Mapping[str, Collection[str]] | None = None) -> Counts:
        counts: dict[DataPlace, Counter[str]] = {}
        self.search_failures = {}
        for server in {store.name for key in self.services for store in stores_of(self.context, key)}:
            try:
                counts |= self._search_in(server, IdSearch(prefix=prefix, keys=keys or {}))
            except SimError as error:
                self.search_failures[server] = error.what
        self.unsearched = set(self.search_failures)
        return counts

    def _search_in(self, server: str, search: IdSearch) -> Counts:
        result = self.context.servers.search(server, search)
        if not result.is_complete:
            raise RigError(f"the search in {server} did not get to the end")
        return {DataPlace(server, location): counts for location, counts in result.counts.items()}

    def backlogs(self) -> Backlogs:
        """Only the waiting messages: the management API counts the others every few seconds."""
        topology, backlogs = self.context.topology, {}
        for key in self.services:
            for queue in programs.programs(topology)[key].named_queues:
                with suppress(SimError):
                    waiting = self.context.servers.broker().waiting(queue)
                    backlogs[topology.broker.name, queue] = Backlog(queue, waiting, 0, 0, None)
        return backlogs

    def watching_pushes(self, prefix: str) -> AbstractContextManager[set[DataPlace]]:  # noqa: ARG002
        """Nothing here asks which queues the writes pass."""
        return nullcontext(set())

    def pause(self, duration_s: float) -> float:
        """Waits are not stretched: a scenario that a busy machine leaves undecided is repeated."""
        self.clock.sleep_s(duration_s)
        return 1.0
