"""MariaDB's binary log has MySQL's settings, but is off by default, and kept for ever."""

from __future__ import annotations

from sim.servers.discovered.capacity import DAY_S, KeptLog
from sim.servers.discovered.container import Container
from sim.servers.mysql.discovered.capacity import binary_log

_OF_THE_PACKAGES_S = 10 * DAY_S
"""The configuration of the official image sets expire_logs_days."""


def kept_log(container: Container) -> KeptLog | None:
    return binary_log(container, is_on=False, default_s=0 if container.is_bitnami else _OF_THE_PACKAGES_S)
