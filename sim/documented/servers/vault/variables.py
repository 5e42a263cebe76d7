"""What connects ``vault`` or ``bao`` on this machine, as the store's operator."""

from __future__ import annotations

from collections.abc import Mapping

from sim.topology.plan.model import LOOPBACK, ServerSpec


def variables(server: ServerSpec, ports: Mapping[str, int], secrets: Mapping[str, str]) -> Mapping[str, str]:
    return {"VAULT_ADDR": f"http://{LOOPBACK}:{ports['http']}", "VAULT_TOKEN": secrets[server.facts["token_secret"]]}
