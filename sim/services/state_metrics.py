"""Stands in for kube-state-metrics: lists a Kubernetes API on each scrape, and exports a few of the same metrics.

``python -m sim.services.state_metrics API_URL PORT``. Source: kube-state-metrics, docs/metrics/workload.
"""

from __future__ import annotations

import json
import signal
import sys
from collections.abc import Iterable, Iterator, Mapping
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Final
from urllib.request import ProxyHandler, build_opener

from sim.services.alert_sink.kubernetes_objects import RESOURCES, KubernetesObject
from sim.services.alert_sink.memory import labelled
from sim.services.alert_sink.restarts import METRIC as RESTARTS

VERSION: Final = "1.0.0"
READY: Final = "kube_pod_status_ready"
LIMITS: Final = "kube_pod_container_resource_limits"
REPLICAS: Final = {"Deployment": "kube_deployment_spec_replicas", "StatefulSet": "kube_statefulset_replicas"}
READY_REPLICAS: Final = {
    "Deployment": "kube_deployment_status_replicas_ready",
    "StatefulSet": "kube_statefulset_status_replicas_ready",
}
_EVERY_ADDRESS: Final = "0.0.0.0"  # noqa: S104 - inside its own pod; the stack decides which ports to publish
_TIMEOUT_S: Final = 5.0
_Sample = tuple[str, Mapping[str, str], float]


def metrics_page(objects: Iterable[KubernetesObject]) -> str:
    """The metrics of Pods, Deployments and StatefulSets in the Prometheus text format."""
    lines: dict[str, list[str]] = {}
    for one in objects:
        for name, labels, value in _pod_samples(one) if one["kind"] == "Pod" else _workload_samples(one):
            header = f"# TYPE {name} {'counter' if name == RESTARTS else 'gauge'}\n"
            lines.setdefault(name, [header]).append(f"{name}{labelled(labels)} {value}\n")
    return "".join(line for family in lines.values() for line in family)


def _pod_samples(pod: KubernetesObject) -> Iterator[_Sample]:
    metadata = pod["metadata"]
    labels = {"namespace": metadata["namespace"], "pod": metadata["name"], "uid": metadata["uid"]}
    ready = next(one["status"] for one in pod["status"]["conditions"] if one["type"] == "Ready").lower()
    for condition in ("true", "false", "unknown"):
        yield READY, {**labels, "condition": condition}, int(condition == ready)
    for status in pod["status"]["containerStatuses"]:
        yield RESTARTS, {**labels, "container": status["name"]}, status["restartCount"]
    for container in pod["spec"]["containers"]:
        limits, own = container["resources"]["limits"], {**labels, "container": container["name"]}
        if "memory" in limits:
            yield LIMITS, {**own, "resource": "memory", "unit": "byte"}, int(limits["memory"])
        if "cpu" in limits:
            yield LIMITS, {**own, "resource": "cpu", "unit": "core"}, int(limits["cpu"].removesuffix("m")) / 1000


def _workload_samples(workload: KubernetesObject) -> Iterator[_Sample]:
    kind, metadata = workload["kind"], workload["metadata"]
    labels = {"namespace": metadata["namespace"], kind.lower(): metadata["name"]}
    yield REPLICAS[kind], labels, workload["spec"]["replicas"]
    yield READY_REPLICAS[kind], labels, workload["status"]["readyReplicas"]


def _listed(api_url: str) -> Iterator[KubernetesObject]:
    opener = build_opener(ProxyHandler({}))
    for path in RESOURCES:
        with opener.open(api_url + path, timeout=_TIMEOUT_S) as response:
            yield from json.load(response)["items"]


def http_handler(api_url: str) -> type[BaseHTTPRequestHandler]:
    """Serves ``/metrics`` and ``/healthz``. Without the API a scrape fails, and Prometheus marks the target down."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            if self.path not in {"/metrics", "/healthz"}:
                self.send_error(HTTPStatus.NOT_FOUND)
                return
            try:
                body = metrics_page(_listed(api_url)) if self.path == "/metrics" else "OK"
            except (OSError, ValueError) as error:
                self.send_error(HTTPStatus.SERVICE_UNAVAILABLE, explain=f"{api_url}: {error}")
                return
            self.send_response(HTTPStatus.OK)
            self.send_header("Content-Type", "text/plain; version=0.0.4")
            self.end_headers()
            self.wfile.write(body.encode())

        def log_request(self, *_: object, **__: object) -> None:
            """Log errors only."""

    return Handler


def main() -> None:
    if sys.argv[1:] == ["--version"]:
        sys.stdout.write(f"state-metrics {VERSION}\n")
        return
    api_url, port = sys.argv[1:]
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))  # process 1 has no default handler
    with ThreadingHTTPServer((_EVERY_ADDRESS, int(port)), http_handler(api_url)) as server:
        server.serve_forever()


if __name__ == "__main__":
    main()
