"""kube-state-metrics on a running stack."""

from __future__ import annotations

from sim.servers.exporters.connect import client
from sim.servers.live import Live

LIVE = Live(client=client)
