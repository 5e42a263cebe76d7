"""MySQL Router's configuration, and the part of an InnoDB cluster's metadata schema that it reads."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Final

from sim.documented.servers.mysql.plan import METADATA_SCHEMA
from sim.documented.servers.mysql_cluster.configuration import ACCOUNT, ACCOUNT_SECRET, GROUP_NAME
from sim.topology.plan.model import FileSpec

WRITE_PORT, READ_PORT = 6446, 6447

_GIVEN: Final = "/etc/sim-router"
_OWN: Final = "/tmp/router"  # noqa: S108 - the container's own
_CLUSTER: Final = "sim"
_KEYRING: Final = f"{_OWN}/keyring --master-key-file={_OWN}/master-key"

# The router rewrites its state file, and takes its password only from a keyring.
_SCRIPT: Final = f"""\
umask 077; rm -rf {_OWN}; mkdir {_OWN}; cp {_GIVEN}/state.json {_OWN}
mysqlrouter_keyring init {_KEYRING}
mysqlrouter_keyring set {_KEYRING} {ACCOUNT} password < {_GIVEN}/password
exec mysqlrouter --config {_GIVEN}/router.conf
"""
COMMAND: Final = ("sh", "-ec", _SCRIPT)

# The time-outs are short, because a frozen member hides the new primary from the router for that long. Errors are not
# limited: all clients on this machine have one address, and a readiness probe that hangs up counts as an error.
_SETTINGS: Final = f"""\
[DEFAULT]
logging_folder =
keyring_path = {_OWN}/keyring
master_key_path = {_OWN}/master-key
dynamic_state = {_OWN}/state.json

[logger]
level = INFO

[metadata_cache:{_CLUSTER}]
cluster_type = gr
metadata_cluster = {_CLUSTER}
router_id = 1
user = {ACCOUNT}
ttl = 0.5
connect_timeout = 2
read_timeout = 2

[routing:primary]
bind_address = 0.0.0.0
bind_port = {WRITE_PORT}
protocol = classic
destinations = metadata-cache://{_CLUSTER}/?role=PRIMARY
routing_strategy = first-available
max_connect_errors = 4294967295

[routing:secondaries]
bind_address = 0.0.0.0
bind_port = {READ_PORT}
protocol = classic
destinations = metadata-cache://{_CLUSTER}/?role=SECONDARY
routing_strategy = round-robin-with-fallback
max_connect_errors = 4294967295
"""


def files(seeds: Sequence[str]) -> tuple[FileSpec, ...]:
    """``seeds`` are the members as ``host:port``. The router uses them once, and then the metadata's addresses."""
    cache = {"group-replication-id": GROUP_NAME, "cluster-metadata-servers": [f"mysql://{seed}" for seed in seeds]}
    return (
        FileSpec(f"{_GIVEN}/router.conf", _SETTINGS),
        FileSpec(f"{_GIVEN}/state.json", json.dumps({"version": "1.0.0", "metadata-cache": cache})),
        FileSpec(f"{_GIVEN}/password", f"${{{ACCOUNT_SECRET}}}\n"),
    )


def metadata_sql() -> str:
    """Statements for the primary of a complete group, which record its members. They can be repeated."""
    cluster = f"'{GROUP_NAME}' AS cluster_id, '{_CLUSTER}' AS cluster_name, 'gr' AS cluster_type"
    tables: Mapping[str, str] = {
        "v2_instances": "mysql_server_uuid CHAR(36) PRIMARY KEY, instance_id INT, cluster_id CHAR(36), "
        "label TEXT, address TEXT, endpoint TEXT, xendpoint TEXT, attributes JSON",
        "v2_routers": "router_id INT PRIMARY KEY, router_name TEXT, address TEXT, version TEXT, "
        "last_check_in TIMESTAMP NULL, attributes JSON, options JSON, cluster_id CHAR(36), clusterset_id CHAR(36)",
        # The router also asks whether the cluster belongs to a ClusterSet.
        "v2_cs_members": "cluster_id CHAR(36) PRIMARY KEY, clusterset_id CHAR(36), member_role TEXT, invalidated INT",
    }
    views: Mapping[str, str] = {
        "schema_version": "2 AS major, 2 AS minor, 0 AS patch",
        "v2_gr_clusters": f"{cluster}, '{GROUP_NAME}' AS group_name, JSON_OBJECT() AS router_options",
        "v2_this_instance": cluster,
        "v2_router_options": "1 AS router_id, JSON_OBJECT() AS router_options",
    }
    address = "CONCAT(member_host, ':', member_port)"
    number = "ROW_NUMBER() OVER (ORDER BY member_host)"
    member = f"member_id, {number}, '{GROUP_NAME}', {address}, {address}, {address}, NULL, '{{}}'"
    router = f"router_id = 1, router_name = '', address = '', attributes = '{{}}', cluster_id = '{GROUP_NAME}'"
    statements = (
        f"CREATE DATABASE IF NOT EXISTS {METADATA_SCHEMA}",
        f"USE {METADATA_SCHEMA}",
        *(f"CREATE TABLE IF NOT EXISTS {name} ({columns})" for name, columns in tables.items()),
        *(f"CREATE OR REPLACE VIEW {name} AS SELECT {columns}" for name, columns in views.items()),
        f"REPLACE INTO v2_routers SET {router}",
        f"REPLACE INTO v2_instances SELECT {member} FROM performance_schema.replication_group_members",  # noqa: S608 - constants
    )
    return ";\n".join(statements)
