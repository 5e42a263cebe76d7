"""Reads the applications' documents and pages through their Services, and records a draft for each that has one."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import closing, suppress
from dataclasses import replace
from functools import cache
from typing import Any

from sim.cluster.probing.http_sender import HttpSender
from sim.errors import RigError
from sim.history import Outcome
from sim.manifests.discover.connections.ingress_routes import https_hosts
from sim.support.http_messages import HttpRequest, HttpResponse
from sim.support.object_id import ObjectId
from sim.support.redaction import GATE
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.clients import RouteTried
from sim.verify.events.journey_drafts import DraftRequest, JourneyDraft, JourneyDrafted
from sim.verify.observers.http.http_requests import reachable_routes
from sim.verify.observers.http.request_paths import ServicePath
from sim.verify.observers.journey_drafts.site import CrawledSite
from sim.verify.options import LiveOptions
from sim.verify.report.model import DRAFTS_FILE

_TOTAL_TIMEOUT_S = 5.0
_REQUEST_TIMEOUT_S = 2.0
_MAX_BYTES = 2 * 2**20
_MAX_DRAFTS = 3
_HTTP_PORT = 80


def draft_journeys(
    platform: Deployed, recorder: Recorder, options: LiveOptions, needs: Mapping[ObjectId, Collection[ObjectId]]
) -> None:
    """Sends nothing to workloads that sim has not deployed: there even a GET may have an effect."""
    if not platform.cluster.capabilities.may_change_workloads:
        return
    ends_s = recorder.clock.now_s() + _TOTAL_TIMEOUT_S
    drafted: set[ObjectId] = set()
    with closing(HttpSender(platform.relay)) as sender, suppress(RigError):  # the drills report a relay that fails
        for route in _http_ports(platform, recorder, options, needs):
            workloads = {workload.id for workload in route.service.workloads}
            if len(drafted) >= _MAX_DRAFTS or workloads & drafted:
                continue
            if draft := _site(platform, sender, route, ends_s).draft():
                _record(recorder, route, draft)
                drafted.add(min(workloads))
    if drafted:
        platform.note(
            f"no journey is given, so sim has drafted one: review {DRAFTS_FILE} in the report's folder, and add its"
            " lines to sim.toml"
        )


def _http_ports(
    platform: Deployed, recorder: Recorder, options: LiveOptions, needs: Mapping[ObjectId, Collection[ObjectId]]
) -> Iterator[ServicePath]:
    """A route of each port that has answered in HTTP. The programs that no other calls come first: users do."""
    tried = RouteTried.all_in(recorder.observations(recorder.part))
    answered = {(route.target, route.port) for route in tried if route.status}
    called = {workload for needed in needs.values() for workload in needed}
    routes = {(str(route.service.id), route.port.number): route for route in reachable_routes(platform, options)}
    usable = (route for key, route in routes.items() if key in answered and "metrics" not in route.port.name)
    yield from sorted(usable, key=lambda route: any(workload.id in called for workload in route.service.workloads))


def _service_host(route: ServicePath) -> str:
    return f"{route.service.id.name}.{route.service.id.created_in}"


def _site(platform: Deployed, sender: HttpSender, route: ServicePath, ends_s: float) -> CrawledSite:
    address, port = platform.view.address_of(route.service), route.port.number
    headers = {"Host": route.host, "User-Agent": "sim-verify", "Accept": "text/html, application/json, */*"}
    if route.host in https_hosts(platform.inventory):
        headers["X-Forwarded-Proto"] = "https"

    @cache
    def get(target: str) -> HttpResponse:
        left_s = ends_s - platform.recorder.clock.now_s()
        if left_s <= 0:
            return HttpResponse(failure="timeout", was_sent=False)
        request = HttpRequest(address=address, port=port, method="GET", target=target, headers=headers)
        return sender.send(replace(request, timeout_s=min(left_s, _REQUEST_TIMEOUT_S), max_bytes=_MAX_BYTES))

    origin = f"http://{_service_host(route)}" + ("" if port == _HTTP_PORT else f":{port}")
    hosts = {route.host.partition(":")[0].lower(), route.service.id.name, _service_host(route), route.service.host}
    return CrawledSite(origin, hosts, get)


def _record(recorder: Recorder, route: ServicePath, draft: JourneyDraft) -> None:
    if route.host != _service_host(route):
        draft = _with_host(draft, route.host)
    recorder.record(JourneyDrafted(target=str(route.service.id), outcome=Outcome.OK, draft=_redact(draft)))


def _with_host(draft: JourneyDraft, host: str) -> JourneyDraft:
    """The draft for a program that was asked under its public name."""

    def address(request: DraftRequest) -> DraftRequest:
        return replace(request, headers={"Host": host, **request.headers})

    setup, write = tuple(map(address, draft.setup)), tuple(map(address, draft.write))
    return replace(draft, setup=setup, write=write, read=address(draft.read) if draft.read else None)


def _redact(value: Any) -> Any:
    """A document's example, or a link, may hold one of the manifests' secrets."""
    if isinstance(value, JourneyDraft | DraftRequest):
        return replace(value, **{name: _redact(inner) for name, inner in vars(value).items()})
    if isinstance(value, dict):
        return {_redact(key): _redact(inner) for key, inner in value.items()}
    if isinstance(value, list | tuple):
        return tuple(_redact(inner) for inner in value)
    return GATE.redact(value.encode(errors="replace").decode()) if isinstance(value, str) else value
