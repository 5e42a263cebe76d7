"""``sim compare`` of two builds that it runs itself: interleaved runs, their order and seeds, and the options."""

from __future__ import annotations

import random
from collections.abc import Callable
from pathlib import Path

import pytest
from click.testing import CliRunner
from sim.scenarios.throughput.requests import requests_of

from sim.checks.statistics import ratios
from sim.checks.statistics.changes import Call
from sim.cli.performance.compare import compare_runs
from sim.cli.performance.compare_builds import is_build, parse_build
from sim.clock import SteppedClock
from sim.documented.backends.preparing import StackOptions
from sim.documented.comparison.judgement import compare
from sim.documented.comparison.model import Comparison, ComparisonRequest
from sim.documented.comparison.runs import interleaved, read_build
from sim.documented.run.execution import Run
from sim.documented.run.interleaved_runs import BuildUnderTest, run_interleaved, second_goes_first
from sim.errors import BadInput
from sim.topology.load import TopologyFile, parse_topology, topology_text
from sim.verdict import Status
from tests.memory.backend import fake_stack
from tests.memory.platform import FakePlatform

_PRODUCTS = "products-service"
_STACK = StackOptions(only=("api-gateway", "auth-service", _PRODUCTS))


@pytest.fixture(autouse=True)
def _fewer_resamples(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ratios, "RESAMPLES", 3000)


def _compare_interleaved_runs(
    tmp_path: Path, change: Callable[[FakePlatform], None], repeats: int = 6
) -> tuple[Comparison, list[str]]:
    """Interleave runs on two modelled platforms, of which the second is changed."""
    text = topology_text(None)
    document, clock = TopologyFile(text, parse_topology(text, "packaged")), SteppedClock()
    platforms = [fake_stack(document.topology, _STACK, clock, 1) for _ in range(2)]
    change(platforms[1])
    activated: list[str] = []
    sides = (
        BuildUnderTest("before", platforms[0], lambda: activated.append("before")),
        BuildUnderTest("after", platforms[1], lambda: activated.append("after")),
    )
    run = Run(
        document=document,
        environment="development",
        scenarios=(requests_of(frozenset({_PRODUCTS})),),
        seed=7,
        runtime="fake",
        strict=False,
        directory=tmp_path,
        clock=clock,
        announce=lambda *_: None,
    )
    run_interleaved(run, sides, repeats, lambda *_: None)
    return compare(read_build(tmp_path / "before"), read_build(tmp_path / "after"), ComparisonRequest()), activated


def test_slower_build_is_a_regression_and_each_pair_shares_a_seed(tmp_path: Path) -> None:
    def slower(platform: FakePlatform) -> None:
        platform.shop.workload.slow_s["products"] = 0.0015

    found, activated = _compare_interleaved_runs(tmp_path, slower)
    assert found.status is Status.FAIL
    assert {c.metric: c.call for c in found.changes}["p50_ms"] is Call.REGRESSION
    assert found.paired
    assert interleaved(found.before.repeats, found.after.repeats)
    assert sorted(activated) == ["after"] * 6 + ["before"] * 6
    seeds = [[r.record.seed for r in build.repeats] for build in (found.before, found.after)]
    assert seeds[0] == seeds[1]
    assert len(set(seeds[0])) == 6
    # Either build may be the first of a pair.
    assert {activated[n] for n in range(0, 12, 2)} == {"before", "after"}


def test_same_build_has_no_changes_on_a_model_without_noise(tmp_path: Path) -> None:
    found, _ = _compare_interleaved_runs(tmp_path, lambda _: None)
    assert found.status is Status.PASS
    assert {c.metric for c in found.changes} == {"p50_ms", "achieved_per_s", "cpu_ms_per_request"}
    assert {c.call for c in found.changes} == {Call.SAME}


@pytest.mark.parametrize("repeats", [1, 6, 7, 40])
def test_each_build_is_first_equally_often_in_an_order_set_by_the_seed(repeats: int) -> None:
    drawn = second_goes_first(repeats, random.Random(3))  # noqa: S311 - repeatable, not secret
    assert len(drawn) == repeats
    assert abs(2 * sum(drawn) - repeats) <= 1
    assert drawn == second_goes_first(repeats, random.Random(3))  # noqa: S311 - repeatable, not secret


def test_build_is_parsed_from_images_by_service_unless_it_is_a_folder(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """An empty image stands for the one in the plan."""
    assert parse_build("a-service=r/a:1, b-service=") == {"a-service": "r/a:1", "b-service": ""}
    assert parse_build("a=r/a@sha256:12=") == {"a": "r/a@sha256:12="}
    monkeypatch.chdir(tmp_path)
    assert is_build("odd=name")
    (tmp_path / "odd=name").mkdir()
    assert not is_build("odd=name")
    for wrong in ("=x", "a=1,a=2", "a=1,,b=2", "a=1,b"):
        with pytest.raises(BadInput):
            parse_build(wrong)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["products-service=a", "old"], "is a build, the other is not"),
        (["old", "new", "--repeats", "8"], "--repeats applies only to builds"),
        (["old", "new", "--env", "staging"], "--env applies only to builds"),
        (["old", "new", "--report", "x"], "--report applies only to builds"),
        (["product-service=a", "product-service=b"], "did you mean"),
        (["products-service=a", "products-service=b", "--only", "nothing"], "nothing"),
        (["products-service=a", "products-service=b", "--scenario", "throughput/nothing"], "No scenario matches"),
    ],
)
def test_invalid_options_are_refused_without_a_container_engine(words: list[str], message: str) -> None:
    result = CliRunner().invoke(compare_runs, words)
    assert isinstance(result.exception, BadInput), result.output
    assert message in str(result.exception)
