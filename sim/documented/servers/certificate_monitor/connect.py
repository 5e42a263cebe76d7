"""The monitor of certificates on a running stack."""

from __future__ import annotations

from sim.documented.servers.exporters.connect import client
from sim.documented.servers.live import Live

LIVE = Live(client=client)
