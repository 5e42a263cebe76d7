"""Replicas and clusters of MySQL and MariaDB in anybody's manifests."""

from __future__ import annotations

from sim.servers.discovered.clustering import Clustering

CLUSTERING = Clustering(
    follows=r"(?:\b|^MYSQL_|^MARIADB_)(?:MASTER|SOURCE)_HOST[ \t]*=[ \t]*([^\s,]+)",
    manages_itself=r"wsrep.cluster.address|GALERA_CLUSTER_ADDRESS|group.replication.group.name|orchestrator",
    fencing_fix="Use group replication, or semisynchronous replication with a timeout longer than a failover.",
)
