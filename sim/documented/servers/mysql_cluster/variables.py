"""The environment variables with which a program on this machine connects to the InnoDB cluster."""

from __future__ import annotations

from collections.abc import Mapping
from urllib.parse import quote

from sim.topology.plan.model import LOOPBACK, ServerSpec


def router_variables(server: ServerSpec, ports: Mapping[str, int], secrets: Mapping[str, str]) -> Mapping[str, str]:
    """One URL leads to the primary, the other to the secondaries."""
    return {
        "MYSQL_CLUSTER_URL": _url(server, ports["mysql"], secrets),
        "MYSQL_CLUSTER_READ_URL": _url(server, ports["read-only"], secrets),
    }


def node_variables(server: ServerSpec, ports: Mapping[str, int], secrets: Mapping[str, str]) -> Mapping[str, str]:
    return {f"{server.name.replace('-', '_').upper()}_URL": _url(server, ports["mysql"], secrets)}


def _url(server: ServerSpec, port: int, secrets: Mapping[str, str]) -> str:
    facts = server.facts
    login = f"{quote(facts['user'], safe='')}:{quote(secrets[facts['password_secret']], safe='')}"
    return f"mysql://{login}@{LOOPBACK}:{port}/{facts['schema']}"
