"""HTTP load on one of the user's Services: GET requests at a fixed rate, or a Locust file's users."""

from __future__ import annotations

import random
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from http import HTTPStatus
from pathlib import Path
from urllib.parse import urlsplit

from sim.errors import BadInput, Refused, RigError
from sim.history import Outcome
from sim.load.direct import DirectLoad
from sim.load.open_loop import Segment
from sim.manifests.discover.connections.hosts import resolve
from sim.manifests.discover.connections.ingress_routes import ingress_routes, paths_of_host, route_for
from sim.manifests.discover.connections.route_rules import Visit
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service, ServicePort
from sim.servers.endpoint import Endpoint
from sim.servers.web import http_request
from sim.support.object_id import ObjectId
from sim.support.pipes import child_environment
from sim.support.settings.objectives import Objective
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.view import ServiceBackend
from sim.verify.events.load import HttpLoad, LoadFigures
from sim.verify.observers.attempts import load_until_decided
from sim.verify.observers.http.locust_pods import USERS, load_from_pods, locust_figures
from sim.verify.options import LiveOptions

_RATE_PER_S = 40.0
_WARM_UP_S = 2.0
_MEASUREMENT_DURATION_S = 10.0
_MIN_SAMPLES = 300
_CONNECTIONS = 40
_REQUEST_TIMEOUT_S = 2.0
_LOCUST_TIMEOUT_S = 90.0
_HTTP_PORT = 80
_URL_EXAMPLE = "--url http://SERVICE[.NAMESPACE][:PORT]/PATH"


@dataclass(frozen=True, slots=True)
class UrlTarget:
    """Where a URL leads. ``host`` and ``path`` are what the Service gets, and ``path`` has the query."""

    service: Service
    port: ServicePort
    host: str
    path: str


def target_of(url: str, inventory: Inventory) -> UrlTarget:
    """The port of a Service of the manifests that the URL names, by itself or by a route's host.

    Raises BadInput otherwise: load goes nowhere else.
    """
    try:
        return service_target_of(url, inventory)
    except BadInput:
        if (target := _route_target_of(url, inventory)) is None:
            raise
        return target


def _route_target_of(url: str, inventory: Inventory) -> UrlTarget | None:
    """Returns None unless it has the host of a route. Raises BadInput if that leads it to no pods."""
    try:
        parts = urlsplit(url)
    except ValueError:
        return None
    visit = Visit(host=parts.hostname or "", path=parts.path or "/", query=parts.query)
    routes = ingress_routes(inventory)
    paths = paths_of_host(visit.host, routes)
    if not paths or parts.scheme not in {"http", "https"} or parts.username is not None:
        return None
    route = route_for(visit, routes)
    if route is None or not route.service.workloads:
        raise BadInput(
            f"No route of {visit.host} leads {visit.path} to pods.", evidence=f"its paths: {', '.join(paths)}"
        )
    path = route.forwarded(visit.path) + (f"?{parts.query}" if parts.query else "")
    return UrlTarget(service=route.service, port=route.port, host=route.host_for(visit.host), path=path)


def service_target_of(url: str, inventory: Inventory) -> UrlTarget:
    """The port of the Service whose name is the URL's host. Raises BadInput."""
    try:
        parts = urlsplit(url)
        host = parts.hostname or ""
        port_number = parts.port
    except ValueError as error:
        raise BadInput("--url is not a valid URL.", evidence=str(error), next_step=_URL_EXAMPLE) from None
    if parts.scheme != "http" or parts.username is not None:
        raise BadInput("--url must begin with http://, and have no user.", next_step=_URL_EXAMPLE)
    service = _service_named(host, inventory)
    path = f"{parts.path}?{parts.query}" if parts.query else parts.path
    return UrlTarget(service=service, port=_tcp_port(service, port_number), host=parts.netloc, path=path)


def _service_named(host: str, inventory: Inventory) -> Service:
    """The only Service with pods that ``host`` resolves to, from whichever namespace. Raises BadInput."""
    by_name = {(service.id.created_in, service.id.name): service for service in inventory.services}
    matches: dict[ObjectId, Service] = {}
    for namespace in sorted({namespace for namespace, _ in by_name}):
        match = resolve(host, namespace, by_name)
        if match and match.workloads:
            matches[match.id] = match
    if len(matches) == 1:
        return next(iter(matches.values()))
    candidates = list(matches.values()) or inventory.services
    names = ", ".join(f"{service.id.name}.{service.id.created_in}" for service in candidates if service.workloads)
    what = f"{host!r} names {'several Services' if matches else 'no Service with pods'} in the manifests."
    raise BadInput(what, evidence=names[:400], next_step=_URL_EXAMPLE)


def _tcp_port(service: Service, number: int | None) -> ServicePort:
    """The TCP port with that number. Without a number: port 80, or else the first. Raises BadInput."""
    wanted = number or _HTTP_PORT
    ports = [port for port in service.ports if port.protocol == "TCP"]
    for port in ports:
        if port.number == wanted:
            return port
    if ports and not number:
        return ports[0]
    evidence = f"it has: {', '.join(str(port.number) for port in ports) or 'none'}"
    raise BadInput(f"{service.id} has no TCP port {wanted}.", evidence=evidence, next_step=_URL_EXAMPLE)


def load_service(platform: Deployed, recorder: Recorder, options: LiveOptions, objective: Objective | None) -> None:
    """Puts load on the Service of ``--url``, and records the figures or why there are none."""
    target = target_of(options.url, platform.inventory)
    subject = str(target.service.id)
    backends = platform.view.backends(target.service, target.port)
    if not backends:
        recorder.record(HttpLoad(target=subject, outcome=Outcome.FAILED, message="it has no endpoint"))
        return
    if _has_stand_in(platform, target.service):
        recorder.record(HttpLoad(target=subject, outcome=Outcome.FAILED, stand_in=True))
        return
    platform.say(f"sending requests to {target.service.id.name}")
    endpoints = [
        endpoint for backend in backends if (endpoint := platform.cluster.endpoint(backend.address, backend.port))
    ]

    def load() -> LoadFigures:
        if options.workers or not endpoints:
            origin = _origin_in_cluster(platform, target, backends[0])
            figures = load_from_pods(platform.cluster, origin, (target.host, target.path), options)
        elif options.locustfile:
            figures = _load_with_locust(options.locustfile, f"http://{endpoints[0]}{target.path.rstrip('/')}")
        else:
            rate_per_s = objective.rate_per_s if objective and objective.rate_per_s else _RATE_PER_S
            figures = _load_at_fixed_rate(recorder, target, endpoints, options.seed, rate_per_s)
        return replace(figures, objective=objective)

    try:
        measured = load_until_decided(platform, load, before_again=lambda: None)
    except RigError as error:
        recorder.record(HttpLoad(target=subject, outcome=Outcome.FAILED, message=f"{error.what} {error.evidence}"))
        return
    recorder.record(HttpLoad(target=subject, outcome=Outcome.OK, load=measured))


def _has_stand_in(platform: Deployed, service: Service) -> bool:
    return any(platform.has_stand_in(workload) for workload in service.workloads if workload.id in platform.provided)


def _origin_in_cluster(platform: Deployed, target: UrlTarget, backend: ServiceBackend) -> str:
    """The URL at which a pod reaches the Service, or ``backend`` if the Service has no address."""
    address = platform.view.address_of(target.service) or backend.address
    port = backend.port if address == backend.address else target.port.number
    return f"http://{address}:{port}"


def _load_at_fixed_rate(
    recorder: Recorder, target: UrlTarget, endpoints: Sequence[Endpoint], seed: int, rate_per_s: float
) -> LoadFigures:
    workers = [partial(_get, target, endpoints)] * _CONNECTIONS
    load = DirectLoad(workers, recorder.clock, random.Random(seed))  # noqa: S311 - reproducible, not secret
    load.play(Segment("warm-up", rate_per_s, _WARM_UP_S))
    how = f"{rate_per_s:g} GET requests a second to {len(endpoints)} pods"
    return replace(steady_figures(load, rate_per_s), how=how)


def steady_figures(load: DirectLoad, rate_per_s: float) -> LoadFigures:
    """Measures the load at a steady rate, for as long as a 99th percentile needs. Raises RigError."""
    duration_s = max(_MEASUREMENT_DURATION_S, _MIN_SAMPLES / rate_per_s)
    report = load.play(Segment("measured", rate_per_s, duration_s))
    return LoadFigures(
        offered_per_s=rate_per_s,
        cpu_share=report.cpu_share,
        duration_s=duration_s,
        acknowledged=report.good,
        failed=report.due - report.good,
        p99_s=report.latencies.quantile_s(0.99),
        message=max(report.errors, key=report.errors.__getitem__, default=""),
    )


def _get(target: UrlTarget, endpoints: Sequence[Endpoint], number: int) -> str:
    url = f"http://{endpoints[number % len(endpoints)]}{target.path}"
    status = http_request("GET", url, headers={"Host": target.host}, timeout_s=_REQUEST_TIMEOUT_S).status
    if status >= HTTPStatus.BAD_REQUEST:
        raise Refused(f"status {status}", str(status))
    return "GET"


def _load_with_locust(file: Path, host: str) -> LoadFigures:
    """Runs Locust on this machine, and returns its figures. Raises RigError.

    It ends by itself even if this process is killed.
    """
    with tempfile.TemporaryDirectory() as folder:
        users = ("--users", str(USERS), "--spawn-rate", str(USERS), "--run-time", f"{_MEASUREMENT_DURATION_S:.0f}s")
        quiet = ("--headless", "--only-summary", "--loglevel", "WARNING", "--csv", f"{folder}/load")
        command = [sys.executable, "-m", "locust", "--locustfile", str(file.resolve()), "--host", host, *users, *quiet]
        environment = child_environment() | {"no_proxy": "*", "NO_PROXY": "*"}
        try:
            done = subprocess.run(
                command, capture_output=True, env=environment, cwd=folder, timeout=_LOCUST_TIMEOUT_S, check=False
            )
        except subprocess.TimeoutExpired:
            raise RigError(f"Locust had not ended after {_LOCUST_TIMEOUT_S:g} s.") from None
        stats = _text_if_present(Path(folder, "load_stats.csv"))
        failures = _text_if_present(Path(folder, "load_failures.csv"))
    how = f"{USERS} users of {file.name} on one pod"
    return locust_figures(stats, failures, how, done.stderr.decode(errors="replace"))


def _text_if_present(file: Path) -> str:
    return file.read_text(encoding="utf-8") if file.exists() else ""
