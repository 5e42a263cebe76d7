"""Repeats a rejected HTTP probe under other host names: the kubelet sends the pod's address as its Host."""

from __future__ import annotations

import math
from contextlib import suppress
from dataclasses import dataclass, field, replace
from http import HTTPStatus

from sim.clock import Clock
from sim.cluster.probing.http_clients import HttpClient, all_answers
from sim.cluster.probing.relay import Relay
from sim.cluster.resources import Object
from sim.errors import RigError
from sim.manifests.discover.connections.ingress_routes import public_hosts
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import ServicePort, Workload
from sim.support.object_id import ObjectId
from sim.verify.cluster.not_ready import NotReadyCause
from sim.verify.cluster.symptoms.sightings import container_spec, probe_in

_RETRY_INTERVAL_S = 5.0


@dataclass(slots=True)
class ProbeHosts:
    relay: Relay
    clock: Clock
    _accepted: dict[ObjectId, str] = field(default_factory=dict)
    _tried_s: dict[ObjectId, float] = field(default_factory=dict)

    def diagnosed(self, inventory: Inventory, workload: Workload, pod: Object, cause: NotReadyCause) -> NotReadyCause:
        """Returns the cause, which is definite if the Host alone makes the difference."""
        is_due = self.clock.now_s() - self._tried_s.get(workload.id, -math.inf) > _RETRY_INTERVAL_S
        if is_due and not self._accepted.get(workload.id):
            with suppress(RigError):  # the wait then takes its full time
                self._accepted[workload.id] = self._find_host(inventory, workload, pod, cause)
            self._tried_s[workload.id] = self.clock.now_s()
        host = self._accepted.get(workload.id)
        return replace(cause, seen_at_s=math.inf, accepted_host=host) if host else cause

    def _find_host(self, inventory: Inventory, workload: Workload, pod: Object, cause: NotReadyCause) -> str:
        http_get = container_spec(pod, cause.container).get(probe_in(cause), {}).get("httpGet")
        address = pod["status"].get("podIP")
        if not address or not http_get or http_get.get("host") or http_get.get("scheme") == "HTTPS":
            return ""
        port = ServicePort(0, http_get["port"]).target_in(workload)
        if port is None:
            return ""
        headers = {header["name"].lower(): header["value"] for header in http_get.get("httpHeaders", ())}
        # The probe's own comes last, in case the application has just finished starting.
        hosts = [*public_hosts(inventory, workload), "localhost", headers.get("host", f"{address}:{port}")]
        path = f"/{http_get.get('path', '').removeprefix('/')}"
        client = HttpClient(address, port, [(host, path) for host in hosts], len(hosts))
        *others, own = all_answers(self.relay, [client], self.clock)
        accepted = [hosts[answer.request] for answer in others if 0 < answer.status < HTTPStatus.BAD_REQUEST]
        return accepted[0] if accepted and own.status >= HTTPStatus.BAD_REQUEST else ""
