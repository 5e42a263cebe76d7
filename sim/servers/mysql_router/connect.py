"""The InnoDB cluster's router on a running stack."""

from __future__ import annotations

from sim.servers.live import Live
from sim.servers.mysql.readiness import login_probe
from sim.servers.mysql_cluster.connect import client
from sim.servers.mysql_cluster.data import ClusterPart

LIVE = Live(probe=login_probe, client=client, data=ClusterPart)
