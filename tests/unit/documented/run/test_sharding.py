"""The split of ``--shard``: complete, balanced, sparing with starts, and the same on every machine."""

from __future__ import annotations

import random
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import pytest

from sim.documented.backends.preparing import StackOptions
from sim.documented.containers import backend as containers
from sim.documented.run.durations import cost_s
from sim.documented.run.pipeline import RunRequest, Selection, selection_for
from sim.documented.run.selection import select
from sim.documented.run.sharding import split
from sim.errors import BadInput
from sim.scenario import Scenario
from sim.scenarios import SCENARIOS
from sim.support.shard_choice import ShardChoice
from tests.unit.samples.topologies.plan_sample import packaged

_ANY = SCENARIOS["failover/broker-leader"]


def _lasting(name: str, seconds: float) -> Scenario:
    return replace(_ANY, name=name, expected_duration_s=seconds)


def _split(scenarios: Sequence[Scenario], count: int) -> list[tuple[str, ...]]:
    return [shard.scenarios for shard in split(scenarios, count, packaged(), "development")]


@pytest.mark.parametrize("text", ["", "2", "0/4", "5/4", "1/0", "-1/4", "1/257", "a/b", "1/2/3", "1.0/2", "1/2\n"])
def test_a_bad_shard_is_bad_input(text: str) -> None:
    with pytest.raises(BadInput, match="--shard"):
        ShardChoice.parse(text)


def test_each_scenario_is_in_one_shard_and_no_shard_is_empty_without_need() -> None:
    rng, table = random.Random(1), list(SCENARIOS.values())  # noqa: S311 - reproducible, not secret
    for _ in range(40):
        chosen, count = rng.sample(table, rng.randint(1, 30)), rng.randint(1, 12)
        shards = _split(chosen, count)
        assert sorted(name for shard in shards for name in shard) == sorted(one.name for one in chosen)
        assert (len(shards), sum(map(bool, shards))) == (count, min(count, len(chosen)))


def test_the_split_is_by_duration_not_by_number() -> None:
    short = [_lasting(f"a/{number}", 10) for number in range(10)]
    assert ("a/long",) in _split([*short[:5], _lasting("a/long", 100), *short[5:]], 2)


def test_a_cluster_is_started_by_a_second_shard_only_where_that_ends_sooner() -> None:
    def shards_with_a_cluster(seconds: float) -> int:
        on_cluster = [replace(_lasting(f"k/{number}", seconds), cluster="platform") for number in range(4)]
        shards = _split([*(_lasting(f"a/{number}", 20) for number in range(4)), *on_cluster], 2)
        return sum(any(name.startswith("k/") for name in shard) for shard in shards)

    assert (shards_with_a_cluster(20), shards_with_a_cluster(600)) == (1, 2)


def test_the_shards_of_all_scenarios_are_about_equally_long() -> None:
    costs_s = {name: cost_s(one, concurrent=bool(one.lane)) for name, one in SCENARIOS.items()}
    work_s = [sum(costs_s[name] for name in shard) for shard in _split(list(SCENARIOS.values()), 4)]
    assert max(work_s) < 1.2 * sum(work_s) / 4


def _selection(patterns: Sequence[str], shard: ShardChoice | None) -> Selection:
    request = RunRequest(lambda _: select(SCENARIOS, patterns), StackOptions(None, ""), Path("unused"), shard=shard)
    return selection_for(request, lambda _: None)


@pytest.fixture
def _no_engine(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(containers.Containers, "missing_images", lambda *_: {})


@pytest.mark.usefixtures("_no_engine")
def test_a_machine_that_must_leave_scenarios_out_has_the_same_split(monkeypatch: pytest.MonkeyPatch) -> None:
    patterns = ["failover/*power-loss", "failover/consumer-dies*"]
    monkeypatch.setattr(containers, "_may_have_loop_devices", lambda: True)
    able = _selection(patterns, ShardChoice(2, 2))
    monkeypatch.setattr(containers, "_may_have_loop_devices", lambda: False)
    unable = _selection(patterns, ShardChoice(2, 2))
    assert (unable.shards, able.left_out) == (able.shards, ())
    assert {one.name for one in unable.left_out} == {name for name in able.shards[1].scenarios if "power" in name}


@pytest.mark.usefixtures("_no_engine")
def test_a_shard_has_the_servers_of_the_whole_selection_and_starts_only_its_own_batches() -> None:
    patterns = ["conformance/cache-port", "failover/mysql-commits", "kubernetes/roles"]
    main, cluster = _selection(patterns, None).batches
    shards = [_selection(patterns, ShardChoice(number, 3)) for number in (1, 2, 3)]
    stacks = {one.scenarios[0].name: [batch.stacks for batch in one.batches] for one in shards}
    assert stacks == dict(zip(patterns, ([main.stacks], [main.stacks], [cluster.stacks]), strict=True))
    assert {one.main.backend.runtime for one in shards} == {"docker"}
