"""The InnoDB cluster's router in memory."""

from __future__ import annotations

from tests.memory.servers.model import Model
from tests.memory.servers.mysql_cluster.fake import FakeSqlCluster

MODEL = Model(client=FakeSqlCluster)
