"""The alert sink: a test receiver for Alertmanager's notifications, which the topology does not have."""

from __future__ import annotations

from sim.documented.topology.plan.draft import PlanDraft
from sim.documented.topology.plan.monitored import monitoring_server
from sim.topology.model import Exporter, Resources
from sim.topology.plan.model import PortSpec, ServerSpec

SINK = "alert-sink"
HTTP_PORT = 8080
SMTP_PORT = 1025


def plan_alert_sink(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    """A test receiver, not in the topology: it replaces the mail server, Slack and the webhook, and records messages.

    It also measures containers in place of the kubelet, and serves them as a Kubernetes API to kube-state-metrics. In a
    stack without that server it exports their restarts itself.
    """
    if requested_state_metrics(draft) is None:
        draft.add_deviation(
            SINK,
            "it exports the restarts of containers in place of kube-state-metrics",
            "that server is optional (sim up --with kube-state-metrics)",
            "9",
        )
    return (
        monitoring_server(
            draft,
            SINK,
            SINK,
            kind="alert-sink",
            image=draft.images["alert-sink"],
            command=("python3", "/srv/sink.py"),
            files=(),
            ports=(PortSpec("http", HTTP_PORT), PortSpec("smtp", SMTP_PORT, published=False)),
            resources=Resources(),
            section="9",
            healthcheck=None,
            reads_control_groups=True,
            start_cost_cpu_s=0.4,
        ),
    )


def requested_state_metrics(draft: PlanDraft) -> Exporter | None:
    """The topology's kube-state-metrics, if this stack runs it."""
    documented = draft.topology.monitoring.kube_state_metrics
    return documented if documented and draft.requested(documented.name) else None


PLANNERS = {"alert-sink": plan_alert_sink}
