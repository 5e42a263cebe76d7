"""Pairs each documented workload with the one that plays its part, whatever it is called."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.servers.container import Container, parse_image
from sim.servers.kinds import STORES
from sim.servers.store import Section

_GENERIC = frozenset({"service", "svc", "app", "server", "deployment", "db", "database", "cluster"}) | {
    each.name for each in STORES.values() if each.section is Section.DATABASE
}
_NAMING_LABELS = ("app.kubernetes.io/name", "app", "service", "name", "app.kubernetes.io/component")
_LEAST_LIKENESS = 0.5
_FEWEST_FOR_COMMON_WORDS = 4


@dataclass(frozen=True, slots=True)
class Part:
    """A workload that keeps running, with its main container."""

    workload: Workload
    container: Container
    server: Server | None

    @property
    def kind(self) -> str | None:
        return self.server.kind if self.server else None

    @property
    def section(self) -> Section | None:
        """Where a topology describes it; None for a program, and for a server that no topology has."""
        return self.server.store.section if self.server else None

    @property
    def port(self) -> int | None:
        """The port that its clients connect to."""
        return self.server.port if self.server else next(iter(self.container.ports), None)


@dataclass(frozen=True, slots=True)
class Pair:
    documented: Part
    found: Part


@dataclass(frozen=True, slots=True)
class Pairing:
    pairs: Sequence[Pair]
    missing: Sequence[Part]
    extra: Sequence[Part]


def pair_workloads(documented: Inventory, found: Inventory) -> Pairing:
    """Servers are paired within their kind, programs among themselves; the most alike first."""
    wanted, given = _parts(documented), _parts(found)
    pairs = [
        pair
        for section in (None, *Section)
        for pair in _paired(
            [each for each in wanted if each.section is section], [each for each in given if each.section is section]
        )
    ]
    taken_documented = {pair.documented.workload.id for pair in pairs}
    taken_found = {pair.found.workload.id for pair in pairs}
    return Pairing(
        sorted(pairs, key=lambda pair: pair.found.workload.id),
        [each for each in wanted if each.workload.id not in taken_documented],
        [each for each in given if each.workload.id not in taken_found],
    )


def _parts(inventory: Inventory) -> list[Part]:
    servers: dict[object, Server] = {}
    for server in inventory.servers:
        servers.setdefault(server.workload.id, server)
    parts = []
    for workload in inventory.workloads:
        running = [each for each in workload.containers if not each.init]
        if running and not workload.runs_to_completion:
            own = servers.get(workload.id)
            # A server beside the program in one pod, such as a local cache, does not make the pod that server.
            own = own if own and (own.container is running[0] or own.services) else None
            parts.append(Part(workload, own.container if own else running[0], own))
    return parts


def _paired(wanted: Sequence[Part], given: Sequence[Part]) -> Iterator[Pair]:
    alone = len(wanted) == 1 and wanted[0].section is not None  # the one broker is the one broker, whatever its name
    images: dict[str, list[int]] = defaultdict(list)
    for at, each in enumerate(wanted):
        images[parse_image(each.container.image).repository].append(at)
    own_words = [words_of(each.workload.name) for each in wanted]
    names = _names(given, frozenset().union(*own_words))
    scored = []
    for at, documented in enumerate(wanted):
        for other, found in enumerate(given):
            likeness = max(_likeness(own_words[at], words) for words in names[other])
            same_image = found.section is None and images.get(parse_image(found.container.image).repository) == [at]
            same_name = found.workload.name == documented.workload.name
            if alone or same_image or same_name or likeness >= _LEAST_LIKENESS:
                ports = len(documented.container.ports.keys() & found.container.ports.keys())
                scored.append(((same_image, likeness, same_name, ports), at, other))
    left_wanted, left_given = set(range(len(wanted))), set(range(len(given)))
    for _, at, other in sorted(scored, key=lambda each: each[0], reverse=True):
        if at in left_wanted and other in left_given:
            left_wanted.remove(at)
            left_given.remove(other)
            yield Pair(wanted[at], given[other])


def _names(parts: Sequence[Part], documented: frozenset[str]) -> list[list[frozenset[str]]]:
    """For each part, the words of everything that names it. Words that most have, such as a release's, say nothing."""
    names = []
    for part in parts:
        database = part.server.credentials.database if part.server else None
        texts = [part.workload.name, *(part.workload.labels.get(key, "") for key in _NAMING_LABELS)]
        texts.append((database.text or "") if database else parse_image(part.container.image).name)
        names.append([words_of(text) for text in texts])
    counts = Counter(word for own in names for word in frozenset().union(*own))
    most = max(_FEWEST_FOR_COMMON_WORDS - 1, len(parts) / 2)
    common = {word for word, count in counts.items() if count > most} - documented
    return [[words - common for words in own] for own in names]


def words_of(name: str) -> frozenset[str]:
    words = (word for word in re.split(r"[^a-z0-9]+", name.lower()) if word and word not in _GENERIC)
    return frozenset(re.sub(r"(?:ies|es|[esy])$", "", word) or word for word in words)  # order, orders; delivery, -ies


def _likeness(one: frozenset[str], other: frozenset[str]) -> float:
    return len(one & other) / len(one | other) if one and other else 0.0
