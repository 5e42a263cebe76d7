"""Saves, compares and restores a broker's definitions.

Definitions are those of the management API: users, virtual hosts, permissions, parameters, policies, durable queues and
exchanges, bindings. They contain no messages: a restored queue is empty.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any

from sim.errors import Refused
from sim.servers.rabbitmq.administration.management import Management

Definitions = Mapping[str, Any]

# In deletion order: dependent objects come before those they depend on.
_KINDS: Mapping[str, tuple[str, ...]] = {
    "bindings": ("vhost", "source", "destination_type", "destination", "routing_key", "arguments"),
    "queues": ("vhost", "name"),
    "exchanges": ("vhost", "name"),
    "policies": ("vhost", "name"),
    "parameters": ("component", "vhost", "name"),
    "global_parameters": ("name",),
    "topic_permissions": ("user", "vhost", "exchange"),
    "permissions": ("user", "vhost"),
    "users": ("name",),
    "vhosts": ("name",),
}
_ACCESS = ("parameters", "topic_permissions", "permissions", "users", "vhosts")
"""The kinds that can keep a client out; limits are parameters."""
_KEPT_BY_THE_NODES = frozenset({"internal_cluster_id", "imported_definition_hash_value"})
"""Global parameters that change when a node loses its disk."""
_NOT_FOUND = "404"


def read(management: Management) -> Definitions:
    """All definitions of the cluster."""
    whole: Definitions = management.ask_any("definitions")
    found = {kind: list(whole.get(kind) or ()) for kind in _KINDS}
    found["global_parameters"] = [one for one in found["global_parameters"] if one["name"] not in _KEPT_BY_THE_NODES]
    return found


def differences(fresh: Definitions, now: Definitions) -> tuple[str, ...]:
    """The definitions that were added, removed or changed, such as ``queues sim.x`` or ``users guest``."""
    return tuple(
        f"{kind} {_described(kind, item)}"
        for kind in _KINDS
        for item in (*_missing_from(kind, now, fresh), *_missing_from(kind, fresh, now, both=False))
    )


def restore(management: Management, fresh: Definitions) -> int:
    """Delete added or changed definitions and import missing ones; returns how many differed."""
    return _restore(management, fresh, tuple(_KINDS))


def restore_access(management: Management, fresh: Definitions) -> None:
    """Restore only users, virtual hosts, permissions and limits, which restoring the rest depends on."""
    _restore(management, fresh, _ACCESS)


def _restore(management: Management, fresh: Definitions, kinds: Sequence[str]) -> int:
    now = read(management)
    users = {user["name"] for user in fresh["users"]}
    for kind in kinds:
        for item in _missing_from(kind, now, fresh):
            if kind == "users" and item["name"] in users:
                # The import overwrites all but its limits. Deleting the user would close its connections, also ours.
                for limit in item.get("limits") or ():
                    _remove(management, ("user-limits", item["name"], limit))
            else:
                _remove(management, _path(management, kind, item))
    if any(_missing_from(kind, fresh, now) for kind in kinds):
        management.post(("definitions",), {kind: fresh[kind] for kind in kinds if kind in fresh})
    return len(differences(fresh, now))


def transient_queues(management: Management, vhost: str, fresh: Definitions) -> tuple[str, ...]:
    """Queues missing from the definitions, because they are neither durable nor exclusive."""
    known = {queue["name"] for queue in fresh["queues"]}
    return tuple(
        str(queue["name"])
        for queue in management.ask_any("queues", vhost)
        if not queue.get("durable") and not queue.get("exclusive") and queue["name"] not in known
    )


def _missing_from(kind: str, these: Definitions, those: Definitions, *, both: bool = True) -> list[Mapping[str, Any]]:
    """Items of ``these`` that are missing from ``those`` or differ there; without ``both``, only the missing ones."""
    if kind not in these or kind not in those:  # an earlier version of sim did not record it
        return []
    known = {_key(kind, item): item for item in those[kind]}
    return [
        item for item in these[kind] if (known.get(_key(kind, item)) != item if both else _key(kind, item) not in known)
    ]


def _key(kind: str, item: Mapping[str, Any]) -> str:
    return json.dumps([item.get(part) for part in _KINDS[kind]], sort_keys=True)


def _described(kind: str, item: Mapping[str, Any]) -> str:
    if kind == "bindings":
        return f"{item['source']} → {item['destination']} ({item['routing_key']})"
    return " ".join(str(item.get(part)) for part in _KINDS[kind] if part != "vhost" or kind == "permissions")


def _remove(management: Management, path: Sequence[str]) -> None:
    """Ignore a 404: deleting another object may already have deleted this one."""
    try:
        management.remove(path)
    except Refused as refusal:
        if refusal.code != _NOT_FOUND:
            raise


def _path(management: Management, kind: str, item: Mapping[str, Any]) -> Sequence[str]:
    match kind:
        case "bindings":
            letter = "q" if item["destination_type"] == "queue" else "e"
            between = ("bindings", item["vhost"], "e", item["source"], letter, item["destination"])
            found = management.find(*between) or ()
            same = [b for b in found if (b["routing_key"], b["arguments"]) == (item["routing_key"], item["arguments"])]
            return (*between, same[0]["properties_key"] if same else "~")
        case "permissions":
            return ("permissions", item["vhost"], item["user"])
        case "topic_permissions":
            return ("topic-permissions", item["vhost"], item["user"])
        case "parameters":
            return ("parameters", item["component"], item["vhost"], item["name"])
        case "users" | "vhosts" | "global_parameters":
            return (kind.replace("_", "-"), item["name"])
        case _:
            return (kind, item["vhost"], item["name"])
