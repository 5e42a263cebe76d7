"""kube-state-metrics (section 9), or a small exporter of this project in its place. Its API is the alert sink."""

from __future__ import annotations

from typing import Final

from sim.documented.servers.alert_sink.plan import HTTP_PORT, SINK
from sim.documented.topology.plan.draft import PlanDraft
from sim.documented.topology.plan.monitored import monitoring_server
from sim.topology.plan.model import PortSpec, ServerSpec

KIND: Final = "kube-state-metrics"


def plan_kube_state_metrics(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    """None for a topology without it."""
    monitoring = draft.topology.monitoring
    documented = monitoring.kube_state_metrics
    if documented is None:
        return ()
    image, name, port = draft.images[KIND], documented.name, documented.port
    stand_in = image.software != KIND
    if stand_in:
        draft.add_deviation(
            name,
            f"{image.software} {image.version} exports restarts, readiness, replicas and limits in place of {KIND}",
            f"the real program takes minutes to build: sim images ensure --from-source {KIND}",
            documented.section,
        )
    draft.add_deviation(
        name,
        "a pod counts as ready while its containers run and are not frozen",
        "there is no kubelet to run readiness probes",
        documented.section,
    )
    api_url = f"http://{draft.names(SINK, monitoring.namespace)[-1]}:{HTTP_PORT}"
    real = (
        "/kube-state-metrics",
        f"--apiserver={api_url}",
        "--resources=pods,deployments,statefulsets",
        f"--port={port}",
        f"--telemetry-port={port + 1}",
    )
    server = monitoring_server(
        draft,
        name,
        name,
        kind=KIND,
        image=image,
        command=("python3", "-m", "sim.services.state_metrics", api_url, str(port)) if stand_in else real,
        files=(),
        ports=(PortSpec("metrics", port),),
        resources=documented.resources,
        section=documented.section,
        confined=True,
        start_cost_cpu_s=0.3,
        after=(SINK,),  # the real program exits when its API does not answer at start
    )
    return (server,)


PLANNERS = {"kube-state-metrics": plan_kube_state_metrics}
