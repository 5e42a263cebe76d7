"""Servers' settings. Each kind's ``corrections.py`` says which; this finds where they are written."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.manifests.discover.clusters import clusters_of
from sim.manifests.discover.connections.pools import pools_in
from sim.manifests.discover.model import Server
from sim.manifests.discover.scaling import is_declared_cache
from sim.servers.discovered.container import Container, FieldPath, text_of
from sim.servers.discovered.corrections import Concern, Correction
from sim.support.object_id import ObjectId
from sim.verify.checks.predicted.memory import memory_limit_bytes
from sim.verify.fixes.change import NO_RISK, Change, Edit, Finding, NoPatchError, Verb, listed_at, value_at

_MEMORY_SHARE = 0.6
_Field = tuple[ObjectId, FieldPath]


def sync_writes(finding: Finding) -> Change:
    """Has the server sync each write, unless it runs with its defaults.

    A default trades a short window for speed, and giving that up is its owner's decision.
    """
    tuning = finding.server.store.tuning
    unsynced = tuning.unsynced(tuning.configured(finding.server.container)) if tuning else ()
    if unsynced and all(risk.is_default for risk in unsynced):
        raise NoPatchError(finding.result.fix)
    change = corrected(finding, finding.server, Concern.FLUSH, "sync each write before it acknowledges it")
    return replace(change, risk=NO_RISK)


def bound_memory(finding: Finding) -> Change:
    """Bounds the server's memory, unless that puts an eviction policy into effect on more than a declared cache."""
    server = finding.server
    size_bytes = int(_MEMORY_SHARE * memory_limit_bytes(server))
    if not size_bytes or (_may_evict(server) and not is_declared_cache(server)):
        raise NoPatchError(finding.result.fix)
    change = corrected(finding, server, Concern.MEMORY, "stay below its memory limit", size_bytes)
    return replace(change, risk=NO_RISK if is_declared_cache(server) else "it may hold more than that today")


def _may_evict(server: Server) -> bool:
    tuning = server.store.tuning
    bound = tuning.memory_bound(tuning.configured(server.container)) if tuning else None
    return bound is None or bound.evicts


def bound_log(finding: Finding) -> Change:
    server = finding.server
    volume_bytes = server.data.size_bytes if server.data else None
    change = corrected(finding, server, Concern.LOG, "keep its log within its volume", volume_bytes or 0)
    return replace(change, risk="it deletes old logs")


def heal_partitions(finding: Finding) -> Change:
    if finding.workload.replicas < 3:
        raise NoPatchError(finding.result.fix)
    return corrected(finding, finding.server, Concern.PARTITION, "rejoin its cluster after a partition")


def reachable_quorum(finding: Finding) -> Change:
    """Sets the quorum to a majority, where one workload runs three monitors or more."""
    clusters = (
        cluster for cluster in clusters_of(finding.inventory) if cluster.server.workload.id == finding.object_id
    )
    watchers = [watcher for cluster in clusters for watcher in cluster.watchers]
    if len(watchers) != 1 or watchers[0].workload.replicas < 3:
        raise NoPatchError(finding.result.fix)
    watcher = watchers[0]
    majority = watcher.workload.replicas // 2 + 1
    corrections = _corrections(finding, finding.server, Concern.QUORUM, majority)
    edits = _edits(finding, watcher.workload.id, watcher.workload.containers, corrections, server=None)
    return Change(f"Let a majority of the {watcher.monitor.title}s decide a failover", edits)


def smaller_pool(finding: Finding) -> Change:
    """Shrinks the pool of a server's only client. How several clients share the connections is a decision."""
    server, numbers = finding.result.facts.referenced, finding.result.numbers
    pools = [pool for pool in pools_in(finding.inventory) if str(pool.server.workload.id) == server]
    if len(pools) == 1:
        pool = pools[0]
        size = int(pool.size * 0.9 * numbers["limit"] / numbers["in_rollout"])  # some are for administrators
        for path, variable in listed_at(finding.data, (*pool.container.path, "env")):
            if size and variable.get("name") == pool.variable and str(variable.get("value")) == str(pool.size):
                return Change("Fit connection pools to their server", (finding.set((*path, "value"), str(size)),))
    raise NoPatchError(finding.result.fix)


def corrected(finding: Finding, server: Server, concern: Concern, purpose: str, amount: int = 0) -> Change:
    """Makes the corrections that the server's kind has for a concern. ``purpose`` ends the change's title."""
    corrections = _corrections(finding, server, concern, amount)
    edits = _edits(finding, finding.object_id, [server.container], corrections, server)
    costs = [correction.cost for correction in corrections if correction.cost]
    if all(edit.object_id != finding.object_id for edit in edits):
        costs.append("It takes effect when the server restarts.")
    elif server.workload.replicas == 1:
        costs.append("Its only pod restarts.")
    loses_data = any(correction.loses_data for correction in corrections)
    return Change(f"Have {server.store.title} {purpose}", edits, " ".join(costs), loses_data=loses_data)


def _corrections(finding: Finding, server: Server, concern: Concern, amount: int) -> Sequence[Correction]:
    correct = server.store.corrections.get(concern)
    if not (corrections := correct(server.container, amount) if correct else ()):
        raise NoPatchError(finding.result.fix)
    return corrections


def _edits(
    finding: Finding,
    workload: ObjectId,
    containers: Sequence[Container],
    corrections: Sequence[Correction],
    server: Server | None,
) -> tuple[Edit, ...]:
    """Makes each correction where its setting is written; or else in its file, or else in the ``server``'s args."""
    old_texts = {
        (object_id, path): str(value_at(finding.inventory.objects[object_id], path))
        for container in containers
        for object_id, path in _fields(finding, workload, container)
    }
    texts = dict(old_texts)
    arguments: list[str] = []
    for correction in corrections:
        if _rewrite(texts, correction) or _append_to_file(texts, correction):
            continue
        if not (correction.arguments and server):
            raise NoPatchError(finding.result.fix)
        arguments += correction.arguments
    edits = [
        Edit(object_id, Verb.SET, path, text)
        for (object_id, path), text in texts.items()
        if text != old_texts[object_id, path]
    ]
    if arguments and server:
        edits.append(_added_arguments(finding, server, arguments))
    return tuple(edits)


def _fields(finding: Finding, workload: ObjectId, container: Container) -> Iterator[_Field]:
    """The words of its command, and its files from ConfigMaps. A Secret is never edited."""
    for key in ("command", "args"):
        words = container.spec.get(key)
        if isinstance(words, list):
            yield from ((workload, (*container.path, key, index)) for index in range(len(words)))
    for file in container.files.values():
        source, path = file.source, ("data", file.key)
        if source and source.kind == "ConfigMap" and value_at(finding.inventory.objects.get(source), path):
            yield source, path


def _rewrite(texts: dict[_Field, str], correction: Correction) -> bool:
    """Changes the setting wherever it is written in ``texts``, outside of comments. Returns whether it is anywhere."""
    assignment = rf"""^([^#\n]*?(?<![\w])(?:{correction.name})(?:[ \t]*=[ \t]*|[ \t]+)["']?)\w+"""
    changes = 0
    follows_its_flag = False
    for field, text in texts.items():
        if follows_its_flag:
            texts[field] = correction.value
            changes += 1
        else:
            texts[field], count = re.subn(assignment, rf"\g<1>{correction.value}", text, flags=re.MULTILINE)
            changes += count
        follows_its_flag = bool(re.fullmatch(rf"--(?:{correction.name})", text))
    return changes > 0


def _append_to_file(texts: dict[_Field, str], correction: Correction) -> bool:
    """Adds the setting to the first file in ``texts`` that can have it. Returns whether there is one."""
    for (object_id, path), text in texts.items():
        if correction.file and str(path[-1]).endswith(correction.file):
            texts[object_id, path] = f"{text.rstrip()}\n{correction.line}\n"
            return True
    return False


def _added_arguments(finding: Finding, server: Server, arguments: Sequence[str]) -> Edit:
    """Appends them to the server's command. Raises NoPatchError if a script would get them instead."""
    if not _gets_its_arguments(server):
        raise NoPatchError(
            f"Start {server.store.title} with {' '.join(arguments)}. A script starts it, which sim does not edit."
        )
    container = server.container
    key = "command" if container.spec.get("command") and not container.spec.get("args") else "args"
    return Edit(finding.object_id, Verb.APPEND, (*container.path, key), list(arguments))


def _gets_its_arguments(server: Server) -> bool:
    """Whether the container starts the server itself, or by an official entrypoint that passes flags on."""
    container = server.container
    words = [text_of(word) for word in container.words]
    if any(re.fullmatch(rf"(?:\S*/)?(?:{server.store.programs})", word) for word in words[:2]):
        return True
    has_official_entrypoint = server.known_image and not container.is_bitnami and not container.spec.get("command")
    return has_official_entrypoint and (not words or words[0].startswith("-"))
