"""The gateway's address, for a program on this machine."""

from __future__ import annotations

from collections.abc import Mapping

from sim.topology.plan.model import LOOPBACK, ServerSpec


def variables(_server: ServerSpec, ports: Mapping[str, int], _secrets: Mapping[str, str]) -> Mapping[str, str]:
    return {"GATEWAY_URL": f"http://{LOOPBACK}:{ports['http']}"}
