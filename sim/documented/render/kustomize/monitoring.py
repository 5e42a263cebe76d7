"""Prometheus, Alertmanager and the scrape targets, as resources of the Prometheus operator; the boards for Grafana."""

from __future__ import annotations

from pathlib import PurePosixPath
from typing import Any

import yaml

from sim.cluster.builders import Object, kubernetes_object, pod_security, recommended_labels, resources
from sim.documented.boards.grafana import board_files
from sim.documented.render.kustomize.credentials import external_secret
from sim.documented.render.kustomize.exporters import NOBODY, mysql_exporter, node_exporter
from sim.documented.render.kustomize.services import monitored_labels
from sim.documented.render.yaml_text import yaml_text
from sim.documented.servers.alertmanager.plan import SLACK_TEXT, format_hours
from sim.documented.servers.prometheus.plan import alert_rules
from sim.documented.topology.plan.draft import secret_name
from sim.documented.topology.plan.monitored import monitor_name
from sim.support.quantities import format_duration, format_memory
from sim.topology.model import AlertRoute, ScrapeJob, Topology
from sim.topology.plan.model import Plan, ServerSpec
from sim.topology.plan.pod_labels import APP, NAME, PART

_VERSION = "monitoring.coreos.com/v1"
_KUBELET = {
    "port": "https-metrics",
    "scheme": "https",
    "bearerTokenFile": "/var/run/secrets/kubernetes.io/serviceaccount/token",
    "tlsConfig": {"insecureSkipVerify": True},
}
"""The operator maintains one Service for all kubelets. Most of them have self-signed certificates."""
_PORTS: dict[str, tuple[Object, ...]] = {"kube-state-metrics": ({"port": "http"}, {"port": "http-metrics"})}
"""The port names of an exporter whose chart and manifests name its port differently."""


def monitoring_objects(plan: Plan, topology: Topology) -> list[Object]:
    return [
        *_prometheus(plan, topology),
        *_alertmanager(plan, topology),
        *mysql_exporter(plan.of_kind("mysql-exporter")[0], topology),
        *node_exporter(plan.of_kind("node-exporter")[0], topology),
        *(
            monitor
            for job in topology.monitoring.prometheus.scrape_jobs
            if topology.ingress or job.target != "ingress"
            for monitor in _monitors(topology, job)
        ),
        _object(
            topology,
            "PrometheusRule",
            "documented",
            yaml.safe_load(alert_rules(topology.monitoring.prometheus.rules)),
        ),
    ]


def board_objects(topology: Topology) -> list[Object]:
    """Grafana's sidecar loads every ConfigMap with this label."""
    if topology.observability.grafana is None:
        return []
    return [
        kubernetes_object(
            "ConfigMap",
            "v1",
            PurePosixPath(file).stem,
            labels={**recommended_labels(topology.name, "grafana", "monitoring"), "grafana_dashboard": "1"},
            namespace=topology.monitoring.namespace,
            data={file: text},
        )
        for file, text in board_files(topology).items()
    ]


def database_probes(plan: Plan, topology: Topology) -> list[Object]:
    """One exporter scrapes every MySQL server; their names contain the environment's namespace."""
    exporter, monitoring = topology.monitoring.mysql_exporter, topology.monitoring
    hosts = [f"{server.aliases[-1]}:{server.ports[0].number}" for server in plan.of_kind("mysql")]
    return [
        _object(
            topology,
            "Probe",
            job.name,
            {
                "jobName": job.name,
                "interval": format_duration(job.interval_s),
                "prober": {
                    "url": f"{exporter.name}.{monitoring.namespace}.svc.{plan.cluster_domain}:{exporter.port}",
                    "path": job.path,
                },
                "targets": {"staticConfig": {"static": hosts}},
            },
        )
        for job in monitoring.prometheus.scrape_jobs
        if job.target == "databases" and hosts
    ]


def _object(topology: Topology, kind: str, name: str, spec: Object) -> Object:
    labels = recommended_labels(topology.name, name, "monitoring")
    return kubernetes_object(kind, _VERSION, name, labels=labels, namespace=topology.monitoring.namespace, spec=spec)


def _claim(size_bytes: int) -> Object:
    request = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": format_memory(size_bytes)}}}
    return {"volumeClaimTemplate": {"spec": request}}


def _image(server: ServerSpec) -> Object:
    """The operator chooses its flags by the version."""
    version = server.image.version
    return {"image": server.image.reference, **({"version": f"v{version}"} if version != "0" else {})}


def _service(topology: Topology, name: str, selector: Object, port: int) -> Object:
    return kubernetes_object(
        "Service",
        "v1",
        name,
        labels=recommended_labels(topology.name, name, "monitoring"),
        namespace=topology.monitoring.namespace,
        spec={"selector": selector, "ports": [{"name": "web", "port": port, "targetPort": "web"}]},
    )


def _prometheus(plan: Plan, topology: Topology) -> list[Object]:
    """Prometheus discovers targets through the Kubernetes API; it may only list them and scrape kubelets."""
    monitoring, prometheus = topology.monitoring, topology.monitoring.prometheus
    server = plan.of_kind("prometheus")[0]
    name = prometheus.name
    namespace = monitoring.namespace
    spec = {
        **_image(server),
        "replicas": prometheus.replicas,
        "retention": format_duration(prometheus.retention_s),
        "storage": _claim(prometheus.storage_bytes),
        "resources": resources(server.requests, server.limits),
        "serviceAccountName": name,
        "securityContext": pod_security(NOBODY),
        "serviceMonitorSelector": {},
        "probeSelector": {},
        "ruleSelector": {},
        "alerting": {"alertmanagers": [{"namespace": namespace, "name": monitoring.alertmanager.name, "port": "web"}]},
    }
    role = f"{namespace}-{name}"
    read = ["get", "list", "watch"]
    return [
        kubernetes_object("ServiceAccount", "v1", name, namespace=namespace),
        kubernetes_object(
            "ClusterRole",
            "rbac.authorization.k8s.io/v1",
            role,
            rules=[
                {"apiGroups": [""], "resources": ["services", "endpoints", "pods"], "verbs": read},
                {"apiGroups": [""], "resources": ["nodes/metrics"], "verbs": ["get"]},
                {"apiGroups": ["discovery.k8s.io"], "resources": ["endpointslices"], "verbs": read},
            ],
        ),
        kubernetes_object(
            "ClusterRoleBinding",
            "rbac.authorization.k8s.io/v1",
            role,
            roleRef={"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": role},
            subjects=[{"kind": "ServiceAccount", "name": name, "namespace": namespace}],
        ),
        _object(topology, "Prometheus", name, spec),
        _service(topology, name, {NAME: "prometheus", "prometheus": name}, prometheus.port),
    ]


def _alertmanager(plan: Plan, topology: Topology) -> list[Object]:
    alertmanager = topology.monitoring.alertmanager
    server = plan.of_kind("alertmanager")[0]
    name = alertmanager.name
    spec = {
        **_image(server),
        "replicas": alertmanager.replicas,
        "retention": format_hours(alertmanager.retention_s),
        "storage": _claim(alertmanager.storage_bytes),
        "securityContext": pod_security(NOBODY),
        "automountServiceAccountToken": False,
        "configSecret": f"{name}-config",
        **({"resources": found} if (found := resources(server.requests, server.limits)) else {}),
    }
    return [
        _notifications(topology, f"{name}-config"),
        _object(topology, "Alertmanager", name, spec),
        _service(topology, name, {NAME: "alertmanager", "alertmanager": name}, alertmanager.port),
    ]


def _notifications(topology: Topology, name: str) -> Object:
    """The documented routes. Receiver addresses come from the vault, since the document names none."""
    routes = topology.monitoring.alertmanager.routes
    names: dict[str, None] = {}

    def vault(*parts: str) -> str:
        found = secret_name("alertmanager", *(part.replace(".", "-") for part in parts))
        names[found] = None
        return f"{{{{ .{found} }}}}"

    def receiver(route: AlertRoute) -> Object:
        found: Object = {"name": route.receiver}
        for channel in route.channels:
            if channel == "email":
                found["email_configs"] = [{"to": vault(route.receiver, "email"), "send_resolved": True}]
            elif channel == "slack":
                # The raw string protects Alertmanager's own template from the templating that fills in the credentials.
                slack = {"api_url": vault(route.receiver, "slack-url"), "text": f"{{{{ `{SLACK_TEXT}` }}}}"}
                found["slack_configs"] = [{**slack, "send_resolved": True}]
            else:
                found["webhook_configs"] = [{"url": vault(route.receiver, "webhook-url"), "send_resolved": True}]
        return found

    config: Object = {
        "route": {
            "receiver": routes[-1].receiver,
            "group_by": ["alertname"],
            "routes": [{"receiver": route.receiver, "matchers": [f'severity="{route.severity}"']} for route in routes],
        },
        "receivers": [receiver(route) for route in routes],
    }
    if any("email" in route.channels for route in routes):
        words = ("smarthost", "from", "auth_username", "auth_password")
        config = {"global": {f"smtp_{word}": vault("smtp", word) for word in words}, **config}
    template = {"alertmanager.yaml": yaml_text(config)}
    return external_secret(
        topology, name, {name: name for name in names}, namespace=topology.monitoring.namespace, template=template
    )


def _monitors(topology: Topology, job: ScrapeJob) -> list[Object]:
    """A ServiceMonitor for each job, but databases have Probes in the overlays and the certificate monitor is local."""
    monitoring, store, broker = topology.monitoring, topology.object_store, topology.broker
    documented = topology.observability.service_monitor
    selector: dict[str, str]
    namespaces: list[str] = [monitoring.namespace]
    endpoint: dict[str, Any] = {"path": job.path, "interval": format_duration(job.interval_s)}
    match job.target:
        case "microservices":
            # All Services use the same name for their metrics port, whatever its number.
            selector = monitored_labels(topology)
            namespaces = _main_namespaces(topology)
            endpoint["port"] = "metrics"
            if documented is not None:
                interval = format_duration(documented.interval_s)
                endpoint = {"port": documented.port_name, "path": documented.path, "interval": interval}
        case "broker":
            selector, namespaces = {NAME: broker.name, PART: "rabbitmq"}, [broker.namespace]
            endpoint["port"] = "prometheus"  # as its operator calls it
        case "object-store":
            selector, namespaces = {APP: store.name}, [store.namespace]
            endpoint["port"] = "s3"
        case "node" | "ingress":
            found, namespace = monitoring.node_exporter.name, monitoring.namespace
            if topology.ingress and job.target == "ingress":
                found, namespace = topology.ingress.controller, topology.ingress.namespace
            selector, namespaces = {NAME: found}, [namespace]
            endpoint["port"] = "metrics"
        case "prometheus" | "alertmanager":
            part = monitoring.prometheus if job.target == "prometheus" else monitoring.alertmanager
            selector = {NAME: part.name}
            endpoint["port"] = "web"
        case "kube-state-metrics" | "kubelet":
            is_kubelet = job.target == "kubelet"
            selector, namespaces = {NAME: job.target}, ["kube-system"] if is_kubelet else namespaces
            endpoint |= {"honorLabels": True, **(_KUBELET if is_kubelet else {})}
        case "databases" | "certificates":
            return []
    spec = {
        "namespaceSelector": {"matchNames": namespaces},
        "selector": {"matchLabels": selector},
        "endpoints": [endpoint | port | _job_label(job) for port in _PORTS.get(job.target, ({},))],
    }
    return [_object(topology, "ServiceMonitor", monitor_name(topology, job), spec)]


def _job_label(job: ScrapeJob) -> Object:
    """The operator calls a job like its Service, and these Services have other names than the documented jobs."""
    renamed = job.target in {"broker", "node", "ingress"}
    return {"relabelings": [{"action": "replace", "targetLabel": "job", "replacement": job.name}]} if renamed else {}


def _main_namespaces(topology: Topology) -> list[str]:
    own = [namespace.name for namespace in topology.namespaces if namespace.role == "main"]
    return list(dict.fromkeys([*own, *(environment.namespace for environment in topology.environments.values())]))
