"""The gateway is planned like a service."""

from __future__ import annotations

from sim.documented.servers.service.plan import plan_gateway

PLANNERS = {"gateway": plan_gateway}
