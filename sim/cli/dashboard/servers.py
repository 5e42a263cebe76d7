"""The servers' states for a page that polls every few seconds. Probes run in the background and block no request."""

from __future__ import annotations

import threading
import time
from collections.abc import Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, replace

from sim.cluster.inspection.pod_status import restarts_after_init
from sim.develop.opening import runs_manifests
from sim.documented.servers.planning.workloads import owned_pods
from sim.errors import SimError
from sim.servers.exposition import samples
from sim.servers.web import http_get
from sim.services.alert_sink.restarts import METRIC
from sim.stacks.live_stack import LiveStack
from sim.stacks.server_rows import ServerRow
from sim.topology.plan.model import ServerSpec

_AT_ONCE = 4
_TIMEOUT_S = 1.0
_AGAIN_S = 6.0
_SOON_S = 2.0
"""How often servers are probed: those that were ready, and the others."""
_MAX_AGE_S = 15.0
"""Of a result that is still shown. A probe may hang, and none runs while no page asks."""


@dataclass(slots=True)
class _Known:
    """The last result of probing a server, when that probe ended, and the probe that is under way."""

    row: ServerRow | None = None
    seen_s: float = 0.0
    probe: Future[tuple[ServerRow, float]] | None = None


class ServerWatch:
    """Probes servers in the background. ``close`` ends that."""

    def __init__(self, stack: LiveStack) -> None:
        self._stack = stack
        self._known = {server.name: _Known() for server in stack.plan.servers}
        self._workers = ThreadPoolExecutor(_AT_ONCE, thread_name_prefix="probe")
        self._lock = threading.Lock()

    def close(self) -> None:
        self._workers.shutdown(wait=False, cancel_futures=True)

    def rows(self) -> tuple[ServerRow, ...]:
        """Every server: what the engine says of it now, and for running ones the result of the last probe.

        A running server that was not probed lately is ``checking``. Raises RigError when the engine does not answer.
        """
        states = self._stack.engine.states()
        servers = self._stack.plan.servers
        if runs_manifests(self._stack):  # the kubelet does the probing
            return tuple(self._stack.row(server, states[server.name]) for server in servers)
        with self._lock:
            return tuple(self._row(server, states[server.name]) for server in servers)

    def _row(self, server: ServerSpec, state: str) -> ServerRow:
        known = self._known[server.name]
        if state != "running":
            known.row, known.seen_s, known.probe = self._stack.row(server, state), time.monotonic(), None
            return known.row
        if known.probe is not None and known.probe.done():
            probe, known.probe, known.row = known.probe, None, None
            with suppress(SimError):  # it stopped while it was probed
                known.row, known.seen_s = probe.result()
        age_s = time.monotonic() - known.seen_s
        is_ready = known.row is not None and known.row.state == "ready"
        if known.probe is None and (known.row is None or age_s >= (_AGAIN_S if is_ready else _SOON_S)):
            known.probe = self._workers.submit(lambda: (self._stack.row(server, state), time.monotonic()))
        if known.row is None or (is_ready and age_s > _MAX_AGE_S):
            return self._stack.row(server, "checking")
        return known.row if is_ready else replace(known.row, state="starting")


def restarts(stack: LiveStack) -> Mapping[str, int]:
    """Server → how often its container restarted; empty where nothing counts that."""
    if runs_manifests(stack):
        counts = {}
        for name, pod in stack.engine.pods.all().items():
            counts[name] = restarts_after_init(pod)
        return counts
    found: dict[tuple[str, str], int] = {}
    with suppress(SimError):
        for sink in stack.plan.of_kind("alert-sink"):
            page = http_get(stack.engine.endpoint(sink.name, "http"), "/metrics", timeout_s=_TIMEOUT_S).text
            series = samples(page, METRIC)
            found = {(sample.labels["pod"], sample.labels["container"]): int(sample.value) for sample in series}
    pods = owned_pods(stack.plan.servers)
    containers = {server.name: (pods[server.name].name, server.app) for server in stack.plan.servers}
    return {name: found[container] for name, container in containers.items() if container in found}
