"""Starts the overlay's monitoring, and something for each scrape job to find, under all of its NetworkPolicies.

The stores and exporters are the real servers. The gateway and one service have their labels and ports, but serve only
a page of metrics, since their programs need the whole platform.
"""

from __future__ import annotations

import copy
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sim.cluster.applying import in_order
from sim.cluster.inspection.health import HEALTHY, health_of
from sim.cluster.operators.kinds import PROMETHEUSES
from sim.cluster.resources import PODS, Object, name_of, namespace_of
from sim.documented.topology.plan.monitored import monitor_name
from sim.support.waiting import wait_until
from sim.topology.plan.pod_labels import COMPONENT, GATEWAY, MICROSERVICE, NAME

from .pods import container_of, small
from .scratch import DEADLINE_S, Scratch

CLOSED_PORT_MONITOR = "closed-port"
_RUNNING = ("Deployment", "DaemonSet", "RabbitmqCluster", "Prometheus", "Alertmanager")
_SERVE_METRICS = """import http.server, sys, threading
class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.wfile.write(b"HTTP/1.0 200 OK\\r\\nContent-Type: text/plain\\r\\n\\r\\nserving 1\\n")
for port in sys.argv[1:]:
    threading.Thread(target=http.server.HTTPServer(("", int(port)), Page).serve_forever).start()"""


@dataclass(frozen=True, slots=True)
class Monitored:
    prometheuses: Sequence[Object]
    alertmanagers: Sequence[Object]
    expected: Mapping[str, Sequence[str]]
    """ServiceMonitor or Probe → the pods, nodes or hosts that it must find: by the topology, not by its selector."""
    running_database: str
    absent_database: str


def monitoring_objects(place: Scratch) -> list[Object]:
    return [found for found in place.objects if found["apiVersion"] == PROMETHEUSES.api_version]


def start_monitored(place: Scratch) -> Monitored:
    """Returns once all pods are Ready. Raises RigError."""
    topology = place.context.topology
    place.objects = list(map(place.with_own_hosts, place.objects))
    for probe in place.of_kind("Probe"):
        hosts = probe["spec"]["targets"]["staticConfig"]["static"]
        del hosts[2:]
    running, absent = hosts
    gateway, service = (_serving_metrics(place, component) for component in (GATEWAY, MICROSERVICE))
    workloads = [gateway, service, *_servers(place, running.partition(".")[0])]
    custom = [*monitoring_objects(place), _closed_port_monitor(place, service)]
    place.create(in_order([*_needed_by(place, [*workloads, *custom]), *workloads]))
    _wait_for(place, workloads)
    # The servers come last, so that their first configuration is complete: a kubelet delivers a change a minute late.
    place.create(sorted(custom, key=lambda each: each["kind"] in _RUNNING))
    _wait_for(place, [each for each in custom if each["kind"] in _RUNNING])

    def named(*applications: str) -> list[str]:
        return [name_of(pod) for each in applications for pod in _pods(place, each)]

    by_target = {
        "microservices": named(name_of(gateway), name_of(service)),
        "broker": named(topology.broker.name),
        "object-store": named(topology.object_store.name),
        "node": named(topology.monitoring.node_exporter.name),
        "prometheus": named("prometheus"),
        "alertmanager": named("alertmanager"),
        "kubelet": list(place.context.cluster.nodes),
        "databases": [running],
    }
    jobs = topology.monitoring.prometheus.scrape_jobs
    expected = {monitor_name(topology, job): by_target[job.target] for job in jobs if job.target in by_target}
    expected[CLOSED_PORT_MONITOR] = named(name_of(service))
    return Monitored(_pods(place, "prometheus"), _pods(place, "alertmanager"), expected, running, absent)


def _serving_metrics(place: Scratch, component: str) -> Object:
    rendered = next(one for one in place.of_kind("Deployment") if one["metadata"]["labels"].get(COMPONENT) == component)
    ports = (str(port["containerPort"]) for port in container_of(rendered)["ports"])
    found = small(place.context, rendered, _SERVE_METRICS, *ports)
    found["spec"]["replicas"] = 1
    return found


def _servers(place: Scratch, database_name: str) -> list[Object]:
    topology = place.context.topology
    database, broker = place.named("Deployment", database_name), place.named("RabbitmqCluster", topology.broker.name)
    # The documented probe waits 45 s.
    container_of(database)["readinessProbe"] = {"tcpSocket": {"port": "mysql"}, "periodSeconds": 2}
    settings = broker["spec"]["rabbitmq"]["additionalConfig"].splitlines(keepends=True)
    broker["spec"]["rabbitmq"]["additionalConfig"] = "".join(one for one in settings if "cluster_formation" not in one)
    broker["spec"]["replicas"] = 1
    return [
        database,
        broker,
        place.named("Deployment", topology.object_store.name),
        place.named("Deployment", topology.monitoring.mysql_exporter.name),
        place.named("DaemonSet", topology.monitoring.node_exporter.name),
    ]


def _closed_port_monitor(place: Scratch, service: Object) -> Object:
    """For the service's own port, where the same page is served, but which no policy opens to Prometheus."""
    found = copy.deepcopy(place.of_kind("ServiceMonitor")[0])
    found["metadata"]["name"] = CLOSED_PORT_MONITOR
    found["spec"] = {
        "namespaceSelector": {"matchNames": [place.namespace]},
        "selector": {"matchLabels": {NAME: name_of(service)}},
        "endpoints": [{"port": "http", "interval": "10s"}],
    }
    return found


def _needed_by(place: Scratch, users: Sequence[Object]) -> list[Object]:
    text, namespaces = json.dumps(users), set(map(name_of, place.of_kind("Namespace")))
    named = place.of_kind("Service", "ExternalSecret", "ConfigMap", "PersistentVolumeClaim")
    return [
        *place.of_kind("ClusterRole", "ClusterRoleBinding"),
        *(each for each in place.of_kind("NetworkPolicy") if namespace_of(each) in namespaces),
        *(each for each in named if f'"{name_of(each)}"' in text),
    ]


def _wait_for(place: Scratch, objects: Sequence[Object]) -> None:
    def gap(wanted: Object) -> str | None:
        live = place.context.cluster.api.get(place.resource(wanted), namespace_of(wanted), name_of(wanted))
        status = (live or {}).get("status", {})
        if status and health_of(live) == HEALTHY:
            return None
        said = (each.get("message", "") for each in status.get("conditions", ()) if each["status"] != "True")
        return " ".join((f"{wanted['kind']} {name_of(wanted)} is not ready.", *said))

    wait_until(
        lambda: next(filter(None, map(gap, objects)), None),
        f"{', '.join(map(name_of, objects))} are ready",
        place.context.clock,
        deadline_s=DEADLINE_S,
        poll_s=1.0,
        next_step="sim cluster status",
    )


def _pods(place: Scratch, application: str) -> list[Object]:
    found = place.context.cluster.api.items(PODS, labelSelector=f"{NAME}={application}")
    return [pod for pod in found if namespace_of(pod) in place.rendered_names]
