"""The platform's address behind TLS, for a program on this machine."""

from __future__ import annotations

from collections.abc import Mapping

from sim.topology.plan.model import ServerSpec


def variables(server: ServerSpec, ports: Mapping[str, int], _secrets: Mapping[str, str]) -> Mapping[str, str]:
    return {"INGRESS_URL": f"https://{server.facts['host']}:{ports['https']}"}
