"""What the report shows first: the claim and its number for few scenarios, an overview for many."""

from __future__ import annotations

import re
from dataclasses import replace

import pytest

from sim.documented.record import Record, ScenarioResult
from sim.documented.report.html import render_html
from sim.verdict import Fidelity, Status
from tests.unit.samples.histories.drill_histories import failover
from tests.unit.samples.report_sample import sample_observations, sample_record, sample_topology

_DRILL = ScenarioResult(
    name="failover/one",
    claim="The queue survives its leader.",
    section="6",
    verdict=Status.PASS,
    fidelity=Fidelity.SAME_SOFTWARE,
    reason="none lost",
    numbers={"lost": 0.0, "rto_ms": 480.0},
    observations=10,
)


@pytest.fixture(scope="module")
def record() -> Record:
    return sample_record(sample_topology())


def _page(record: Record, *results: ScenarioResult) -> str:
    history = [*sample_observations(sample_topology()), *(replace(o, scenario=_DRILL.name) for o in failover())]
    return render_html(replace(record, scenarios=results), None, history, {}, {}).partition("<body>")[2]


def test_single_claim_and_its_number_are_the_headline(record: Record) -> None:
    header, _, rest = _page(record, _DRILL).partition("</header>")
    assert _DRILL.claim in header
    assert "RTO 480 ms, 0 lost" in header
    assert 'id="overview"' not in rest
    assert '<details class="fold" open>' in rest


def test_numbers_of_an_unknown_result_are_no_headline(record: Record) -> None:
    assert "0 lost" not in _page(record, replace(_DRILL, verdict=Status.UNKNOWN))


def test_many_claims_begin_with_a_tile_per_group_and_are_folded(record: Record) -> None:
    page = _page(record, *record.scenarios, _DRILL)
    overview = page.partition('id="overview"')[2].partition("</section>")[0]
    groups = {result.group.capitalize() for result in record.scenarios}
    assert set(re.findall(r"<h2>(\w+)", overview)) == {*groups, "Topology"}
    for picture in ("Access matrix", "Recovery times", "servers by namespace"):
        assert re.search(f'aria-label="[^"]*{picture}', overview), picture
    assert overview.count('<a class="fail"') == sum(result.verdict is Status.FAIL for result in record.scenarios)
    assert '<details class="fold">' in page
    assert '<details class="fold" open>' not in page


@pytest.mark.parametrize("verdict", list(Status))
def test_errors_during_a_fault_are_called_expected_only_if_the_drill_passed(record: Record, verdict: Status) -> None:
    page = _page(record, replace(_DRILL, verdict=verdict))
    assert "fault active" in page
    assert ("as expected of the fault" in page) is (verdict is Status.PASS)
    assert ('<figure class="expected">' in page) is (verdict is Status.PASS)
