"""The router is planned together with its InnoDB cluster."""

from __future__ import annotations

from sim.documented.servers.mysql_cluster.plan import plan_router

PLANNERS = {"mysql-router": plan_router}
