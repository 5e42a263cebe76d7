"""Recovery times measured for simulated outages, at random moments and under the load of the drills."""

from __future__ import annotations

import random
from collections.abc import Iterable, Mapping

import pytest
from sim.scenarios.failover import cache_and_store_crash, mysql_crash, shop_drills
from sim.scenarios.failover.broker import broker_drills
from sim.scenarios.failover.durability import DrillLoad
from sim.scenarios.failover.game_days import game_day

from sim.checks.operations import ENTRY, OBJECT, ROW
from sim.checks.recovery import operation_timeline, recovery
from sim.history import Observation, Outcome
from tests.unit.samples.histories.drill_histories import seen
from tests.unit.samples.outages_at_random import REDIAL_S, Away, Load, Service, askers, pipeline, writers

_MAX_ERROR_S = 0.020
_TRIALS = 40


def _write_load(paced: DrillLoad) -> Load:
    return writers("write", paced.rate_per_s, paced.writers)


_GAME = game_day._BRISK.writes_per_s
KINDS: Mapping[str, tuple[Load, float]] = {
    "messages": (pipeline("publish", broker_drills.RATE_PER_S), 0.003),
    "rows": (_write_load(mysql_crash._LOAD), 0.004),
    "cache entries": (_write_load(cache_and_store_crash._CACHE), 0.001),
    "objects": (_write_load(cache_and_store_crash._OBJECTS), 0.008),
    "requests": (askers("call", shop_drills._WATCHED_PER_S, shop_drills._ASKERS), 0.008),
    "messages of a game day": (pipeline("publish", game_day._BRISK.messages_per_s), 0.003),
    "rows of a game day": (writers("row", _GAME[ROW], 2), 0.004),
    "cache entries of a game day": (writers("entry", _GAME[ENTRY], 2), 0.001),
}
"""Each kind of load in the drills, and its usual response time in seconds."""


def _measured(load: Load, service: Service) -> tuple[float, float]:
    """The recovery time and its resolution.

    The fault is recorded up to 40 ms before it takes effect, as with a container engine.
    """
    away = service.away
    found = recovery(load(service), away.from_s - service.rng.uniform(0.0, 0.04), away.to_s)
    assert found is not None
    return found.rto_s, found.resolution_s


def _away(rng: random.Random, *, hangs: bool) -> Away:
    from_s = rng.uniform(3.0, 4.0)
    return Away(from_s, from_s + rng.uniform(0.12, 3.0), hangs)


@pytest.mark.parametrize("hangs", [True, False], ids=["hangs", "refuses"])
@pytest.mark.parametrize("kind", list(KINDS))
def test_recovery_time_is_measured_to_within_20_ms(kind: str, *, hangs: bool) -> None:
    """The true outage must also lie within the reported resolution.

    The response time is added to that, and the pause of a publisher between two connection attempts.
    """
    load, response_s = KINDS[kind]
    rng = random.Random(f"{kind}/{hangs}")  # noqa: S311 - repeatable, not secret
    for _ in range(_TRIALS):
        away = _away(rng, hangs=hangs)
        rto_s, resolution_s = _measured(load, Service(away, response_s, rng))
        error_s = abs(rto_s - (away.to_s - away.from_s))
        assert error_s <= _MAX_ERROR_S, away
        assert error_s <= resolution_s + response_s + REDIAL_S, (away, resolution_s)


@pytest.mark.parametrize("kind", ["messages", "messages of a game day"])
def test_outage_starts_with_the_first_waiting_request_even_if_answered_last(kind: str) -> None:
    """After its return, a server answers the waiting requests in any order."""
    load, response_s = KINDS[kind]
    rng = random.Random(kind)  # noqa: S311 - as above
    for _ in range(_TRIALS):
        away = _away(rng, hangs=True)
        rto_s, _ = _measured(load, Service(away, response_s, rng, backlog_s=0.06))
        assert abs(rto_s - (away.to_s - away.from_s)) <= _MAX_ERROR_S, away


def test_infrequent_operations_report_a_coarser_resolution() -> None:
    """The true outage lies within the resolution."""
    rng = random.Random(3)  # noqa: S311 - as above
    load = writers("object", _GAME[OBJECT], 2)
    resolutions_s = []
    for _ in range(_TRIALS):
        away = _away(rng, hangs=False)
        rto_s, resolution_s = _measured(load, Service(away, 0.008, rng))
        assert abs(rto_s - (away.to_s - away.from_s)) <= resolution_s + 0.008
        resolutions_s.append(resolution_s)
    assert _MAX_ERROR_S < max(resolutions_s) < 2 / _GAME[OBJECT]


@pytest.mark.parametrize("kind", list(KINDS))
def test_short_stalls_are_not_reported_as_an_outage(kind: str) -> None:
    """The service stalls for up to 60 ms now and then, and the fault has no effect on it.

    One that is longer than any before the fault is reported in full, with a resolution that reaches down to zero.
    """
    load, response_s = KINDS[kind]
    rng = random.Random(kind)  # noqa: S311 - as above
    for _ in range(_TRIALS // 4):
        stalls = tuple((at_s + rng.random() / 2, rng.uniform(0.05, 0.06)) for at_s in range(9))
        service = Service(Away(99.0, 99.0, hangs=True), response_s, rng, stalls)
        found = recovery(load(service), 4.0, 6.0)
        assert found is not None
        assert found.rto_s == 0 or found.rto_s - found.resolution_s <= _MAX_ERROR_S


def test_stalls_before_the_fault_are_not_deducted_from_its_outage() -> None:
    load = writers("write", 100.0, 4)
    rng = random.Random(5)  # noqa: S311 - as above
    found = recovery(load(Service(Away(4.1, 4.7, hangs=True), 0.001, rng, ((2.0, 0.4),))), 4.0, 6.0)
    assert found is not None
    assert found.rto_s == pytest.approx(0.6, abs=_MAX_ERROR_S)


def test_pause_of_the_rig_is_reported_as_resolution_and_not_as_an_outage() -> None:
    load = writers("write", 100.0, 4, asleep=(4.5, 4.83))
    rng = random.Random(5)  # noqa: S311 - as above
    found = recovery(load(Service(Away(99.0, 99.0, hangs=True), 0.001, rng)), 4.0, 6.0)
    assert found is not None
    assert found.outage_s >= 0.3
    assert found.rto_s <= _MAX_ERROR_S
    assert found.rto_s + found.resolution_s >= 0.3


def test_pause_of_the_rig_after_an_outage_does_not_prolong_it() -> None:
    away = Away(4.0, 4.2, hangs=True)
    load = writers("write", 100.0, 4, asleep=(5.0, 5.5))
    rto_s, _ = _measured(load, Service(away, 0.004, random.Random(1)))  # noqa: S311 - as above
    assert rto_s == pytest.approx(0.2, abs=_MAX_ERROR_S)


def test_second_fault_is_compared_with_the_time_before_the_first() -> None:
    rng = random.Random(2)  # noqa: S311 - as above
    load, response_s = KINDS["rows"]
    first, second = (Away(from_s, from_s + 1.0, hangs=False) for from_s in (3.0, 6.0))
    both = [
        *(o for o in load(Service(first, response_s, rng)) if o.t_s < 5.0),
        *(o for o in load(Service(second, response_s, rng)) if o.t_s >= 5.0),
    ]
    found = operation_timeline(both, first.from_s)
    assert found is not None
    for away in (first, second):
        assert found.around(away.from_s, away.to_s).rto_s == pytest.approx(1.0, abs=_MAX_ERROR_S)


def _answers(times_s: Iterable[float], outcome: Outcome = Outcome.OK) -> list[Observation]:
    return [seen(t_s, "write", outcome=outcome, latency_s=0.001) for t_s in times_s]


def test_service_that_never_recovers_has_an_infinite_recovery_time() -> None:
    """Its last good response came after the start of the fault and before its effect."""
    calm, trying = [n / 50 for n in range(151)], [3.1 + n / 50 for n in range(200)]
    found = recovery([*_answers([*calm, 3.02]), *_answers(trying, Outcome.FAILED)], 3.01, 5.0)
    assert found is not None
    assert (found.rto_s, found.outage_s) == (float("inf"), float("inf"))
    assert found.numbers() == {}


def test_recovery_time_needs_two_responses_before_the_fault() -> None:
    assert recovery([], 3.0, 5.0) is None
    assert recovery(_answers([1.0, 4.0, 6.0]), 3.0, 5.0) is None
