"""The certificate monitor: exports whether the authority has revoked the certificate that Traefik got by ACME.

Traefik never asks: it presents a revoked certificate until the next renewal, and its metrics do not show that.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

from sim.documented.servers.traefik import acme
from sim.documented.topology.plan.draft import PlanDraft
from sim.documented.topology.plan.monitored import monitoring_server
from sim.servers.traefik.entry_points import KIND as TRAEFIK
from sim.topology.model import Resources
from sim.topology.plan.model import FileSpec, PortSpec, ServerSpec

MONITOR: Final = "certificate-monitor"
"""Kind and name of the server."""

_PROGRAM = "/etc/certificate-monitor/exporter.py"
_AUTHORITY = "/etc/certificate-monitor/acme-server.pem"


def plan_certificate_monitor(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    """None for a topology without TLS at the ingress, or without a scrape job for it."""
    topology = draft.topology
    traefik, ingress = topology.servers.get(TRAEFIK), topology.ingress
    job = next((job for job in topology.monitoring.prometheus.scrape_jobs if job.target == "certificates"), None)
    if traefik is None or ingress is None or not ingress.tls_termination or job is None:
        return ()
    host = acme.certified_host(draft.environment)
    return (
        monitoring_server(
            draft,
            MONITOR,
            MONITOR,
            kind=MONITOR,
            image=draft.images["alert-sink"],  # for its Python
            command=("python3", _PROGRAM, str(job.port), host, str(traefik.port), acme.directory(draft), _AUTHORITY),
            files=(
                FileSpec(_PROGRAM, Path(__file__).with_name("exporter.py").read_text(encoding="utf-8")),
                FileSpec(_AUTHORITY, f"${{{acme.AUTHORITY_SECRET}}}"),
            ),
            ports=(PortSpec("metrics", job.port),),
            resources=Resources(),
            section=ingress.section,
            start_cost_cpu_s=0.2,
            after=(acme.ACME_SERVER, traefik.name),
        ),
    )


PLANNERS = {"certificate-monitor": plan_certificate_monitor}
