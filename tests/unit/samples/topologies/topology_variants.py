"""Variants of the packaged topology, as users may edit it."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import yaml

from sim.topology.load import parse_topology, topology_text
from sim.topology.model import Topology

Edit = Callable[[dict[str, Any]], object]


def packaged_data() -> dict[str, Any]:
    """The parsed topology file, a new copy for each caller."""
    data: dict[str, Any] = yaml.safe_load(topology_text())
    return data


def variant(*edits: Edit) -> Topology:
    """The packaged topology after these edits. Raises BadInput if it has become invalid."""
    data = packaged_data()
    for edit in edits:
        edit(data)
    return parse_topology(json.dumps(data, indent=1), "variant.yaml")


def without_sections(data: dict[str, Any]) -> None:
    """Remove every reference to a section of the document."""
    pending: list[Any] = [data]
    while pending:
        value = pending.pop()
        if isinstance(value, dict):
            value.pop("section", None)
            pending += value.values()
        elif isinstance(value, list):
            pending += value


def without_cache(data: dict[str, Any]) -> None:
    """Remove Redis and everything that refers to it."""
    data["cache"] = None
    del data["servers"]["log-agent"]
    del data["observability"]["fluentBit"]
    for service in data["services"].values():
        service.pop("cacheUse", None)


def without_optional_parts(data: dict[str, Any]) -> None:
    """Remove every part that a stack can do without."""
    for part in (
        *("runtime", "ingress", "backups", "observability", "spread", "kustomize", "notSimulated", "autoscaling"),
        *("disruptionBudgets", "gitops", "contradictions", "servers"),
    ):
        del data[part]


def other_environments(data: dict[str, Any]) -> None:
    """Replace the environments by two with other names."""
    environments = data["environments"]
    data["environments"] = {"Lab_1": environments["development"], "live-eu": environments["production"]}
    without_optional_parts(data)
    del data["security"]["accessControl"]


def two_buckets(data: dict[str, Any]) -> None:
    """Remove the bucket of the newsletters service, so that two remain."""
    data["objectStore"]["buckets"] = [b for b in data["objectStore"]["buckets"] if b["name"] != "newsletters"]
    del data["services"]["newsletters"]["bucket"]


def one_broker_node(data: dict[str, Any]) -> None:
    data["broker"]["replicas"] = 1
