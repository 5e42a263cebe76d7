"""A cluster of RabbitMQ in anybody's manifests."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from sim.servers.discovered.clustering import Clustering, Queue, Queues
from sim.servers.discovered.container import Container, parse_image, text_of
from sim.servers.rabbitmq.discovered import inspecting
from sim.servers.rabbitmq.policies import policy_in_force

MANAGEMENT_PORT = 15672
_HANDLING = re.compile(r"cluster_partition_handling\b[\s=,{]*(\w*)")
_DEFAULT_TYPE = re.compile(r"^\s*default_queue_type\s*=\s*(\w+)", re.MULTILINE)
_KHEPRI_SINCE = (4, 2)
"""From this version on, a new cluster keeps its metadata by Raft, and heals by itself."""
_NEEDS_NO_BOOT = re.compile(r"rabbitmq(?:ctl|-diagnostics)\s[^;&|\n]*?(?<!\S)(?:ping|status)(?![\w-])")
_FORCES_BOOT = re.compile(r"^RABBITMQ_FORCE_BOOT=(?:yes|true)|\bforce_boot\b|\bforce_load\b", re.MULTILINE)


def _uses_khepri(container: Container) -> bool:
    """A tag such as 4 or latest names the newest release. Another image's tag may be no version of RabbitMQ."""
    image = parse_image(container.image)
    version = tuple(map(int, re.findall(r"\d+", image.line)))
    return image.name == "rabbitmq" and version >= _KHEPRI_SINCE[: len(version)]


def _stays_split(container: Container, text: str) -> str:
    given = _HANDLING.findall(text)
    if _uses_khepri(container) or "khepri_db" in text:
        return ""
    if given:
        return inspecting.IGNORES if given[-1] == "ignore" else ""
    is_all_read = not container.has_unread_settings and parse_image(container.image).name == "rabbitmq"
    return (
        "cluster_partition_handling is not set, which means ignore" if is_all_read and not container.is_bitnami else ""
    )


def _waits_for_peers(container: Container, text: str) -> bool:
    """Its ports open, and most health checks pass, only once it has booted."""

    def needs_boot(probe: Any) -> bool:
        words = probe.get("exec", {}).get("command") if isinstance(probe.get("exec"), Mapping) else None
        if isinstance(words, list):
            command = " ".join(map(str, words))
            return bool(re.search(r"rabbitmq(?:ctl|-\w+|admin)\s|curl|wget", _NEEDS_NO_BOOT.sub("", command)))
        return not re.search(r"4369|25672|epmd|dist", str(probe.get("tcpSocket")))

    probes = (container.spec.get(each) for each in ("readinessProbe", "startupProbe"))
    return not _FORCES_BOOT.search(text) and any(needs_boot(each) for each in probes if isinstance(each, Mapping))


def _declared(container: Container, text: str) -> list[Queue]:
    found: list[Queue] = []
    for file in (file for path, file in container.files.items() if path.endswith(".json")):
        with suppress(ValueError, RecursionError, TypeError, KeyError, AttributeError, re.error):  # any other JSON
            found += list(_defined(json.loads(text_of(file)), [*_DEFAULT_TYPE.findall(text), "classic"][0]))
    return found


def _defined(definitions: Any, default_type: str) -> Iterator[Queue]:
    defaults = {
        each["name"]: each.get("default_queue_type") or each.get("metadata", {}).get("default_queue_type")
        for each in definitions.get("vhosts", ())
    }
    for each in definitions["queues"]:
        name, vhost, arguments = each["name"], each["vhost"], each.get("arguments") or {}
        kind = arguments.get("x-queue-type") or each.get("type") or defaults.get(vhost) or default_type
        policies = {
            one["name"]: {"priority": 0, **one} for one in definitions.get("policies", ()) if one["vhost"] == vhost
        }
        policy = policy_in_force(policies, name, kind)
        yield from inspecting.lasting({**each, "type": kind, "effective_policy_definition": policy})


CLUSTERING = Clustering(
    manages_itself=r"^\s*cluster_formation\.|\bjoin_cluster\b|\bcluster_nodes\b|^RABBITMQ_CLUSTER_NODE_NAME=",
    stays_split=_stays_split,
    splits_otherwise=lambda container: (
        "its version keeps metadata in Khepri, and sim's build in Mnesia" if _uses_khepri(container) else ""
    ),
    membership=inspecting.membership,
    split_fix="Set cluster_partition_handling to pause_minority, with three nodes or more.",
    fencing_fix="Use quorum queues, and set cluster_partition_handling to pause_minority.",
    waits_for_peers=_waits_for_peers,
    waited_in_vain=r"Error while waiting for (?:Mnesia tables|Khepri)|timeout_waiting_for_(?:tables|leader)",
    queues=Queues(
        _declared,
        inspecting.queues_by_command,
        inspecting.queues_by_api,
        MANAGEMENT_PORT,
        inspecting.imitate,
        fix="Declare it with x-queue-type: quorum, or set the virtual host's default_queue_type to quorum.",
        grow_fix=(
            "Run rabbitmq-queues grow, and declare queues only once all nodes have joined: for definitions, set"
            " cluster_formation.target_cluster_size_hint."
        ),
    ),
)
