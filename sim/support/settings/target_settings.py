"""The key ``target``: the cluster that the manifests are for, as a saved file, as node pools, or as both."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Annotated

from msgspec import Meta, Struct

from sim.support.settings.keys import (
    Key,
    Text,
    Texts,
    keys_of,
    local_path,
    read_fields,
)
from sim.support.settings.toml_lines import KeyPath

MAX_NODES = 1_000
_Count = Annotated[int, Meta(ge=0, le=MAX_NODES)]
_Quantity = Annotated[str, Meta(pattern=r"^\d+(\.\d+)?(m|[kMGT]|[KMGT]i)?$")] | Annotated[float, Meta(ge=0)]
_Memory = Annotated[str, Meta(pattern=r"^\d+(\.\d+)?([kMGT]|[KMGT]i)$")]
_Taint = Annotated[str, Meta(pattern=r"^[\w./-]+(=[\w.-]*)?:(NoSchedule|PreferNoSchedule|NoExecute)$")]


class PoolTable(Struct, frozen=True):
    """A node pool as the file has it, with CPU and memory apart from the other resources."""

    count: Annotated[int, Key(_Count, "3", "How many nodes it has, beside those of `file`. Required.", required=True)]
    cpu: Annotated[str | float, Key(_Quantity, '"3920m"', "The allocatable CPU of one node. Required.", required=True)]
    memory: Annotated[str, Key(_Memory, '"14Gi"', "The allocatable memory of one node. Required.", required=True)]
    allocatable: Annotated[
        Mapping[str, str | float],
        Key(
            dict[str, _Quantity],
            '{pods = 58, "nvidia.com/gpu" = 1}',
            "The other resources of one node. Default: 110 pods, and ample ephemeral storage.",
        ),
    ] = {}
    zones: Annotated[
        tuple[str, ...], Key(Texts, '["eu-west-1a", "eu-west-1b"]', "Its nodes are spread evenly over these zones.")
    ] = ()
    labels: Annotated[Mapping[str, str], Key(dict[str, str], '{pool = "db"}', "The labels of each node.")] = {}
    taints: Annotated[
        tuple[str, ...], Key(list[_Taint], '["dedicated=db:NoSchedule"]', "As `kubectl taint` takes them.")
    ] = ()
    max: Annotated[
        int | None, Key(_Count, "10", "The count up to which a node autoscaler may raise it. Default: `count`.")
    ] = None


class NodePool(Struct, frozen=True, kw_only=True):
    count: int
    max_count: int
    allocatable: Mapping[str, str]
    zones: tuple[str, ...] = ()
    labels: Mapping[str, str] = {}
    taints: tuple[str, ...] = ()


class TargetSettings(Struct, frozen=True):
    """Two deployments name one target if these are equal."""

    file: Annotated[
        Path | None,
        Key(Text, '"production.json"', "The saved output of `kubectl get`, as JSON or YAML.", convert=local_path),
    ] = None
    pools: Annotated[
        tuple[NodePool, ...],
        Key(
            list[PoolTable],
            '[{count = 3, cpu = 4, memory = "14Gi"}]',
            "Node pools, in place of a file or beside it.",
            parse=_pools,
        ),
    ] = ()


def parse_target(given: object, where: KeyPath) -> TargetSettings:
    """A string in place of a table is its ``file``. Raises BadInput."""
    table = {"file": given} if isinstance(given, str) else given
    target = TargetSettings(**read_fields(TargetSettings, table, where))
    if target.file is None and not any(pool.max_count for pool in target.pools):
        raise where.error("has neither a file nor a node", "sim docs target")
    return target


def _pools(given: object, where: KeyPath) -> tuple[NodePool, ...]:
    if not isinstance(given, list):
        raise where.error("is not a list", f"pools = {keys_of(TargetSettings)['pools'].example}")
    pools = tuple(_pool(entry, where.at(index)) for index, entry in enumerate(given))
    if sum(pool.max_count for pool in pools) > MAX_NODES:
        raise where.error(f"has more than {MAX_NODES} nodes", "only the pools that your pods may run on")
    return pools


def _pool(given: object, where: KeyPath) -> NodePool:
    table = PoolTable(**read_fields(PoolTable, given, where))
    max_count = table.count if table.max is None else table.max
    if max_count < table.count:
        raise where.at("max").error("is less than count", "omit it for a pool without a node autoscaler")
    allocatable = {**table.allocatable, "cpu": table.cpu, "memory": table.memory}
    return NodePool(
        count=table.count,
        max_count=max_count,
        allocatable={resource: str(amount) for resource, amount in allocatable.items()},
        zones=table.zones,
        labels=table.labels,
        taints=table.taints,
    )
