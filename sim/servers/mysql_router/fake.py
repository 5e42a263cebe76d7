"""The InnoDB cluster's router in memory."""

from __future__ import annotations

from sim.servers.fake.model import Model
from sim.servers.mysql_cluster.fake import FakeSqlCluster

MODEL = Model(client=FakeSqlCluster)
