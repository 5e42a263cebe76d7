"""Judging a finished run again from its files alone: same record, no container engine, clear errors."""

from __future__ import annotations

import random
import subprocess
import sys
import tracemalloc
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import pytest

from sim.documented.checks.closing import closed, verdict_of
from sim.documented.checks.judging import grouped, judge_history, judge_run
from sim.documented.record import RECORD_FILE, ImageRow, Record
from sim.documented.report.write import write_run
from sim.errors import BadInput
from sim.history import History, Observation, Outcome
from sim.scenario import Evidence, Scenario
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE
from sim.topology.load import load_topology, topology_text
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity, Status, Verdict, failed, passed
from tests.unit.samples.report_sample import SECRET, sample_record


def _judge_latencies(evidence: Evidence) -> Verdict:
    latencies = [o.detail["latency_s"] for o in evidence.observations if o.op == "publish"]
    lines = [repr(o.detail.get("path")) for o in evidence.observations[:3]]
    return passed("all confirmed", *lines, numbers={"count": len(latencies), "mean_s": sum(latencies) / len(latencies)})


def _judge_last_time(evidence: Evidence) -> Verdict:
    return failed(f"the last was at {evidence.observations[-1].t_s!r} in {evidence.topology.name}")


def _judge_that_raises(evidence: Evidence) -> Verdict:
    return passed(evidence.observations[99].op)


def _scenario(name: str, judged: object, *, product_claim: bool = False) -> Scenario:
    return Scenario(name, f"claim of {name}", "6", ("rabbitmq",), lambda _: None, judged, product_claim=product_claim)  # type: ignore[arg-type]


SCENARIOS: Mapping[str, Scenario] = {
    s.name: s
    for s in (
        _scenario("throughput/broker", _judge_latencies),
        _scenario("failover/clock", _judge_last_time),
        _scenario("conformance/broken", _judge_that_raises),
        _scenario("conformance/silent", _judge_latencies),
        _scenario("conformance/product", _judge_latencies, product_claim=True),
    )
}
IMAGES = {
    "rabbitmq": ResolvedImage("rabbitmq", "rabbitmq:3.12", "sim/r", "sha256:1", "other", "1", Fidelity.STAND_IN, "none")
}


@pytest.fixture
def run(tmp_path: Path) -> tuple[Path, Record]:
    """A finished run, judged and written to its folder as ``sim run`` does."""
    rng = random.Random(11)  # noqa: S311 - a sample, not a key
    history = History(tmp_path / HISTORY_FILE)
    for name in ("throughput/broker", "failover/clock", "conformance/broken", "conformance/product", "other/one"):
        for i in range(40):
            # The file has lists for tuples and times rounded to microseconds; neither may change a verdict.
            detail = {"latency_s": rng.random() / 3, "path": ("a", i), "text": "é\u2028\udcff"}
            history.append(Observation(i / 7, name, "client", "publish", "rabbitmq-cluster", Outcome.OK, detail))
    history.close()
    topology = load_topology()
    (tmp_path / TOPOLOGY_FILE).write_text(topology_text(), encoding="utf-8")
    results = judge_history(tmp_path / HISTORY_FILE, tuple(SCENARIOS.values()), topology, "staging", IMAGES)
    record = replace(
        sample_record(topology),
        scenarios=results,
        images=tuple(ImageRow.of(image) for image in IMAGES.values()),
        verdict=verdict_of(results, strict=False),
    )
    return tmp_path, write_run(tmp_path, closed(record), (), {}, [SECRET], topology=topology)


def test_judging_again_gives_the_same_record_byte_for_byte(run: tuple[Path, Record]) -> None:
    directory, _ = run
    assert judge_run(directory, SCENARIOS).to_json() == (directory / RECORD_FILE).read_text(encoding="utf-8")


def test_files_alone_give_pass_fail_judge_error_no_evidence_and_beyond_fidelity(run: tuple[Path, Record]) -> None:
    again = {r.name: r for r in judge_run(run[0], SCENARIOS).scenarios}
    assert again["failover/clock"].verdict is Status.FAIL
    assert again["throughput/broker"].verdict is Status.PASS
    assert again["conformance/broken"].reason.startswith("the scenario's judge function failed")
    assert again["conformance/silent"].reason.startswith("no evidence")
    assert again["conformance/product"].beyond_fidelity


def test_scenario_removed_from_the_history_is_unknown_despite_its_recorded_pass(run: tuple[Path, Record]) -> None:
    directory, _ = run
    path = directory / HISTORY_FILE
    kept = [line for line in path.read_text(encoding="utf-8").split("\n") if "throughput/broker" not in line]
    path.write_text("\n".join(kept), encoding="utf-8")
    again = {r.name: r.verdict for r in judge_run(directory, SCENARIOS).scenarios}
    assert again["throughput/broker"] is Status.UNKNOWN


def test_scenario_that_this_version_lacks_keeps_its_recorded_result(run: tuple[Path, Record]) -> None:
    fewer = {name: s for name, s in SCENARIOS.items() if name != "failover/clock"}
    result = next(r for r in judge_run(run[0], fewer).scenarios if r.name == "failover/clock")
    assert result.verdict is Status.FAIL
    assert result in run[1].scenarios


def test_strict_can_be_chosen_when_judging_again_and_defaults_to_the_runs_choice(run: tuple[Path, Record]) -> None:
    assert judge_run(run[0], SCENARIOS).strict is False
    assert judge_run(run[0], SCENARIOS, strict=True).strict is True


@pytest.mark.parametrize("name", [RECORD_FILE, HISTORY_FILE, TOPOLOGY_FILE])
def test_missing_file_of_a_run_is_bad_input_and_named(run: tuple[Path, Record], name: str) -> None:
    (run[0] / name).unlink()
    with pytest.raises(BadInput, match=name):
        judge_run(run[0], SCENARIOS)


@pytest.mark.parametrize("name", [RECORD_FILE, HISTORY_FILE, TOPOLOGY_FILE])
@pytest.mark.parametrize("content", [b"\xff\xfe\x00", b"][", b"\x00\x01\x02"])
def test_corrupt_file_of_a_run_is_bad_input_and_named(run: tuple[Path, Record], name: str, content: bytes) -> None:
    (run[0] / name).write_bytes(content)
    with pytest.raises(BadInput, match=name):
        judge_run(run[0], SCENARIOS)


def test_judging_and_reporting_import_no_driver_or_container_engine() -> None:
    """They must work where none of these is installed."""
    drivers = ("docker", "testcontainers", "pymysql", "pika", "redis", "minio", "locust", "requests")
    modules = "sim.documented.checks.judging, sim.documented.report.write"
    code = f"import sys, {modules}; print([m for m in {drivers!r} if m in sys.modules])"
    done = subprocess.run([sys.executable, "-c", code], check=True, capture_output=True, text=True)
    assert done.stdout.strip() == "[]"


def _long_history(path: Path, lines: int) -> None:
    with path.open("w", encoding="utf-8") as file:
        for i in range(lines):
            detail = {"latency_s": i % 7 / 1000, "intended_s": i / 500, "path": f"m-{i}"}
            observation = Observation(i / 500, "throughput/broker", "p", "publish", "q", Outcome.OK, detail)
            file.write(f"{observation.to_json()}\n")


def test_judging_holds_at_most_1_kib_of_memory_per_observation(tmp_path: Path) -> None:
    """That is 1 GiB for a million. Those of scenarios that are not judged must take almost none."""
    lines = 10_000
    _long_history(tmp_path / HISTORY_FILE, lines)
    tracemalloc.start()
    try:
        kept = grouped(tmp_path / HISTORY_FILE, ["throughput/broker"])
        held_bytes, _ = tracemalloc.get_traced_memory()
        assert len(kept["throughput/broker"]) == lines
        assert held_bytes <= 1024 * lines
        kept.clear()
        before_bytes, _ = tracemalloc.get_traced_memory()
        grouped(tmp_path / HISTORY_FILE, ["isolation/databases"])
        held_bytes, _ = tracemalloc.get_traced_memory()
        assert held_bytes - before_bytes <= 50 * lines
    finally:
        tracemalloc.stop()
