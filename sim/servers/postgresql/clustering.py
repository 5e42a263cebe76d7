"""Standbys of PostgreSQL in anybody's manifests."""

from __future__ import annotations

from sim.servers.discovered.clustering import Clustering

CLUSTERING = Clustering(
    follows=(
        r"\bpg_basebackup\b(?:[^\n]|\\\n)*?(?:\s-h\s*|\s--host |\bhost=)(\S+)|\bprimary_conninfo\b.*?\bhost=(\S+)"
        r"|^(?:POSTGRES(?:QL)?_MASTER|REPMGR_PRIMARY)_HOST=(.*)"
    ),
    manages_itself=r"^REPMGR_|\brepmgrd\b|patroni|pg_autoctl|\bpg_ctl\b.*\bpromote\b|\bpg_promote\b",
    monitor_sign=r"target_?(?:session_attrs|ServerType)",
    rejected_write=r"cannot execute [A-Z ]+ in a read-only transaction",
    fencing_fix="Set synchronous_standby_names, so that a primary without a standby acknowledges no commit.",
)
