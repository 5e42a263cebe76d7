"""The platform that the dashboard's tests show."""

from __future__ import annotations

from sim.documented.servers.planning.pods import build_plan
from sim.topology.load import load_topology
from tests.memory.images import fake_images

TOPOLOGY = load_topology()
PLAN = build_plan(TOPOLOGY, "development", fake_images(TOPOLOGY), "192.0.2.0/24")
