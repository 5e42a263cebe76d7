"""The configuration files of Prometheus and Alertmanager, as the stack uses them."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import PurePosixPath

from sim.topology.plan.model import Plan


def render_prometheus(plan: Plan) -> Mapping[str, str]:
    """File name → content. All replicas have the same files, so each is written once."""
    return {
        PurePosixPath(file.path).name: file.content
        for server in plan.servers
        if server.kind in {"prometheus", "alertmanager"}
        for file in server.files
    }
