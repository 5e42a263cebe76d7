"""Replicas and Sentinels of Redis in anybody's manifests."""

from __future__ import annotations

import re

from sim.servers.discovered.clustering import Clustering, Monitor
from sim.servers.discovered.container import Container, Value, text_of

PORT, SENTINEL_PORT = 6379, 26379
_STARTS_SENTINEL = re.compile(
    r"(?:^|[;&\n]|\bexec |\s-\w*c )\s*(?:\S*/)?(?:redis|valkey)-sentinel\s|\s--sentinel\b|start-sentinel\.sh"
)
_WATCHES = re.compile(r"\bmonitor[ \t]+(\S+)[ \t]+(\S+)[ \t]+(?:\d+|\$\S+)[ \t]+(\d+\b|\$)")
_DOWN_AFTER_MS, _FAILOVER_TIMEOUT_MS = 30_000, 180_000
"""Sentinel's defaults."""


def is_sentinel(container: Container) -> bool:
    by_port = SENTINEL_PORT in container.ports and PORT not in container.ports
    return by_port or bool(_STARTS_SENTINEL.search(container.command_line))


def _monitors(container: Container, text: str) -> list[Monitor]:
    if container.init or not is_sentinel(container):
        return []

    def variable(name: str) -> str:
        """Of Bitnami's image."""
        return text_of(container.variable(f"REDIS_{name}", f"VALKEY_{name}"))

    def seconds(group: str, setting: str, usual_ms: int) -> float:
        found = re.search(rf"{setting}[ \t]+{re.escape(group)}[ \t]+(\d{{1,9}})\b", text)
        return (int(found[1]) if found else usual_ms) / 1000

    watched = {group: (host.strip("\"'"), quorum) for group, host, quorum in _WATCHES.findall(text)}
    if not watched:
        watched[variable("MASTER_SET")] = variable("MASTER_HOST"), variable("SENTINEL_QUORUM")
    port = text_of(container.configured("port"))
    return [
        Monitor(
            "Sentinel",
            group,
            "" if "$" in host else host,
            int(quorum) if quorum.isdecimal() else None,
            int(port) if port.isdecimal() and int(port) in container.ports else SENTINEL_PORT,
            _password(container, text),
            seconds(group, "down-after-milliseconds", _DOWN_AFTER_MS),
            2 * seconds(group, "failover-timeout", _FAILOVER_TIMEOUT_MS),
        )
        for group, (host, quorum) in watched.items()
    ]


def _password(container: Container, text: str) -> Value | None:
    """Only a candidate: the line may be about the server beside it."""
    written = re.search(r"""\brequirepass[ \t]+["']?(?:\$\{?(\w+)|([^\s"']+))""", text)
    in_text = (container.variables.get(written[1]) if written[1] else Value(written[2])) if written else None
    return container.variable("REDIS_SENTINEL_PASSWORD", "VALKEY_SENTINEL_PASSWORD") or in_text


CLUSTERING = Clustering(
    follows=(
        r"""(?<!rename-command )\b(?:replicaof|slaveof)["']?[ \t]+(?!["']?no\b["']?\s)(["']?[\w$]\S*)"""
        r"|^(?:REDIS_MASTER|VALKEY_PRIMARY)_HOST=(.*)"
    ),
    manages_itself=r"\b(?:replicaof|slaveof)\s+no\s+one",
    monitors=_monitors,
    monitor_sign=rf"sentinel|\b{SENTINEL_PORT}\b|MASTER_?(?:NAME|SET)=",
    split_fix=(
        "At startup, make each pod ask Sentinel for the primary and replicate from it. "
        "Give every pod masterauth and a stable replica-announce-ip."
    ),
    fencing_fix="Set min-replicas-to-write to 1, which ends such writes after min-replicas-max-lag.",
)
