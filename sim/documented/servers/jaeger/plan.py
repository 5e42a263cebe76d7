"""Jaeger, which keeps the traces in memory (section 9), or a small receiver of this project in its place."""

from __future__ import annotations

from typing import Final

from sim.documented.topology.plan.draft import PlanDraft
from sim.documented.topology.plan.monitored import http_check, monitoring_server
from sim.support.marked_yaml import dump_yaml
from sim.topology.plan.model import FileSpec, PortSpec, ServerSpec

KIND: Final = "jaeger"
OTLP_PORT: Final = 4318
"""OTLP over HTTP, as registered for it."""
_CONFIG: Final = "/etc/jaeger/config.yaml"
_MOST_TRACES: Final = 20_000


def plan_jaeger(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    """None for a topology without it."""
    documented = draft.topology.servers.get(KIND)
    if documented is None:
        return ()
    image, port = draft.images[KIND], documented.port
    stand_in = image.software != KIND
    if stand_in:
        draft.add_deviation(
            documented.name,
            f"{image.software} {image.version} receives and shows traces in place of Jaeger",
            image.reason or "no Jaeger image is available",
            documented.section,
        )
    own = ("python3", "-m", "sim.services.trace_store", str(OTLP_PORT), str(port))
    server = monitoring_server(
        draft,
        documented.name,
        documented.name,
        kind=KIND,
        image=image,
        command=own if stand_in else ("/cmd/jaeger/jaeger-linux", "--config", _CONFIG),
        files=() if stand_in else (FileSpec(_CONFIG, _configuration(port)),),
        ports=(PortSpec("http", port), PortSpec("otlp", OTLP_PORT)),
        resources=documented.resources,
        section=documented.section,
        healthcheck=http_check(port, "/api/services") if stand_in else None,  # its own image has no shell
        confined=stand_in,
        start_cost_cpu_s=0.4,
    )
    return (server,)


def otlp_endpoint(draft: PlanDraft) -> str:
    """Where this stack's services send their spans; empty where nothing receives them."""
    documented = draft.topology.servers.get(KIND)
    if documented is None or not draft.runs(documented.name):
        return ""
    host = draft.names(documented.name, draft.topology.monitoring.namespace)[-1]
    return f"http://{host}:{OTLP_PORT}"


def _configuration(port: int) -> str:
    """Everything in memory; the oldest traces are evicted."""
    return dump_yaml(
        {
            "service": {
                "extensions": ["jaeger_storage", "jaeger_query"],
                "pipelines": {
                    "traces": {"receivers": ["otlp"], "processors": ["batch"], "exporters": ["jaeger_storage_exporter"]}
                },
            },
            "extensions": {
                "jaeger_storage": {"backends": {"memory": {"memory": {"max_traces": _MOST_TRACES}}}},
                "jaeger_query": {"storage": {"traces": "memory"}, "http": {"endpoint": f"0.0.0.0:{port}"}},
            },
            "receivers": {"otlp": {"protocols": {"http": {"endpoint": f"0.0.0.0:{OTLP_PORT}"}}}},
            "processors": {"batch": {"timeout": "200ms"}},
            "exporters": {"jaeger_storage_exporter": {"trace_storage": "memory"}},
        }
    )


PLANNERS = {"jaeger": plan_jaeger}
