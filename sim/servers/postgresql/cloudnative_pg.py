"""CloudNativePG's ``Cluster``."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from sim.servers.discovered.operator import Operator, SecretAccount
from sim.servers.postgresql.inspection import SUPERUSER
from sim.support.marked_yaml import Plain
from sim.support.plain import at, entries

_COPYING = ("recovery", "pg_basebackup")
_OUTSIDE = ("backup", "plugins", "externalClusters", "replica")
_OF_VOLUMES = ("storageClass", "storageClassName", "volumeName", "selector", "dataSource", "dataSourceRef")


def _accounts(name: str, spec: Plain) -> Iterator[SecretAccount]:
    bootstrap = next(filter(None, (at(spec, "bootstrap", method) for method in ("initdb", *_COPYING))), None)
    database = str(at(bootstrap, "database") or "app")
    secret = at(bootstrap, "secret", "name")
    yield SecretAccount(str(secret or f"{name}-app"), str(at(bootstrap, "owner") or database), database, not secret)
    if secret := at(spec, "superuserSecret", "name"):
        yield SecretAccount(str(secret), SUPERUSER)
    for role in entries(at(spec, "managed", "roles")):
        if secret := at(role, "passwordSecret", "name"):
            yield SecretAccount(str(secret), str(at(role, "name")))


def _adapt(spec: dict[str, Any]) -> Iterator[str]:
    for method, source in _remove(spec.get("bootstrap"), *_COPYING).items():
        spec["bootstrap"]["initdb"] = _remove(source, "database", "owner", "secret")
        yield f"bootstrap.{method} replaced by initdb: the database starts empty"
    if _remove(at(spec, "bootstrap", "initdb"), "import"):
        yield "bootstrap.initdb.import dropped: the database starts empty"
    if outside := _remove(spec, *_OUTSIDE):
        yield f"{', '.join(outside)} dropped: nothing is archived to or read from another place"
    placement = _remove(spec.get("affinity"), "nodeSelector", "nodeAffinity")
    if placement := placement | _remove(spec, "priorityClassName", "schedulerName"):
        yield f"{', '.join(placement)} dropped: this cluster has other nodes and classes"
    tablespaces = (at(tablespace, "storage") for tablespace in entries(spec.get("tablespaces")))
    for storage in (spec.get("storage"), spec.get("walStorage"), *tablespaces):
        if volume := _remove(storage, *_OF_VOLUMES) | _remove(at(storage, "pvcTemplate"), *_OF_VOLUMES):
            yield f"{', '.join(volume)} dropped: PVCs get new volumes of the cluster's default class"


def _remove(holder: object, *keys: str) -> dict[str, Any]:
    """Returns what was there. No API server has checked that ``holder`` is a mapping."""
    return {key: holder.pop(key) for key in keys if key in holder} if isinstance(holder, dict) else {}


OPERATOR = Operator(
    "postgresql.cnpg.io",
    "Cluster",
    "instances",
    write_service_suffix="-rw",
    accounts=_accounts,
    adapt=_adapt,
    replication_fix="Set spec.postgresql.synchronous to {method: any, number: 1, dataDurability: required}, with 3 "
    "instances or more. Each commit then waits for a replica.",
    single_pod_fix="Set spec.instances to 3, with spec.postgresql.synchronous: {method: any, number: 1}. Or accept the "
    "downtime, and set spec.enablePDB to false, so that its node can be drained.",
    fixes={
        "server-open-to-cluster": "Add a NetworkPolicy for the label cnpg.io/cluster. Admit its clients to port 5432, "
        "the operator to port 8000, and its own pods to both.",
        "service-interrupted": "Leave spec.enablePDB on, lower spec.failoverDelay and spec.smartShutdownTimeout, and "
        "keep one more replica than spec.postgresql.synchronous waits for.",
    },
)
