"""HTTP load on one of the user's Services: GET requests at a fixed rate, or a Locust file's users."""

from __future__ import annotations

import random
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from functools import partial
from http import HTTPStatus
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from sim.actions.load.direct import DirectLoad
from sim.actions.load.open_loop import Segment
from sim.errors import BadInput, Refused, RigError
from sim.history import Outcome
from sim.manifests.discover.hosts import resolve
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service, ServicePort
from sim.servers.endpoint import Endpoint
from sim.servers.web import http_request
from sim.support.objectives import Objective
from sim.support.pipes import child_environment
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.observers.attempts import load_until_decided
from sim.verify.observers.locust_pods import USERS, load_from_pods, locust_figures
from sim.verify.options import LiveOptions

_RATE_PER_S, _WARM_UP_S, _MEASURED_S = 40.0, 2.0, 10.0
_SAMPLES = 300
_CONNECTIONS = 40
_REQUEST_TIMEOUT_S = 2.0
_LOCUST_ENDS_S = 90.0


@dataclass(frozen=True, slots=True)
class Target:
    """``host`` is the URL's, and ``path`` has its query."""

    service: Service
    port: ServicePort
    host: str
    path: str


def target_of(url: str, inventory: Inventory) -> Target:
    """Raises BadInput unless the URL names one port of one Service of the manifests: load goes nowhere else."""
    example = "--url http://SERVICE[.NAMESPACE][:PORT]/PATH"
    try:
        parts = urlsplit(url)
        host, number = parts.hostname or "", parts.port
    except ValueError as error:
        raise BadInput("--url is not a valid URL.", evidence=str(error), next_step=example) from None
    if parts.scheme != "http" or parts.username is not None:
        raise BadInput("--url must begin with http://, and have no user.", next_step=example)
    named = {(each.id.created_in, each.id.name): each for each in inventory.services}
    resolved = (resolve(host, namespace, named) for namespace in sorted({namespace for namespace, _ in named}))
    found = list({each.id: each for each in resolved if each and each.workloads}.values())
    if len(found) != 1:
        known = ", ".join(
            f"{each.id.name}.{each.id.created_in}" for each in found or inventory.services if each.workloads
        )
        what = f"{host!r} names {'several Services' if found else 'no Service with pods'} in the manifests."
        raise BadInput(what, evidence=known[:400], next_step=example)
    ports = [each for each in found[0].ports if each.protocol == "TCP"]
    chosen = [each for each in ports if each.number == (number or 80)] or ([] if number else ports)
    if not chosen:
        evidence = f"it has: {', '.join(str(each.number) for each in ports) or 'none'}"
        raise BadInput(f"{found[0].id} has no TCP port {number or 80}.", evidence=evidence, next_step=example)
    return Target(found[0], chosen[0], parts.netloc, parts.path + (f"?{parts.query}" if parts.query else ""))


def load_service(platform: Deployed, recorder: Recorder, options: LiveOptions, objective: Objective | None) -> None:
    target = target_of(options.url, platform.inventory)
    subject, backends = str(target.service.id), platform.view.backends(target.service, target.port)
    if not backends:
        recorder.record(ops.HTTP_LOAD, subject, Outcome.FAILED, message="it has no endpoint")
        return
    if any(platform.has_stand_in(each) for each in target.service.workloads if each.id in platform.provided):
        recorder.record(ops.HTTP_LOAD, subject, Outcome.FAILED, stand_in=True)
        return
    platform.say(f"sending requests to {target.service.id.name}")
    endpoints = [found for each in backends if (found := platform.cluster.endpoint(each.address, each.port))]

    def load() -> dict[str, Any]:
        if options.workers or not endpoints:
            address = platform.view.address_of(target.service) or backends[0].address
            port = target.port.number if address != backends[0].address else backends[0].port
            figures = load_from_pods(platform.cluster, f"http://{address}:{port}", (target.host, target.path), options)
        elif options.locustfile:
            figures = _locust(options.locustfile, f"http://{endpoints[0]}{target.path.rstrip('/')}")
        else:
            rate_per_s = (objective and objective.rate_per_s) or _RATE_PER_S
            figures = _fixed_rate(recorder, target, endpoints, options.seed, rate_per_s)
        return figures | {"objective": objective and asdict(objective)}

    try:
        detail = load_until_decided(platform, load, before_again=lambda: None)
    except RigError as error:
        recorder.record(ops.HTTP_LOAD, subject, Outcome.FAILED, message=f"{error.what} {error.evidence}")
        return
    recorder.record(ops.HTTP_LOAD, subject, Outcome.OK, **detail)


def _fixed_rate(
    recorder: Recorder, target: Target, endpoints: Sequence[Endpoint], seed: int, rate_per_s: float
) -> dict[str, Any]:
    workers = [partial(_get, target, endpoints)] * _CONNECTIONS
    load = DirectLoad(workers, recorder.clock, random.Random(seed))  # noqa: S311 - reproducible, not secret
    load.play(Segment("warm-up", rate_per_s, _WARM_UP_S))
    return steady_figures(load, rate_per_s) | {"how": f"{rate_per_s:g} GET requests a second to {len(endpoints)} pods"}


def steady_figures(load: DirectLoad, rate_per_s: float) -> dict[str, Any]:
    """Runs for as long as a 99th percentile needs. Raises RigError."""
    duration_s = max(_MEASURED_S, _SAMPLES / rate_per_s)
    report = load.play(Segment("measured", rate_per_s, duration_s))
    return {
        "offered_per_s": rate_per_s,
        "cpu_share": report.cpu_share,
        "duration_s": duration_s,
        "acknowledged": report.good,
        "failed": report.due - report.good,
        "p99_s": report.latencies.quantile_s(0.99),
        "message": max(report.errors, key=report.errors.__getitem__, default=""),
    }


def _get(target: Target, endpoints: Sequence[Endpoint], number: int) -> str:
    url = f"http://{endpoints[number % len(endpoints)]}{target.path}"
    status = http_request("GET", url, headers={"Host": target.host}, timeout_s=_REQUEST_TIMEOUT_S).status
    if status >= HTTPStatus.BAD_REQUEST:
        raise Refused(f"status {status}", str(status))
    return "GET"


def _locust(file: Path, host: str) -> dict[str, Any]:
    """The real program, which ends by itself even if this process is killed. Raises RigError."""
    with tempfile.TemporaryDirectory() as folder:
        users = ("--users", str(USERS), "--spawn-rate", str(USERS), "--run-time", f"{_MEASURED_S:.0f}s")
        quiet = ("--headless", "--only-summary", "--loglevel", "WARNING", "--csv", f"{folder}/load")
        command = [sys.executable, "-m", "locust", "--locustfile", str(file.resolve()), "--host", host, *users, *quiet]
        environment = child_environment() | {"no_proxy": "*", "NO_PROXY": "*"}
        try:
            done = subprocess.run(
                command, capture_output=True, env=environment, cwd=folder, timeout=_LOCUST_ENDS_S, check=False
            )
        except subprocess.TimeoutExpired:
            raise RigError(f"Locust had not ended after {_LOCUST_ENDS_S:g} s.") from None
        files = (Path(folder, f"load_{name}.csv") for name in ("stats", "failures"))
        stats, failures = (file.read_text(encoding="utf-8") if file.exists() else "" for file in files)
    how = f"{USERS} users of {file.name} on one pod"
    return locust_figures(stats, failures, how, done.stderr.decode(errors="replace"))
