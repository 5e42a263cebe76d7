"""Prometheus: two replicas that scrape the servers of this stack, with the documented alert rules (section 9)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from sim.documented.servers.alert_sink.plan import HTTP_PORT, SINK, requested_state_metrics
from sim.documented.servers.certificate_monitor.plan import MONITOR
from sim.documented.servers.object_store.plan import metrics_endpoint
from sim.documented.servers.rabbitmq.plan import node_names
from sim.documented.servers.service.plan import ServicePod, service_pods
from sim.documented.topology.plan.draft import PlanDraft
from sim.documented.topology.plan.monitored import http_check, monitoring_server, replica_names
from sim.servers.traefik.entry_points import KIND as TRAEFIK
from sim.support.marked_yaml import dump_yaml
from sim.support.quantities import format_duration
from sim.topology.model import AlertRule, ScrapeJob
from sim.topology.plan.model import FileSpec, PortSpec, ServerSpec


def plan_prometheuses(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    prometheus = draft.topology.monitoring.prometheus
    _declare_differences(draft)
    files = (
        FileSpec("/etc/prometheus/prometheus.yml", prometheus_configuration(draft)),
        FileSpec("/etc/prometheus/rules.yml", alert_rules(prometheus.rules)),
    )
    return tuple(
        monitoring_server(
            draft,
            name,
            prometheus.name,
            kind="prometheus",
            image=draft.images["prometheus"],
            command=(
                "prometheus",
                "--config.file=/etc/prometheus/prometheus.yml",
                "--storage.tsdb.path=/prometheus",
                f"--storage.tsdb.retention.time={format_duration(prometheus.retention_s)}",
                f"--web.listen-address=:{prometheus.port}",
            ),
            files=files,
            ports=(PortSpec("http", prometheus.port),),
            resources=prometheus.resources,
            section=prometheus.section,
            data_path="/prometheus",
            persistent=draft.persistent,
            healthcheck=http_check(prometheus.port, "/-/ready"),
            start_cost_cpu_s=0.6,
        )
        for name in replica_names(prometheus.name, prometheus.replicas)
    )


def _declare_differences(draft: PlanDraft) -> None:
    prometheus = draft.topology.monitoring.prometheus
    declare = draft.differences_of(prometheus.name, prometheus.section)
    declare.departure(
        "the topology's alert rules, evaluated every 15 s",
        "the document describes its alerts in words; the operator would evaluate them every 30 s",
        *("global.evaluation_interval=15s", "rule_files", "file rules.yml"),
    )
    declare.departure(
        "the targets of the topology's scrape jobs and the Alertmanagers are listed instead of discovered",
        "there is no operator to read ServiceMonitors",
        *("scrape_configs", "alerting.alertmanagers"),
    )
    declare.plumbing("its paths and port", "config.file", "storage.tsdb.path", "web.listen-address")


def alert_rules(rules: tuple[AlertRule, ...]) -> str:
    return dump_yaml(
        {
            "groups": [
                {
                    "name": "documented",
                    "rules": [
                        {
                            "alert": rule.name,
                            "expr": rule.expr,
                            "for": format_duration(rule.for_s) if rule.for_s else "0s",
                            "labels": {"severity": rule.severity},
                            "annotations": {
                                "summary": rule.summary,
                                **({"runbook_url": rule.runbook} if rule.runbook else {}),
                            },
                        }
                        for rule in rules
                    ],
                }
            ]
        }
    )


def prometheus_configuration(draft: PlanDraft) -> str:
    monitoring = draft.topology.monitoring
    alertmanager = monitoring.alertmanager
    jobs = [_scrape_config(draft, job) for job in monitoring.prometheus.scrape_jobs]
    alert_targets = [
        f"{name}.{alertmanager.name}.{monitoring.namespace}.svc.{draft.topology.cluster_domain}:{alertmanager.port}"
        for name in replica_names(alertmanager.name, alertmanager.replicas)
        if draft.runs(name)
    ]
    return dump_yaml(
        {
            "global": {"scrape_interval": "30s", "evaluation_interval": "15s"},
            "rule_files": ["/etc/prometheus/rules.yml"],
            "alerting": {"alertmanagers": [{"static_configs": [{"targets": alert_targets}]}]},
            "scrape_configs": [job for job in jobs if job is not None],
        }
    )


def _scrape_config(draft: PlanDraft, job: ScrapeJob) -> dict[str, Any] | None:
    """None for a job whose targets this stack does not run: an empty job would look like monitoring coverage."""
    topology, monitoring = draft.topology, draft.topology.monitoring
    domain = topology.cluster_domain
    config: dict[str, Any] = {
        "job_name": job.name,
        "scrape_interval": format_duration(job.interval_s),
        "metrics_path": job.path,
    }
    monitored = f"{monitoring.namespace}.svc.{domain}"
    configs: list[dict[str, Any]] = []
    match job.target:
        case "broker":
            broker = topology.broker
            nodes = f"{broker.name}-nodes.{broker.namespace}"
            targets = [f"{name}.{nodes}:{job.port}" for name in node_names(draft) if draft.runs(name)]
            config["relabel_configs"] = [_first_label_as("pod")]
        case "databases":
            targets = [
                f"{d.deployment}.{draft.environment.namespace}.svc.{domain}:{topology.database_server.port}"
                for d in topology.databases.values()
                if draft.runs(d.deployment) and draft.runs(monitoring.mysql_exporter.name)
            ]
            config["relabel_configs"] = [
                {"source_labels": ["__address__"], "target_label": "__param_target"},
                {"source_labels": ["__param_target"], "regex": r"([^.]+)\..*", "target_label": "instance"},
                {
                    "target_label": "__address__",
                    "replacement": f"{monitoring.mysql_exporter.name}.{monitored}:{job.port}",
                },
            ]
        case "object-store":
            store = topology.object_store
            port, path = metrics_endpoint(draft.images["object-store"], store.api_port, job.path)
            config["metrics_path"] = path
            targets = [f"{store.name}.{store.namespace}.svc.{domain}:{port}"] if draft.runs(store.name) else []
        case "node":
            exporter = monitoring.node_exporter.name
            targets = [f"{exporter}.{monitored}:{job.port}"] if draft.runs(exporter) else []
        case "ingress":
            controller, ingress = topology.servers.get(TRAEFIK), topology.ingress
            targets = (
                [f"{controller.name}.{ingress.namespace}.svc.{domain}:{job.port}"]
                if controller and ingress and draft.runs(controller.name)
                else []
            )
        case "certificates":
            targets = [f"{MONITOR}.{monitored}:{job.port}"] if draft.requested(MONITOR) else []
        case "prometheus" | "alertmanager":
            part = monitoring.prometheus if job.target == "prometheus" else monitoring.alertmanager
            pods = [pod for pod in replica_names(part.name, part.replicas) if draft.runs(pod)]
            targets = [f"{pod}.{part.name}.{monitored}:{job.port}" for pod in pods]
            config["relabel_configs"] = [_first_label_as("pod")]
        case "microservices":
            # One target per pod, as a ServiceMonitor discovers them, labelled with the names of the pod and its
            # Service.
            targets = []
            configs = _by_path(job, service_pods(draft))
            config["relabel_configs"] = [
                _first_label_as("instance"),
                _first_label_as("pod"),
                {"source_labels": ["__address__"], "regex": r"[^.]+\.([^.]+)\..*", "target_label": "service"},
            ]
        case "kube-state-metrics" | "kubelet":
            # The alert sink stands in for the kubelet, and for kube-state-metrics in a stack without it. honor_labels
            # keeps the labels of the pods, as in a cluster.
            own = requested_state_metrics(draft) if job.target == "kube-state-metrics" else None
            name, port = (own.name, own.port) if own else (SINK, HTTP_PORT)
            targets = [f"{name}.{monitored}:{port}"] if draft.runs(name) else []
            config["honor_labels"] = True
    config["static_configs"] = configs or [{"targets": targets}]
    return config if configs or targets else None


def _first_label_as(label: str) -> dict[str, Any]:
    """Name a target by its pod, the first part of its DNS name, as a ServiceMonitor does."""
    return {"source_labels": ["__address__"], "regex": r"([^.]+)\..*", "target_label": label}


def _by_path(job: ScrapeJob, pods: Sequence[ServicePod]) -> list[dict[str, Any]]:
    """Group targets by metrics path. A path that differs from the job's is set with the label ``__metrics_path__``."""
    found: dict[str, list[str]] = {}
    for pod in pods:
        found.setdefault(pod.metrics_path, []).append(f"{pod.host}:{pod.metrics_port}")
    return [
        {"targets": targets} if path == job.path else {"targets": targets, "labels": {"__metrics_path__": path}}
        for path, targets in found.items()
    ]


PLANNERS = {"prometheus": plan_prometheuses}
