"""The charts of a load, and its latencies in files of HdrHistogram's formats."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

import pytest

from sim.checks.statistics.histogram import Latencies
from sim.checks.statistics.load_steps import Promise
from sim.documented.report.charts.scenario_charts import charts
from sim.documented.report.histograms import histogram_files, write_histograms
from tests.unit.samples.histories.load_histories import gateway_run, segment, stall, step


def _load_in_steps() -> list:  # type: ignore[type-arg]
    return [
        *segment("step-10", rate_per_s=10, seconds=8),
        *step("step-10"),
        *segment("step-40", began_s=10, rate_per_s=40, seconds=8, errors=1),
        *step("step-40", cores={"api-gateway": 0.6}),
        *segment("step-80", began_s=20, rate_per_s=80, seconds=8, slow=100),
        *step("step-80", cores={"api-gateway": 0.95}, limits={"products-service": (0.1, 0.6)}),
    ]


def test_steady_load_has_a_chart_over_time_and_one_by_percentile() -> None:
    """The chart over time also shows errors, the fault, and the promised latency (``bound``)."""
    drawn = {chart.title: chart for chart in charts(gateway_run(errors=3, slow=20))}
    assert list(drawn) == ["Load over time", "Latency by percentile"]
    over_time = str(drawn["Load over time"].picture)
    for class_ in ("op ok", "op failed", "fault-band", "curve due", "curve median", "curve sent", "bound"):
        assert f'class="{class_}"' in over_time, class_
    assert "measured" in over_time
    assert "3 errors" in drawn["Load over time"].caption
    assert "answered" in drawn["Latency by percentile"].caption


def test_load_in_steps_has_a_chart_with_its_knee_and_one_of_cpu_by_component() -> None:
    """The knee is the highest rate that met the objectives; ``held`` marks a component throttled by its CPU limit."""
    drawn = {chart.title: chart for chart in charts(_load_in_steps(), Promise(1.0, 0.01))}
    assert drawn["Load step by step"].caption == "Objectives met up to 40 requests a second, missed at 80."
    steps = str(drawn["Load step by step"].picture)
    assert "knee 40/s" in steps
    assert steps.count('class="dot broken"') == 2
    cores = drawn["CPU by component and step"]
    assert "api-gateway (0.95 cores)" in cores.caption
    assert "products-service" in cores.caption
    assert "heat held" in str(cores.picture)
    assert re.findall(r">(\d+)/s<", str(cores.picture)) == ["10", "40", "80"]


def test_load_without_answers_has_no_latency_chart_and_no_load_no_charts() -> None:
    assert charts([]) == ()
    assert charts(stall()) == ()
    nothing = {"hdr": Latencies().encoded()}
    of_op = {"interval": {"answered": 0, "errors": 40}, "segment": {"errors": {"site: 503": 120}}}
    silent = [replace(o, detail={**o.detail, **nothing, **of_op[o.op]}) for o in segment("measured", seconds=3)]
    assert [chart.title for chart in charts(silent)] == ["Load over time"]


def test_latencies_are_written_as_one_hdr_log_and_percentiles_per_segment(tmp_path: Path) -> None:
    """A segment whose histogram cannot be read is left out."""
    seen = gateway_run()
    invalid = [replace(o, detail={**o.detail, "hdr": "nonsense"}) if o.op == "segment" else o for o in seen]
    assert [name for name in histogram_files(invalid) if name.endswith(".hgrm")] == []
    write_histograms(tmp_path, seen)
    written = sorted(path.name for path in (tmp_path / "latency").iterdir())
    assert written == [
        "throughput-gateway.control.hgrm",
        "throughput-gateway.hlog",
        "throughput-gateway.measured.hgrm",
        "throughput-gateway.warm-up.hgrm",
    ]
    log = (tmp_path / "latency" / "throughput-gateway.hlog").read_text().splitlines()
    assert log[0] == "#[Histogram log format version 1.3]"
    tags = {line.partition(",")[0] for line in log[2:]}
    assert tags == {"Tag=warm-up", "Tag=measured", "Tag=control"}
    assert Latencies.decoded(log[2].rpartition(",")[2]).count == 40


def test_segment_name_with_dots_and_slashes_stays_in_the_latency_folder() -> None:
    names = histogram_files(segment("../../etc/passwd", seconds=2))
    assert all(name.startswith("latency/") and ".." not in name.replace("..-", "") for name in names)
    assert all(name.count("/") == 1 for name in names)


@pytest.mark.parametrize("seconds", [1, 2])
def test_load_of_one_or_two_seconds_can_be_drawn(seconds: int) -> None:
    assert charts(segment("measured", seconds=seconds, rate_per_s=30))
