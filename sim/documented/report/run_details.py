"""The report's parts about how a run was made: machine, images, start-up, servers, deviations from the document."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from markupsafe import Markup

from sim.documented.record import Record, Shard
from sim.documented.report.charts import startup
from sim.documented.report.summary import fidelity_word, shard_name
from sim.engine.host_facts import Host
from sim.report.charts import isolation_matrix
from sim.report.labels import number_text
from sim.stacks.server_rows import ServerRow
from sim.support.wording import counted

_SERVERS_NAMED = 3


def images_summary(record: Record) -> str:
    """A summary such as ``2 documented, 3 same software, 1 stand-in, 4 the rig's own``."""
    words = [fidelity_word(record, i.fidelity) if i.documented else "sim's own" for i in record.images]
    return ", ".join(f"{words.count(word)} {word}" for word in dict.fromkeys(words))


@dataclass(frozen=True, slots=True)
class SharedDeparture:
    """One difference from the document, with all servers that have it."""

    who: str
    what: str
    reason: str
    section: str
    kind: str


@dataclass(frozen=True, slots=True)
class Startup:
    """How one stack started. ``stack`` is empty if there was only one."""

    stack: str
    summary: str
    picture: Markup


def startups(record: Record) -> tuple[Startup, ...]:
    """One per stack, each with times from its own start."""
    spans = [(stack, [s for s in record.timeline if s.stack == stack]) for stack in _stacks(record)]
    return tuple(
        Startup(stack, startup.summary(members), startup.startup_timeline(members))
        for stack, members in spans
        if members
    )


def servers_by_stack(record: Record) -> tuple[tuple[str, tuple[ServerRow, ...]], ...]:
    """The servers of each stack."""
    return tuple((stack, tuple(s for s in record.servers if s.stack == stack)) for stack in _stacks(record))


def _stacks(record: Record) -> tuple[str, ...]:
    return record.stacks or ("",)


def departures(record: Record) -> tuple[SharedDeparture, ...]:
    """Merges equal differences of several servers into one row."""
    servers: dict[tuple[str, ...], list[str]] = {}
    for departure in record.departures:
        key = (departure.what, departure.reason, departure.section, departure.kind)
        servers.setdefault(key, []).append(departure.server)
    return tuple(SharedDeparture(_several(names), *key) for key, names in servers.items())


def _several(names: list[str]) -> str:
    if len(names) <= _SERVERS_NAMED:
        return ", ".join(names)
    suffix = isolation_matrix.common_suffix(names)
    return f"{len(names)} servers: *{suffix}" if suffix else f"{', '.join(names[:2])} and {len(names) - 2} more"


def facts(record: Record) -> list[tuple[str, str]]:
    host = record.host
    common = [("Environment", record.environment), ("Started", record.started_at), ("Run", record.run_id)]
    if record.shards and not record.shard:
        shards = [(f"Shard {shard_name(record, shard.number)}", _shard(shard)) for shard in record.shards]
        return [*common, ("Runtime", record.runtime), *shards]
    facts = [
        *common,
        ("Seed", str(record.seed)),
        ("Stacks", ", ".join(record.stacks)),
        ("Runtime", f"{record.runtime}, {host.engine}" if host.engine else record.runtime),
        ("Machine", _machine(host)),
        ("Kernel, Python", f"{host.kernel}, {host.python}"),
        ("Took", _took(record.durations)),
    ]
    return [(name, value) for name, value in facts if value]


def _shard(shard: Shard) -> str:
    run = shard.run
    size = counted(len(shard.scenarios), "scenario")
    if run is None:
        return f"missing; {size}"
    parts = (size, f"run {run.run_id}", f"seed {run.seed}", _machine(run.host), run.host.engine, _took(run.durations))
    return "; ".join(filter(None, parts))


def _machine(host: Host) -> str:
    return f"{host.cpus} cores, {host.memory_bytes / 2**30:.1f} GiB" if host.memory_bytes else f"{host.cpus} cores"


def _took(durations: Mapping[str, float]) -> str:
    return ", ".join(f"{name.removesuffix('_s')} {number_text(round(s, 1))} s" for name, s in durations.items())
