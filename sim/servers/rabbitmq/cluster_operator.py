"""What the RabbitMQ Cluster Operator does of its own accord, as far as manifests have to allow for it. Pure."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

LEGACY_PROBE = "rabbitmq.com/legacy-startup-probe"
"""Without this annotation the operator, from 2.22 on, probes an HTTP path that older servers lack."""
HTTP_PROBE_SINCE = (4, 2, 4)
TOTAL_MEMORY = "total_memory_available_override_value"
ABSOLUTE_DISK_LIMIT = "disk_free_limit.absolute"
"""The operator sets it to 2 GB, and it wins over a relative limit."""

_MOST_HEADROOM_BYTES = 2 * 2**30
_TAG = re.compile(r"rabbitmq:(\d+(?:\.\d+)*)[^:/]*$")


def node_memory_bytes(limit_bytes: int) -> int:
    """What the operator tells a node that it has: the limit less a fifth, or 2 GiB, for the Erlang runtime."""
    return limit_bytes - min(limit_bytes // 5, _MOST_HEADROOM_BYTES)


def fails_startup_probe(cluster: Mapping[str, Any]) -> bool:
    """Whether a RabbitmqCluster's image is too old for the operator's probe, and nothing replaces that probe."""
    spec = _mapping(cluster.get("spec"))
    tag = _TAG.search(str(spec.get("image")).partition("@")[0])
    version = tuple(map(int, tag[1].split("."))) if tag else HTTP_PROBE_SINCE
    annotations = _mapping(_mapping(cluster.get("metadata")).get("annotations"))
    replaced = LEGACY_PROBE in annotations or "'startupProbe'" in str(spec.get("override"))
    # A tag such as 4.2 names the last release of its series.
    return version < HTTP_PROBE_SINCE[: len(version)] and not replaced


def _mapping(value: object) -> Mapping[str, Any]:
    return value if isinstance(value, Mapping) else {}
