"""Pairs each documented workload with the one that plays its part, whatever it is called."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.servers.discovered.container import Container, parse_image, text_of
from sim.servers.discovered.store import TopologySection
from sim.support.object_id import ObjectId
from sim.verify.checks.documented.name_words import words_of

_NAMING_LABELS = ("app.kubernetes.io/name", "app", "service", "name", "app.kubernetes.io/component")
_MIN_LIKENESS = 0.5
_MIN_PARTS_FOR_COMMON_WORD = 4


@dataclass(frozen=True, slots=True)
class RunningWorkload:
    """A workload that keeps running, with its main container."""

    workload: Workload
    container: Container
    server: Server | None

    @property
    def kind(self) -> str | None:
        return self.server.kind if self.server else None

    @property
    def section(self) -> TopologySection | None:
        """Where a topology describes it; None for a program, and for a server that no topology has."""
        return self.server.store.section if self.server else None

    @property
    def port(self) -> int | None:
        """The port that its clients connect to."""
        return self.server.port if self.server else next(iter(self.container.ports), None)


@dataclass(frozen=True, slots=True)
class Pair:
    documented: RunningWorkload
    found: RunningWorkload


@dataclass(frozen=True, slots=True)
class Pairing:
    pairs: Sequence[Pair]
    missing: Sequence[RunningWorkload]
    extra: Sequence[RunningWorkload]


def pair_workloads(documented: Inventory, found: Inventory) -> Pairing:
    """Pairs servers within their kind, and programs among themselves; the most alike first."""
    documented_parts, found_parts = _parts(documented), _parts(found)
    pairs: list[Pair] = []
    for section in (None, *TopologySection):
        pairs += _paired(_parts_in_section(documented_parts, section), _parts_in_section(found_parts, section))
    paired_documented = {pair.documented.workload.id for pair in pairs}
    paired_found = {pair.found.workload.id for pair in pairs}
    return Pairing(
        pairs=sorted(pairs, key=lambda pair: pair.found.workload.id),
        missing=[part for part in documented_parts if part.workload.id not in paired_documented],
        extra=[part for part in found_parts if part.workload.id not in paired_found],
    )


def _parts_in_section(parts: Sequence[RunningWorkload], section: TopologySection | None) -> list[RunningWorkload]:
    return [part for part in parts if part.section is section]


def _parts(inventory: Inventory) -> list[RunningWorkload]:
    first_servers = {server.workload.id: server for server in reversed(inventory.servers)}
    parts = []
    for workload in inventory.workloads:
        running = [container for container in workload.containers if not container.init]
        if not running or workload.runs_to_completion:
            continue
        server = first_servers.get(workload.id)
        # A server beside the program in one pod, such as a local cache, does not make the pod that server.
        if server and (server.container is running[0] or server.services):
            parts.append(RunningWorkload(workload, server.container, server))
        else:
            parts.append(RunningWorkload(workload, running[0], None))
    return parts


class _Score(NamedTuple):
    """How alike two parts are. An earlier field weighs more than all later ones."""

    same_image: bool
    likeness: float
    same_name: bool
    shared_ports: int


def _paired(documented: Sequence[RunningWorkload], found: Sequence[RunningWorkload]) -> Iterator[Pair]:
    """Takes the best candidates first, and each part once."""
    paired_documented, paired_found = set[ObjectId](), set[ObjectId]()
    for _, pair in sorted(_candidates(documented, found), key=lambda candidate: candidate[0], reverse=True):
        if pair.documented.workload.id not in paired_documented and pair.found.workload.id not in paired_found:
            paired_documented.add(pair.documented.workload.id)
            paired_found.add(pair.found.workload.id)
            yield pair


def _candidates(
    documented: Sequence[RunningWorkload], found: Sequence[RunningWorkload]
) -> Iterator[tuple[_Score, Pair]]:
    """Each pair that is alike enough. The one broker is the one broker, whatever its name."""
    is_only_server = len(documented) == 1 and documented[0].section is not None
    parts_with_image = Counter(map(_repository, documented))
    documented_words = [words_of(part.workload.name) for part in documented]
    found_names = _names(found, frozenset().union(*documented_words))
    for original, words in zip(documented, documented_words, strict=True):
        repository = _repository(original)
        is_known_by_image = original.section is None and parts_with_image[repository] == 1
        for part, names in zip(found, found_names, strict=True):
            score = _Score(
                same_image=is_known_by_image and _repository(part) == repository,
                likeness=max(_likeness(words, name) for name in names),
                same_name=part.workload.name == original.workload.name,
                shared_ports=len(original.container.ports.keys() & part.container.ports.keys()),
            )
            if is_only_server or score.same_image or score.same_name or score.likeness >= _MIN_LIKENESS:
                yield score, Pair(original, part)


def _repository(part: RunningWorkload) -> str:
    return parse_image(part.container.image).repository


def _names(parts: Sequence[RunningWorkload], documented: frozenset[str]) -> list[list[frozenset[str]]]:
    """For each part, the words of everything that names it. Words that most have, such as a release's, say nothing."""
    names_by_part = [[words_of(text) for text in _naming_texts(part)] for part in parts]
    counts = Counter(word for names in names_by_part for word in frozenset().union(*names))
    most = max(_MIN_PARTS_FOR_COMMON_WORD - 1, len(parts) / 2)
    common = {word for word, count in counts.items() if count > most} - documented
    return [[words - common for words in names] for names in names_by_part]


def _naming_texts(part: RunningWorkload) -> list[str]:
    """Its name, some of its labels, and its database or else its image."""
    database = part.server.credentials.database if part.server else None
    labels = (part.workload.labels.get(key, "") for key in _NAMING_LABELS)
    return [part.workload.name, *labels, text_of(database) if database else parse_image(part.container.image).name]


def _likeness(first: frozenset[str], second: frozenset[str]) -> float:
    """The share of all their words that both have."""
    return len(first & second) / len(first | second) if first and second else 0.0
