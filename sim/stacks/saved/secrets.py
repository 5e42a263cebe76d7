"""Generates credentials: one value per name and stack, stored only in the stack's private folder."""

from __future__ import annotations

import secrets
from collections.abc import Iterable, Mapping

from sim.servers.traefik.certificate import issue, issued
from sim.topology.plan.model import LOOPBACK, Plan

_BYTES = 16


def generate(names: Iterable[str]) -> Mapping[str, str]:
    """Name → 32 hexadecimal digits: 128 bits, and safe in SQL, INI, YAML, JSON and an Erlang cookie."""
    return {name: secrets.token_hex(_BYTES) for name in names}


def stack_secrets(plan: Plan) -> Mapping[str, str]:
    """A value for each of the plan's secrets; a server's certificate is issued for the host that it serves."""
    found = dict(generate(plan.secret_names))
    for server in plan.servers:
        if "certificate_secret" in server.facts:
            found[server.facts["certificate_secret"]] = issue(server.facts["host"])
        if "tls_secret" in server.facts:
            certificate, authority = issued(server.aliases[-1], LOOPBACK)
            found |= {server.facts["tls_secret"]: certificate, server.facts["tls_authority_secret"]: authority}
    return found
