"""Merges the records of a run's shards into one. What a missing shard should have run is UNKNOWN."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from sim.documented.checks.closing import closed
from sim.documented.record import Record, ScenarioResult, Shard, ShardRun
from sim.errors import BadInput
from sim.scenario import Scenario
from sim.verdict import Fidelity, Status

_LOCAL_OPTIONS = frozenset({"--topology", "--scenarios", "--stack", "--compose", "--context", "--accepted"})
"""Their values are paths and names on one machine."""
_RUN_ALIKE = "run every shard with the same sim and the same command, but for I in --shard I/N"
_NAMED = 3


@dataclass(frozen=True, slots=True)
class ShardFolder:
    """``topology`` is the text of its topology file."""

    path: Path
    record: Record
    topology: str

    def stack_label(self, stack: str = "") -> str:
        """The name of one of its stacks, by default the only one, among those of all shards."""
        return f"shard-{self.record.shard}-{stack or self.record.stack}"

    def log_label(self, log: str) -> str:
        """With several stacks, the name of a log begins with its stack's already."""
        return self.stack_label(log) if self.record.stacks else f"{self.stack_label()}.{log}"


def check_mergeable(folders: Sequence[ShardFolder]) -> None:
    """Raises BadInput unless the folders are different shards of one run."""
    for folder in folders:
        if not folder.record.shard:
            what = "a merged report" if folder.record.shards else "a run without --shard"
            raise BadInput(
                f"{folder.path} is {what}, so it cannot be merged.",
                next_step="run sim judge on it alone, or give only folders that `sim run --shard I/N` wrote",
            )
    first, seen = folders[0], dict[int, Path]()
    for folder in folders:
        if difference := _difference(first, folder):
            raise BadInput(
                f"{first.path} and {folder.path} are not shards of one run: {difference}.", next_step=_RUN_ALIKE
            )
        number = folder.record.shard
        if number in seen:
            raise BadInput(
                f"Shard {number}/{len(first.record.shards)} is given twice: {seen[number]} and {folder.path}.",
                next_step="omit one of them",
            )
        seen[number] = folder.path


def merge(folders: Sequence[ShardFolder], known: Mapping[str, Scenario]) -> Record:
    """One record for folders that :func:`check_mergeable` accepts. ``known`` has the claims of missing scenarios."""
    folders = sorted(folders, key=lambda folder: folder.record.shard)
    records = [_labelled(folder) for folder in folders]
    by_number = {record.shard: record for record in records}
    largest = max(records, key=lambda record: len(record.servers))
    shards = tuple(replace(shard, run=_run_of(by_number.get(shard.number))) for shard in largest.shards)
    results = [result for record in records for result in record.scenarios]
    for shard in shards:
        if shard.run is None:
            results += (_missing(name, shard, len(shards), known.get(name)) for name in shard.scenarios)
    position = {name: number for number, name in enumerate(known)}
    durations: Counter[str] = Counter()
    for record in records:
        durations.update(record.durations)
    # A build gives another digest on each machine. The shards' own rows keep theirs.
    images = {replace(row, digest=""): row for record in records for row in record.images}
    merged = replace(
        largest,
        run_id="+".join(record.run_id for record in records),
        started_at=min(record.started_at for record in records),
        images=tuple(sorted(images.values(), key=lambda row: row.component)),
        scenarios=tuple(sorted(results, key=lambda result: position.get(result.name, len(position)))),
        strict=any(record.strict for record in records),
        stacks=tuple(stack for record in records for stack in record.stacks),
        servers=tuple(server for record in records for server in record.servers),
        timeline=tuple(span for record in records for span in record.timeline),
        departures=tuple(dict.fromkeys(one for record in records for one in record.departures)),
        failed_logs=(),
        durations={phase: round(float(spent_s), 3) for phase, spent_s in durations.items()},
        left_out=tuple(dict.fromkeys(one for record in records for one in record.left_out)),
        entries=tuple(entry for record in records for entry in record.entries),
        broken_promises=tuple(dict.fromkeys(one for record in records for one in record.broken_promises)),
        interrupted=any(record.interrupted for record in records),
        minutes={name: minutes for record in records for name, minutes in record.minutes.items()},
        shard=0,
        shards=shards,
    )
    return closed(merged)


def _difference(one: ShardFolder, other: ShardFolder) -> str:
    settings: Mapping[str, Callable[[Record], object]] = {
        "versions of sim": lambda record: record.version,
        "numbers of shards": lambda record: len(record.shards),
        "runtimes": lambda record: record.runtime,
        "environments": lambda record: record.environment,
        "server versions": lambda record: record.server_versions,
        "options": lambda record: " ".join(_shared_options(record.options)) or "none",
    }
    for what, setting in settings.items():
        if setting(one.record) != setting(other.record):
            return f"their {what} differ ({setting(one.record)} and {setting(other.record)})"
    if one.topology != other.topology:
        return "their topologies differ (compare their topology.yaml)"
    ours, theirs = ({name for shard in each.record.shards for name in shard.scenarios} for each in (one, other))
    if names := sorted(ours ^ theirs):
        more = f" and {len(names) - _NAMED} more" if len(names) > _NAMED else ""
        return f"their selections differ (only one has {', '.join(names[:_NAMED])}{more})"
    if one.record.shards != other.record.shards:
        return "they split the scenarios differently, as other --minutes or another commit of sim would"
    return ""


def _shared_options(words: Sequence[str]) -> Iterable[str]:
    """Without ``--strict``, too: it changes nothing that is observed."""
    for before, word in zip(("", *words), words, strict=False):
        if word != "--strict" and _LOCAL_OPTIONS.isdisjoint((before, word)):
            yield word


def _labelled(folder: ShardFolder) -> Record:
    record, label = folder.record, folder.stack_label
    if not record.stack:
        return record
    return replace(
        record,
        stack=label(),
        stacks=tuple(map(label, record.stacks or ("",))),
        # With several stacks, a result without one ran on none.
        scenarios=tuple(
            replace(one, stack=label(one.stack)) if one.stack or not record.stacks else one for one in record.scenarios
        ),
        servers=tuple(replace(server, stack=label(server.stack)) for server in record.servers),
        timeline=tuple(replace(span, stack=label(span.stack)) for span in record.timeline),
    )


def _run_of(record: Record | None) -> ShardRun | None:
    return ShardRun(record.run_id, record.seed, record.host, record.images, record.durations) if record else None


def _missing(name: str, shard: Shard, count: int, scenario: Scenario | None) -> ScenarioResult:
    cause = f"shard {shard.number}/{count} is missing"
    return ScenarioResult(
        name=name,
        claim=scenario.claim if scenario else "",
        section=scenario.section if scenario else "",
        verdict=Status.UNKNOWN,
        fidelity=Fidelity.STAND_IN,  # the lowest, since no server is known to have run
        reason=cause,
        evidence=(f"run it with --shard {shard.number}/{count}, and give its folder to sim judge with the others",),
        cause=cause,
        shard_missing=True,
    )
