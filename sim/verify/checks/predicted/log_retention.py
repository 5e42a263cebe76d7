"""A server's log against the size of its PVC. It is not drilled: sim's cluster does not enforce that size."""

from __future__ import annotations

import math
from collections.abc import Iterator

from sim.facts import Facts
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step
from sim.servers.discovered.capacity import DAY_S, KeptLog, size_text
from sim.servers.discovered.tuning import with_all_flags
from sim.support.wording import counted
from sim.verify.checks.outcome import not_checked

LOG_FILLS_VOLUME = Rule(
    "log-fills-volume",
    Step.ACCEPTED,
    Severity.WARNING,
    "A server's log can fill its volume",
    promise="Servers' logs fit on their volumes",
    finds="A binary log, WAL, append-only file, oplog or Kafka's segments alone can fill the server's PVC, or would "
    "at 2 kB a second within their retention period. No drill measures this.",
    reason="On a full volume the server accepts no writes, and may not start again. That happens weeks after the "
    "deployment.",
    fix="Lower the log's retention, such as binlog_expire_logs_seconds or max_wal_size, or request a larger PVC.",
)
_LIGHT_LOAD_BYTES_PER_S = 2000
"""About five small commits a second. The real load is not in the manifests, so only a volume that this fills counts."""


def log_retention_results(inventory: Inventory) -> Iterator[Result]:
    for server in inventory.servers:
        log = server.store.kept_log(with_all_flags(server.container))
        volume = server.container.mount_over(log.path) if log and log.path else server.data
        if log and volume and volume.size_bytes and server.workload.replicas:
            yield _judged(server, log, volume.size_bytes, inventory)


def _judged(server: Server, log: KeptLog, volume_bytes: int, inventory: Inventory) -> Result:
    subject = server.workload.id
    pvc = f"its PVC of {size_text(volume_bytes)}"
    details: Details = {
        "aspect": log.name,
        "place": inventory.locate(subject, *server.container.path),
        "facts": Facts.about(volume_bytes, log.least_bytes, log.kept_s),
    }
    needs = f"its {log.name} takes {size_text(log.least_bytes)} ({log.why})" if log.least_bytes else log.why
    retention = _retention_text(log, volume_bytes)
    evidence = [retention] if retention else []
    if log.least_bytes >= volume_bytes:
        message = f"{needs}, which leaves no room on {pvc}"
    elif log.kept_s * _LIGHT_LOAD_BYTES_PER_S > volume_bytes:
        message = f"its {log.name} outgrows {pvc}: {retention}"
        evidence = [needs] if needs else []
    else:
        return LOG_FILLS_VOLUME.passed(subject, f"{needs} of {pvc}", *evidence, **details)
    if server.has_unread_settings:
        details |= not_checked(NotChecked.NO_ACCESS)
        return LOG_FILLS_VOLUME.unknown(subject, "sim could not read all of its settings", message, **details)
    details["fix"] = f"{log.fix}, or request a larger PVC."
    return LOG_FILLS_VOLUME.failed(subject, message, *evidence, **details)


def _retention_text(log: KeptLog, volume_bytes: int) -> str:
    """How long the log is kept, and at what rate it fills the volume. Empty if it is not kept by time."""
    if math.isinf(log.kept_s):
        return "it is never purged"
    if not log.kept_s:
        return ""
    period = counted(log.kept_s / DAY_S, "day") if log.kept_s >= DAY_S else f"{log.kept_s:.0f} s"
    return f"it is kept for {period}, so {size_text(volume_bytes / log.kept_s)} a second would fill the volume"
