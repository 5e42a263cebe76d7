"""The verdict of a load test with limits."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.checks.statistics.histogram import Latencies, merged
from sim.cli.performance.load_summary import lines, saturation_note
from sim.documented.load.journeys import JOURNEYS, MIX
from sim.documented.load.limits import LoadLimits, judge_load
from sim.load.samples import LoadReport, RequestStatistics
from sim.verdict import Status

_BROWSING = RequestStatistics("browse", "products", 5000, 0, Latencies([0.01] * 5000))


def _checkouts(good: int, errors: int = 0, latency_s: float = 0.05) -> RequestStatistics:
    return RequestStatistics("checkout", "orders", good + errors, errors, Latencies([latency_s] * good))


def _requests_of(*journeys: str) -> list[str]:
    return [request.name for name in journeys for request in JOURNEYS[name].asks]


def _report(*kinds: RequestStatistics, late_s: float = 0.0, cut_short: bool = False) -> LoadReport:
    return LoadReport(
        name="load",
        rate_per_s=100,
        duration_s=50,
        began_s=0,
        due=sum(kind.count for kind in kinds),
        unsent=0,
        abandoned=0,
        errors={kind.name: kind.errors for kind in kinds if kind.errors},
        cpu_share=0.1,
        in_flight_max=1,
        workers=1,
        cut_short=cut_short,
        latencies=merged(kind.latencies for kind in kinds),
        late=Latencies([late_s]),
        kinds=kinds,
    )


_CASES = {
    "healthy": (_report(_BROWSING, _checkouts(14)), Status.PASS),
    "errors at the limit": (_report(_checkouts(99, 1)), Status.PASS),
    "errors above it": (_report(_checkouts(98, 1)), Status.FAIL),
    "a rare kind always fails": (_report(_BROWSING, _checkouts(0, 14)), Status.FAIL),
    "a rare kind is slow": (_report(_BROWSING, _checkouts(14, latency_s=0.3)), Status.FAIL),
    "no request": (_report(), Status.UNKNOWN),
    "interrupted": (_report(_BROWSING, cut_short=True), Status.UNKNOWN),
    "late generator": (_report(_BROWSING, late_s=0.5), Status.UNKNOWN),
    "slow by a late generator": (_report(_checkouts(14, latency_s=0.6), late_s=0.5), Status.UNKNOWN),
    "slower than that explains": (_report(_checkouts(14, latency_s=3), late_s=0.5), Status.FAIL),
    "errors beside a late generator": (_report(_checkouts(0, 14), late_s=0.5), Status.FAIL),
    "errors beside a stalled one": (_report(_checkouts(12, 2), late_s=12), Status.UNKNOWN),
}


@pytest.mark.parametrize(("report", "status"), _CASES.values(), ids=_CASES)
def test_verdict_follows_the_evidence_and_fits_80_columns(report: LoadReport, status: Status) -> None:
    verdict = judge_load(
        report,
        LoadLimits(1.0, {95: 100, 99: 200}),
        _requests_of(*MIX),
        saturated=bool(saturation_note(report)),
        needs_whole_mix=False,
    )
    assert verdict.status is status
    printed = list(lines("http://127.0.0.1:8100", 1, report, verdict))
    assert [line.partition(":")[0] for line in printed if line.startswith(tuple(Status))] == [status]
    assert max(map(len, printed)) <= 80


@pytest.mark.parametrize(("not_sent", "status"), [((), Status.PASS), (("check out",), Status.UNKNOWN)])
def test_chosen_journey_passes_only_when_all_its_requests_were_sent(not_sent: tuple[str, ...], status: Status) -> None:
    kinds = [replace(_BROWSING, name=ask.name) for ask in JOURNEYS["checkout"].asks if ask.name not in not_sent]
    verdict = judge_load(
        _report(*kinds), LoadLimits(1.0, {}), _requests_of("checkout"), saturated=False, needs_whole_mix=True
    )
    assert (verdict.status, verdict.not_sent) == (status, not_sent)
