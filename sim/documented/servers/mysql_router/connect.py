"""The InnoDB cluster's router on a running stack."""

from __future__ import annotations

from sim.documented.servers.live import Live
from sim.documented.servers.mysql_cluster.connect import client
from sim.documented.servers.mysql_cluster.data import ClusterPart

LIVE = Live(client=client, data=ClusterPart)
