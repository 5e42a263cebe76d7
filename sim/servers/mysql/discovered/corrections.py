"""What ``--fix`` sets for MySQL and MariaDB."""

from __future__ import annotations

from sim.servers.discovered.capacity import DAY_S, GIB
from sim.servers.discovered.container import Container, parse_image
from sim.servers.discovered.corrections import Concern, Correction, Corrections
from sim.servers.mysql.discovered.capacity import variable
from sim.servers.mysql.discovered.tuning import FLUSH

_SAFE = {FLUSH: "1", "sync_binlog": "1"}


def _set(name: str, value: str, cost: str = "") -> Correction:
    return Correction(name.replace("_", "[-_]"), value, (f"--{name.replace('_', '-')}={value}",), cost)


def _flush(container: Container, _amount: int) -> list[Correction]:
    found = [_set(name, value) for name, value in _SAFE.items() if variable(container, name)]
    method = variable(container, "innodb_flush_method")
    if method and method.text == "nosync":
        found.append(_set("innodb_flush_method", "O_DIRECT"))
    return found


def _log(container: Container, volume_bytes: int) -> list[Correction]:
    """Two days of log for each GiB. The server refuses a retention that is given both in days and in seconds."""
    days = max(1, min(7, 2 * volume_bytes // GIB))
    cost = f"Binary logs older than {days} d are deleted: a replica or a point-in-time recovery cannot go back further."
    is_old = parse_image(container.image).line.partition(".")[0] in {"5", "10"}
    if is_old or variable(container, "expire_logs_days"):
        return [_set("max_binlog_size", "64M"), _set("expire_logs_days", str(days), cost)]
    return [_set("max_binlog_size", "64M"), _set("binlog_expire_logs_seconds", str(days * DAY_S), cost)]


CORRECTIONS: Corrections = {Concern.FLUSH: _flush, Concern.LOG: _log}
