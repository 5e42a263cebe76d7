"""What a key's name and type say of it: a name for all keys like it, and its part in a job queue."""

from __future__ import annotations

import re
from collections.abc import Mapping

from sim.servers.discovered.searching import is_transient_name, words_of
from sim.servers.discovered.usage import LocationRole

_WORD = r"(?![a-f]{8})(?:[A-Z]?[a-z]{1,24}(?:[A-Z][a-z]{2,24})*|[A-Z]{1,12})"
_PLAIN_SEGMENT = re.compile(rf"[_.{{]?(?:{_WORD}(?:[-_./]{{1,2}}{_WORD})*)?\}}?")
_PLAIN_BEGINNING = re.compile(r"_?(?:(?![a-f]+[-_./])[a-z]{3,24}[-_./])+|[a-z]{3,24}(?=[\x00-\x1f]|\d+$)")

_OF_LIBRARIES = (
    (r"unacked|rq:wip:.*|rq:queue:.*:intermediate|bull:.*:active|.*queues:.*:reserved", LocationRole.IN_FLIGHT),
    (r"rq:scheduled:.*|(?:bull|.*queues):.*:delayed|resque:delayed:.*", LocationRole.DELAYED),
    (r"rq:(?:queue|failed|deferred):.*|arq:(?:job|queue).*|dramatiq:.*\.msgs|huey\.redis\..*", LocationRole.QUEUED),
    (r"bull:.*:(?:wait|paused|prioritized|failed)|resque:(?:queue:.*|failed)", LocationRole.QUEUED),
    (
        r"(?:rq|bull|resque|arq):.*|celery-task(?:set)?-meta-.*|_kombu\..*|unacked_.*|.*queues:.*:notify",
        LocationRole.TRANSIENT,
    ),
)
"""The first that fits counts."""
_REGISTRIES = re.compile(r"_kombu\.binding\..*|rq:(?:queues|workers)|resque:(?:queues|workers)|bull:.*:(?:meta|id)")
"""Keys that a job library keeps even while its queues are empty."""
_BULL_PREFIX = re.compile(r"^\{bull\w*\}|^\{[^{}]*\}(?=:[^:]+:(?:wait|active|paused|delayed|prioritized)$)")
"""For a Redis Cluster, BullMQ's prefix is any word in braces."""
_NAMED_QUEUE = re.compile(r"(?:^|[:_-])queues?:[^:]+$")
_SIDEKIQ_SETS = {"retry": LocationRole.DELAYED, "schedule": LocationRole.DELAYED, "dead": LocationRole.QUEUED}
_DONE_WORDS = frozenset({"done", "finished", "completed", "processed", "results", "history", "archive"})
_TAKEN_WORDS = frozenset({"processing", "inflight", "flight", "progress", "working", "unacked", "reserved"})
_QUEUE_WORDS = frozenset({"queue", "queues", "celery", "dlq"})
_LIST_QUEUE_WORDS = frozenset({"job", "jobs", "pending", "waiting", "backlog", "outbox", "retry", "failed"})
_RQ_STATES = {
    b"started": LocationRole.IN_FLIGHT,
    b"scheduled": LocationRole.DELAYED,
    b"finished": LocationRole.TRANSIENT,
    b"canceled": LocationRole.TRANSIENT,
}


def pattern_of(key: str) -> str:
    """The key with ``*`` for each part that looks like an id or like content: ``order:*`` for ``order:17``."""
    first, *others = key.split(":")
    if not _PLAIN_SEGMENT.fullmatch(first):
        beginning = _PLAIN_BEGINNING.match(first)
        first = f"{beginning[0]}*" if beginning else "*"
    return ":".join([first, *(segment if _PLAIN_SEGMENT.fullmatch(segment) else "*" for segment in others)])


def role_of(key: str, key_type: str, *, expires: bool) -> LocationRole:
    """As far as it can be told without the value."""
    for pattern, role in _OF_LIBRARIES:
        if re.fullmatch(pattern, _BULL_PREFIX.sub("bull", key)):
            return role
    if key_type == "zset" and key in _SIDEKIQ_SETS:
        return _SIDEKIQ_SETS[key]
    is_named_queue = key_type == "list" and _NAMED_QUEUE.search(key)
    if expires or (is_transient_name(key) and not is_named_queue):
        return LocationRole.TRANSIENT
    words = set(words_of(key))
    if key_type not in {"list", "zset"} or words & _DONE_WORDS:
        return LocationRole.STORED
    is_queue = bool(words & _QUEUE_WORDS)
    if words & _TAKEN_WORDS and (is_queue or key_type == "list"):
        return LocationRole.IN_FLIGHT
    return (
        LocationRole.QUEUED if is_queue or (key_type == "list" and words & _LIST_QUEUE_WORDS) else LocationRole.STORED
    )


def is_registry(key: str) -> bool:
    return bool(_REGISTRIES.fullmatch(_BULL_PREFIX.sub("bull", key)))


def role_of_job(key: str, fields: Mapping[bytes, bytes]) -> LocationRole | None:
    """That of a hash in which RQ or BullMQ keeps a job; None for any other."""
    if key.startswith("rq:job:"):
        return _RQ_STATES.get(fields.get(b"status", b""), LocationRole.QUEUED)
    if not fields.keys() >= {b"data", b"opts", b"timestamp"}:
        return None
    if b"finishedOn" in fields:
        has_failed = b"failedReason" in fields and b"returnvalue" not in fields
        return LocationRole.QUEUED if has_failed else LocationRole.TRANSIENT
    if b"processedOn" in fields:
        return LocationRole.IN_FLIGHT
    return LocationRole.QUEUED if fields.get(b"delay", b"0") == b"0" else LocationRole.DELAYED
