"""A journey's access to the cluster: its Services, and the servers and files in which its writes may be."""

from __future__ import annotations

import threading
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from urllib.parse import urlsplit

from sim.clock import Clock
from sim.cluster import streams
from sim.cluster.capabilities import Activity
from sim.cluster.probing.http_pool import HttpPool
from sim.cluster.probing.http_sender import HttpSender
from sim.errors import BadInput, RigError, SimError
from sim.load.journeys.site import Backlogs, Counts
from sim.load.journeys.templates import Encoded
from sim.manifests.discover.connections.dependencies import is_program, main_container
from sim.manifests.discover.model import Server, Service, ServicePort, Workload
from sim.servers.discovered.usage import DataPlace, IdSearch, Location, SearchResult
from sim.support.http_messages import HttpRequest, HttpResponse
from sim.support.settings.journeys import Command, Request
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.server_access import login_to
from sim.verify.cluster.view import ServiceBackend
from sim.verify.observers.journeys.entrances import Entrance, Entrances, workload_for
from sim.verify.observers.journeys.path import JourneyPath
from sim.verify.observers.safeguards import why_skipped
from sim.verify.observers.servers.ledgers import why_not_written
from sim.verify.observers.servers.server_data import backlogs_of, search_server, usage_of
from sim.verify.observers.storage.files import search_files


@dataclass(slots=True)
class ClusterSite:
    """Implements :class:`JourneySite`. ``interrupted`` ends the waits of a thread that Ctrl-C does not reach."""

    platform: Deployed
    path: JourneyPath
    sender: HttpSender | HttpPool
    interrupted: threading.Event
    search_failures: dict[str, str] = field(default_factory=dict)
    unsearched: set[str] = field(default_factory=set)
    keys: dict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    only_pod: ServiceBackend | None = None
    """The pod that gets all requests to its Service."""
    choose_pod: Callable[[Service, ServicePort], ServiceBackend | None] | None = None
    """Takes the place of kube-proxy."""
    _entrances: Entrances | None = None

    @property
    def clock(self) -> Clock:
        return self.platform.recorder.clock

    def move_to(self, platform: Deployed, path: JourneyPath) -> None:
        """From now on it has the Services and servers of the new version."""
        self.platform, self.path, self._entrances = platform, path, None

    def send(self, request: Request, encoded: Encoded, timeout_s: float) -> HttpResponse:
        self._raise_if_stopped()
        path, mark, query = encoded.target.partition("?")
        entrance = self._entrance_of(request, urlsplit(request.url)._replace(path=path).geturl())
        if entrance.service.id.created_in not in self.path.namespaces:  # nobody has consented to that one
            raise RigError(f"{request} leads to {entrance.service.id}, which none of the journey's URLs names")
        address, port = self._address_of(entrance)
        if not address:
            return HttpResponse(failure="refused", was_sent=False)
        return self.sender.send(
            HttpRequest(
                address=address,
                port=port,
                method=request.method,
                target=entrance.path + mark + query,
                headers=encoded.headers,
                body=encoded.body,
                timeout_s=timeout_s,
            )
        )

    def public_origin(self, request: Request) -> tuple[str, str]:
        entrance = self._entrance_of(request, request.url)
        return "https" if entrance.is_https else "http", entrance.host

    def execute(self, command: Command, words: Sequence[str]) -> tuple[int, str]:
        self._raise_if_stopped()
        platform = self.platform
        workload = workload_for(command, platform.inventory)
        pods = platform.view.ready_pods(workload)
        if not pods:
            raise RigError(f"{workload.name} has no Ready pod")
        if not platform.cluster.capabilities.may_change_workloads and (why := why_skipped(platform.view, workload)):
            raise RigError(f"{workload.name} is left alone: {why}")
        return streams.execute(platform.cluster.api, pods[0], command.container or main_container(workload).name, words)

    def _entrance_of(self, request: Request, url: str) -> Entrance:
        self._entrances = self._entrances or Entrances(self.platform.inventory)
        try:
            return self._entrances.of(url, request.method, request.headers)
        except BadInput as error:
            raise RigError(error.what) from error

    def _address_of(self, destination: Entrance) -> tuple[str, int]:
        """The Service's cluster IP and port, or those of a headless one's first endpoint. Empty while there is none."""
        view = self.platform.view
        if self.choose_pod:
            pod = self.choose_pod(destination.service, destination.port)
            return (pod.address, pod.port) if pod else ("", 0)
        if self.only_pod and self.only_pod in view.backends(destination.service, destination.port):
            return self.only_pod.address, self.only_pod.port
        if address := view.address_of(destination.service):
            return address, destination.port.number
        backends = view.backends(destination.service, destination.port)
        return (backends[0].address, backends[0].port) if backends else ("", 0)

    def search(self, prefix: str, places: Collection[DataPlace]) -> Counts:
        locations: dict[str, list[Location]] = defaultdict(list)
        for place in places:
            locations[place.workload].append(place.location)
        counts: dict[DataPlace, Counter[str]] = {place: Counter() for place in places}
        for workload in self.platform.workloads:
            if only := locations.get(str(workload.id)):
                for result in self._search_in(workload, IdSearch(prefix=prefix, only=only)):
                    if not result.is_complete:
                        raise RigError(f"the search in {workload.name} did not get to the end")
                    counts |= _by_place(workload, result)
        return counts

    def search_everywhere(self, prefix: str, keys: Mapping[str, Collection[str]] | None = None) -> Counts:
        counts: dict[DataPlace, Counter[str]] = {}
        search = IdSearch(prefix=prefix, counts_other_jobs=True, keys=keys or {})
        self.search_failures, self.unsearched = {}, set()
        for workload in self._workloads():
            self._raise_if_stopped()
            try:
                for result in self._search_in(workload, search):
                    counts |= _by_place(workload, result)
                    for entry_id, own_keys in () if keys else result.keys.items():
                        self.keys[entry_id].update(own_keys)
                    if not result.is_complete:
                        self.search_failures[workload.name] = "the search did not get to the end"
            except SimError as error:
                self.search_failures[workload.name] = f"{error.what} {error.evidence}".strip()
            is_searched = self._servers_in(workload) and workload.name not in self.search_failures
            if not is_searched and not is_program(workload, self.platform.inventory):
                self.unsearched.add(str(workload.id))
        return counts

    def _search_in(self, workload: Workload, search: IdSearch) -> Iterator[SearchResult]:
        for server in self._servers_in(workload):
            yield search_server(self.platform, server, search)
        if not self.platform.servers_in(workload) and not self.platform.has_stand_in(workload):
            yield search_files(self.platform, workload, search)

    def backlogs(self) -> Backlogs:
        backlogs = {}
        for workload in self._workloads():
            for server in self._servers_in(workload):
                try:
                    for backlog in backlogs_of(self.platform, server):
                        backlogs[str(workload.id), backlog.queue] = backlog
                except SimError:
                    self.unsearched.add(str(workload.id))
        return backlogs

    @contextmanager
    def watching_pushes(self, prefix: str) -> Iterator[set[DataPlace]]:
        """A worker that keeps up empties its queue before any search. The user's own servers are spared this load."""
        may_watch = self.path.workers and self.platform.cluster.capabilities.deploys_workloads
        servers = [server for workload in self._workloads() for server in self._servers_in(workload) if may_watch]
        by_workload: dict[str, set[Location]] = {}
        pushed_to: set[DataPlace] = set()
        with ExitStack() as watches:
            for server in servers:
                with suppress(SimError):
                    if watch_pushes := usage_of(server).watch_pushes:
                        watch = watch_pushes(login_to(self.platform, server), IdSearch(prefix=prefix))
                        by_workload[str(server.workload.id)] = watches.enter_context(watch)
            yield pushed_to
            with suppress(SimError):
                watches.close()
        pushed_to.update(DataPlace(name, location) for name, found in by_workload.items() for location in found)

    def _workloads(self) -> list[Workload]:
        return [workload for workload in self.platform.workloads if workload.id in self.path.workloads]

    def _servers_in(self, workload: Workload) -> list[Server]:
        """Its servers that sim may and can log in to. Replicas are left out: they only copy their primary."""
        platform = self.platform
        is_protected = not platform.cluster.capabilities.may_change_workloads and why_skipped(platform.view, workload)
        if is_protected or Activity.LEDGERS in platform.cluster.left_out:
            return []
        return [server for server in platform.servers_in(workload) if not why_not_written(platform, server)]

    def pause(self, duration_s: float) -> float:
        self.clock.sleep_s(duration_s)
        self._raise_if_stopped()
        return self.platform.patience()

    def _raise_if_stopped(self) -> None:
        self.platform.cluster.raise_if_stopped()
        if self.interrupted.is_set():
            raise RigError("Interrupted.")


def _by_place(workload: Workload, result: SearchResult) -> Counts:
    return {DataPlace(str(workload.id), location): counts for location, counts in result.counts.items()}
