"""Servers' settings. Each kind's ``corrections.py`` says which; this finds where they are written."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Any

from sim.manifests.discover.clusters import clusters_of
from sim.manifests.discover.model import Server
from sim.manifests.discover.pools import pools_in
from sim.servers.container import Container, FieldPath
from sim.servers.corrections import Concern, Correction
from sim.topology.object_id import ObjectId
from sim.verify.checks.predicted.memory import memory_limit_bytes
from sim.verify.fixes.change import Change, Edit, Finding, NoPatchError, Verb, listed_at, value_at

_MEMORY_SHARE = 0.6
_Field = tuple[ObjectId, FieldPath]


def sync_writes(found: Finding) -> Change:
    """A server's default trades a short window for speed, and giving that up is its owner's decision."""
    tuning = found.server.store.tuning
    unsynced = tuning.unsynced(tuning.configured(found.server.container)) if tuning else ()
    if unsynced and all(each.is_default for each in unsynced):
        raise NoPatchError(found.result.mend)
    return corrected(found, found.server, Concern.FLUSH, "sync each write before it acknowledges it")


def bound_memory(found: Finding) -> Change:
    server = found.server
    concern = Concern.CACHE_MEMORY if server.durability.is_cache else Concern.MEMORY
    size_bytes = int(_MEMORY_SHARE * memory_limit_bytes(server))
    if not size_bytes:
        raise NoPatchError(found.result.mend)
    return corrected(found, server, concern, "stay below its memory limit", size_bytes)


def bound_log(found: Finding) -> Change:
    server = found.server
    return corrected(
        found, server, Concern.LOG, "keep its log within its volume", (server.data and server.data.size_bytes) or 0
    )


def heal_partitions(found: Finding) -> Change:
    if found.workload.replicas < 3:
        raise NoPatchError(found.result.mend)
    return corrected(found, found.server, Concern.PARTITION, "rejoin its cluster after a partition")


def reachable_quorum(found: Finding) -> Change:
    watchers = [
        w for each in clusters_of(found.inventory) if each.server.workload.id == found.known for w in each.watchers
    ]
    if len(watchers) != 1 or watchers[0].workload.replicas < 3:
        raise NoPatchError(found.result.mend)
    own, majority = watchers[0], watchers[0].workload.replicas // 2 + 1
    corrections = _corrections(found, found.server, Concern.QUORUM, majority)
    edits = _edits(found, own.workload.id, own.workload.containers, corrections, None)
    return Change(f"Let a majority of the {own.monitor.title}s decide a failover", edits)


def smaller_pool(found: Finding) -> Change:
    pools = [
        each for each in pools_in(found.inventory) if str(each.server.workload.id) == found.result.facts.referenced
    ]
    if len(pools) == 1:  # how several clients share the connections is a decision
        pool, numbers = pools[0], found.result.numbers
        size = int(pool.size * 0.9 * numbers["limit"] / numbers["in_rollout"])  # some are for administrators
        for path, each in listed_at(found.data, (*pool.container.path, "env")):
            if size and each.get("name") == pool.variable and str(each.get("value")) == str(pool.size):
                return Change("Fit connection pools to their server", (found.set((*path, "value"), str(size)),))
    raise NoPatchError(found.result.mend)


def corrected(found: Finding, server: Server, concern: Concern, purpose: str, amount: int = 0) -> Change:
    corrections = _corrections(found, server, concern, amount)
    edits = _edits(found, found.known, [server.container], corrections, server)
    costs = [each.cost for each in corrections if each.cost]
    costs += ["Its only pod restarts."] * (server.workload.replicas == 1)
    return Change(f"Have {server.store.title} {purpose}", edits, " ".join(costs))


def _corrections(found: Finding, server: Server, concern: Concern, amount: int) -> Sequence[Correction]:
    correct = server.store.corrections.get(concern)
    if not (corrections := correct(server.container, amount) if correct else ()):
        raise NoPatchError(found.result.mend)
    return corrections


def _edits(
    found: Finding,
    known: ObjectId,
    containers: Sequence[Container],
    corrections: Sequence[Correction],
    server: Server | None,
) -> tuple[Edit, ...]:
    objects = found.inventory.objects
    fields = list(dict.fromkeys(field for each in containers for field in _fields(found, known, each)))
    old = {field: str(value_at(objects[field[0]], field[1])) for field in fields}
    new, added = dict(old), list[str]()
    for each in corrections:
        if _rewrite(new, each):
            continue
        file = next((field for field in fields if each.file and str(field[1][-1]).endswith(each.file)), None)
        if file:
            new[file] = f"{new[file].rstrip()}\n{each.line}\n"
        elif each.arguments and server:
            added += each.arguments
        else:
            raise NoPatchError(found.result.mend)
    edits = [Edit(field[0], Verb.SET, field[1], text) for field, text in new.items() if text != old[field]]
    return (*edits, *([_appended(found, server, added)] if added and server else ()))


def _fields(found: Finding, known: ObjectId, container: Container) -> Iterator[_Field]:
    """The words of its command, and its files from ConfigMaps. A Secret is never edited."""
    for key in ("command", "args"):
        words = container.spec.get(key)
        yield from ((known, (*container.path, key, at)) for at in range(len(words) if isinstance(words, list) else 0))
    for file in container.files.values():
        source = file.source
        if source and source.kind == "ConfigMap" and value_at(found.inventory.objects.get(source), ("data", file.key)):
            yield source, ("data", file.key)


def _rewrite(texts: dict[_Field, str], correction: Correction) -> bool:
    """Wherever it is written, outside of comments."""
    written = rf"""^([^#\n]*?(?<![\w])(?:{correction.name})(?:[ \t]*=[ \t]*|[ \t]+)["']?)\w+"""
    is_found, previous = False, ""
    for field, text in texts.items():
        texts[field], count = re.subn(written, rf"\g<1>{correction.value}", text, flags=re.MULTILINE)
        if re.fullmatch(rf"--(?:{correction.name})", previous):
            texts[field], count = correction.value, 1
        is_found, previous = is_found or bool(count), text
    return is_found


def _appended(found: Finding, server: Server, words: Sequence[str]) -> Edit:
    """Only where the server itself gets them, and not a script."""
    container, programs = server.container, rf"(?:\S*/)?(?:{server.store.programs})"
    given = [each.text or "" for each in container.words]
    spec: Any = container.spec
    is_direct = any(re.fullmatch(programs, each) for each in given[:2])
    by_entrypoint = not spec.get("command") and not container.is_bitnami and all(w.startswith("-") for w in given[:1])
    if is_direct or (by_entrypoint and server.known_image):
        key = "command" if spec.get("command") and not spec.get("args") else "args"
        return Edit(found.known, Verb.APPEND, (*container.path, key), list(words))
    raise NoPatchError(
        f"Start {server.store.title} with {' '.join(words)}. A script starts it, which sim does not edit."
    )
