"""Takes the scenarios' durations from the record of a real run, for ``sim/documented/run/measured_durations.json``.

Take them from a run with default options on an idle machine with two cores, or from the folders of its shards.
``elapsed_s`` lasts from a scenario's first observation to its last. ``share_s`` divides each moment among the scenarios
that ran on that stack at once. A row changes only if its scenario ran on real servers, in one attempt, and ended as
PASS, not provable or a known contradiction. Scenarios that take ``--minutes`` have no row.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Mapping
from itertools import pairwise
from pathlib import Path

from sim.documented.record import KUBERNETES, Record, ScenarioResult
from sim.documented.run.durations import Measured, read_measured
from sim.scenarios import SCENARIOS
from sim.verdict import Status

_RESOLUTION_S = 0.1


def measured_in(record: Record) -> dict[str, Measured]:
    """Each lasts from the scenario's first observation to its last."""
    shares_s = _shares_s(record)
    return {
        result.name: Measured(_rounded_s(result.ended_s - result.began_s), _rounded_s(shares_s[result.name]))
        for result in record.scenarios
        if _is_typical(result, record)
    }


def update_table(path: Path, measured: Mapping[str, Measured]) -> int:
    """Other rows stay, unless their scenario is gone. Returns the number of rows."""
    table = {**read_measured(path), **measured}
    rows = [f'  "{name}": {json.dumps(table[name]._asdict())}' for name in sorted(table) if name in SCENARIOS]
    path.write_text("{\n" + ",\n".join(rows) + "\n}\n", encoding="utf-8")
    return len(rows)


def _is_typical(result: ScenarioResult, record: Record) -> bool:
    """Whether it ran once, to its end, on its default backend, and for a time that no option sets."""
    scenario = SCENARIOS.get(result.name)
    if scenario is None or "minutes" in scenario.parameters or record.interrupted:
        return False
    completed = result.verdict is Status.PASS or result.beyond_fidelity or bool(result.contradiction)
    default_runtime = KUBERNETES if scenario.cluster else "docker"
    return completed and result.attempts == 1 and (result.runtime or record.runtime) == default_runtime


def _shares_s(record: Record) -> Mapping[str, float]:
    shard_of = {name: shard.number for shard in record.shards for name in shard.scenarios}
    by_stack: dict[tuple[int | None, str], list[ScenarioResult]] = defaultdict(list)
    for result in record.scenarios:
        if result.attempts == 1:  # the span of a repeated one includes its wait for the others
            by_stack[shard_of.get(result.name), result.stack].append(result)
    shares_s: dict[str, float] = defaultdict(float)
    for results in by_stack.values():
        for from_s, to_s in pairwise(sorted({t_s for one in results for t_s in (one.began_s, one.ended_s)})):
            running = [one.name for one in results if one.began_s <= from_s < one.ended_s]
            for name in running:
                shares_s[name] += (to_s - from_s) / len(running)
    return shares_s


def _rounded_s(seconds: float) -> float:
    return max(_RESOLUTION_S, round(seconds, 1))
