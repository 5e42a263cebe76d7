"""Alertmanager: two replicas and three routes, whose notifications go to the test receiver (section 9)."""

from __future__ import annotations

from typing import Any

from sim.documented.servers.alert_sink.plan import HTTP_PORT, SINK, SMTP_PORT
from sim.documented.topology.plan.draft import PlanDraft
from sim.documented.topology.plan.monitored import http_check, monitoring_server, replica_names
from sim.support.marked_yaml import dump_yaml
from sim.topology.model import AlertRoute
from sim.topology.plan.model import FileSpec, PortSpec, ServerSpec

_CLUSTER_PORT = 9094
# How long Alertmanager waits before the first notification of a group. The topology gives no value; a short one keeps
# alert scenarios quick.
_GROUP_WAIT = "1s"
_GROUP_INTERVAL = "5s"
SLACK_TEXT = (
    '{{ .CommonAnnotations.summary | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" }}'
    "\n{{ .CommonAnnotations.runbook_url }}"
)
"""What stands below a message's title, which by default is nothing. All alerts of a group have the same rule."""


def plan_alertmanagers(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    alertmanager = draft.topology.monitoring.alertmanager
    _declare_differences(draft)
    names = replica_names(alertmanager.name, alertmanager.replicas)
    namespace = draft.topology.monitoring.namespace
    peers = tuple(
        f"--cluster.peer={peer}.{alertmanager.name}.{namespace}.svc.{draft.topology.cluster_domain}:{_CLUSTER_PORT}"
        for peer in names
        if draft.runs(peer)
    )
    return tuple(
        monitoring_server(
            draft,
            name,
            alertmanager.name,
            kind="alertmanager",
            image=draft.images["alertmanager"],
            command=(
                "alertmanager",
                "--config.file=/etc/alertmanager/alertmanager.yml",
                "--storage.path=/alertmanager",
                f"--data.retention={format_hours(alertmanager.retention_s)}",
                f"--web.listen-address=:{alertmanager.port}",
                f"--cluster.listen-address=0.0.0.0:{_CLUSTER_PORT}",
                # The first notification waits until gossip has settled. Two replicas on one bridge settle at once.
                "--cluster.settle-timeout=2s",
                *peers,
            ),
            files=(FileSpec("/etc/alertmanager/alertmanager.yml", _configuration(draft)),),
            ports=(
                PortSpec("http", alertmanager.port),
                PortSpec("cluster", _CLUSTER_PORT, published=False),
            ),
            resources=alertmanager.resources,
            section=alertmanager.section,
            data_path="/alertmanager",
            persistent=draft.persistent,
            healthcheck=http_check(alertmanager.port, "/-/ready"),
            start_cost_cpu_s=0.3,
            after=(SINK,),
        )
        for name in names
    )


def _declare_differences(draft: PlanDraft) -> None:
    alertmanager = draft.topology.monitoring.alertmanager
    declare = draft.differences_of(alertmanager.name, alertmanager.section)
    declare.departure(
        f"alerts are grouped by name, and sent after {_GROUP_WAIT} and then every {_GROUP_INTERVAL}",
        "the document gives no times; with the defaults of 30s and 5m, notifications come that much later",
        *("route.group_by", "route.group_wait", "route.group_interval", "cluster.settle-timeout"),
        *("route.repeat_interval=4h", "global.resolve_timeout=5m"),
    )
    declare.departure(
        "e-mail, Slack and webhook notifications go to sim's receiver, without TLS",
        "nothing may leave this machine",
        *("global.smtp_*", "receivers"),
    )
    declare.plumbing("its paths, ports and peers", "config.file", "storage.path", "*.listen-address", "cluster.peer")


def format_hours(seconds: float) -> str:
    """Format a duration in hours: Alertmanager parses Go durations, which have no unit for days."""
    return f"{seconds / 3600:g}h"


def _configuration(draft: PlanDraft) -> str:
    sink = f"{SINK}.{draft.topology.monitoring.namespace}.svc.{draft.topology.cluster_domain}"
    routes = draft.topology.monitoring.alertmanager.routes
    return dump_yaml(
        {
            "global": {
                "smtp_smarthost": f"{sink}:{SMTP_PORT}",
                "smtp_from": "alertmanager@sink.local",
                "smtp_require_tls": False,
                "resolve_timeout": "5m",
            },
            "route": {
                "receiver": routes[-1].receiver,
                "group_by": ["alertname"],
                "group_wait": _GROUP_WAIT,
                "group_interval": _GROUP_INTERVAL,
                "repeat_interval": "4h",
                "routes": [
                    {"receiver": route.receiver, "matchers": [f'severity="{route.severity}"']} for route in routes
                ],
            },
            "receivers": [_receiver(route, f"http://{sink}:{HTTP_PORT}") for route in routes],
        }
    )


def _receiver(route: AlertRoute, sink_url: str) -> dict[str, Any]:
    receiver: dict[str, Any] = {"name": route.receiver}
    for channel in route.channels:
        if channel == "email":
            receiver["email_configs"] = [{"to": f"{route.receiver}@sink.local", "send_resolved": True}]
        elif channel == "slack":
            receiver["slack_configs"] = [
                {
                    "api_url": f"{sink_url}/slack/{route.receiver}",
                    "channel": "#alerts",
                    "text": SLACK_TEXT,
                    "send_resolved": True,
                }
            ]
        else:
            receiver["webhook_configs"] = [{"url": f"{sink_url}/webhook/{route.receiver}", "send_resolved": True}]
    return receiver


PLANNERS = {"alertmanager": plan_alertmanagers}
