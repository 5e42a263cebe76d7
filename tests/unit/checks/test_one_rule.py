"""The rule that holds for every check (``sim/checks/findings.py``), on generated histories."""

from __future__ import annotations

import functools
import random
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace

import pytest
from sim.scenarios.kubernetes.checks.shopping import CALM, UPDATE

from sim.checks import operations as ops
from sim.checks.attempts import over_attempts
from sim.checks.findings import Findings
from sim.documented.checks.causes import INTERRUPTED
from sim.documented.checks.closing import counts
from sim.documented.checks.judging import judge
from sim.documented.record import ScenarioResult
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.scenarios import SCENARIOS
from sim.support.contention import Contention, Period
from sim.verdict import Fidelity, Status, failed, passed
from tests.memory.images import fake_images
from tests.unit.samples.contention import BUSY, recorded
from tests.unit.samples.histories.drill_histories import publish, seen, topology

_MARK = "the-damaged-one"
"""In the id of what is lost or doubled, or in the server's error: a verdict that has it has seen the damage."""
_NOT_ABOUT_THE_CLAIM = (ops.SERVER_DOWN, ops.RIG_FAULT, ops.REPEAT)
_KILL = [
    seen(10.0, ops.FAULT, "db", name="kill -9", phase="inject", evidence="exited"),
    seen(12.0, ops.FAULT, "db", name="kill -9", phase="heal", evidence="serving"),
]


@functools.cache
def _images(fidelity: Fidelity) -> dict:
    return {name: replace(image, fidelity=fidelity) for name, image in fake_images(topology()).items()}


def _judged(name: str, history: Iterable[Observation], fidelity: Fidelity = Fidelity.SAME_SOFTWARE) -> ScenarioResult:
    return judge(SCENARIOS[name], Evidence(tuple(history), topology(), "development", _images(fidelity)))


def _ids(rng: random.Random) -> list[str]:
    """The marked one is among the first, which are older than any loss that a server may have."""
    ids = [f"n-{number}" for number in range(rng.randint(20, 40))]
    ids[rng.randrange(5)] = _MARK
    return ids


def _written(op: str, ids: Sequence[str]) -> list[Observation]:
    load = seen(30.0, ops.LOAD, of=op, attempted=len(ids), rate_per_s=2.0)
    return [*(publish(op, one, 1.0 + number / 2) for number, one in enumerate(ids)), load, *_KILL]


def _lost_message(rng: random.Random) -> list[Observation]:
    ids = _ids(rng)
    consumed = [seen(31.0, ops.CONSUME, id=one) for one in ids if one != _MARK]
    return [*_written(ops.PUBLISH, ids), *consumed, seen(32.0, ops.DRAIN)]


def _entries(inventory: Callable[[list[str]], dict], outcome: Outcome = Outcome.OK) -> Callable:
    def history(rng: random.Random) -> list[Observation]:
        ids = _ids(rng)
        detail = inventory([one for one in ids if one != _MARK])
        ends = [seen(31.0, op, "db", outcome, **detail) for op in (ops.INVENTORY, ops.inventory_of(ops.ROW))]
        return [*_written(ops.WRITE, ids), *_written(ops.ROW, ids)[:-2], *ends]

    return history


def _checkout(t_s: float, order: str, status: int = 201, latency_s: float = 0.1) -> Observation:
    outcome = Outcome.OK if status == 201 else Outcome.INDETERMINATE
    return seen(t_s, ops.CHECKOUT, "gateway", outcome, call=order, order_id=order, status=status, latency_s=latency_s)


def _ledger(orders: Sequence[str], deliveries: Sequence[str]) -> list[Observation]:
    sold = [{"kind": "sold", "reference": order, "quantity": -1} for order in orders]
    return [
        seen(0.0, ops.STOCK, phase="before", on_hand=500, reserved=0, movements=[]),
        seen(300.0, ops.ORDERS, items=[{"order_id": order, "state": "confirmed"} for order in orders]),
        seen(300.0, ops.DELIVERIES, items=[{"order_id": order} for order in deliveries]),
        seen(300.0, ops.STOCK, phase="after", on_hand=500 - len(orders), reserved=0, movements=sold),
    ]


def _sale(damage: str) -> Callable:
    def history(rng: random.Random) -> list[Observation]:
        ids = _ids(rng)[: rng.randint(6, 10)]
        orders = [one for one in ids if one != _MARK or damage != "lost"]
        ledger = _ledger(orders, [*orders, _MARK] if damage == "doubled" else orders)
        if damage == "unreadable":
            ledger[1] = seen(300.0, ops.ORDERS, "orders", Outcome.FAILED, message=_MARK)
        return [*(_checkout(1.0 + number, one) for number, one in enumerate(ids)), *_KILL, *ledger]

    return history


_DAMAGES: dict[str, tuple[Callable[[random.Random], list[Observation]], int]] = {
    "lost message": (_lost_message, 30),
    "lost entry": (_entries(lambda rest: {"whole": rest, "broken": []}), 18),
    "partial entry": (_entries(lambda rest: {"whole": rest, "broken": [_MARK]}), 18),
    "unreadable entries": (_entries(lambda _: {"message": _MARK}, Outcome.INDETERMINATE), 18),
    "lost order": (_sale("lost"), 15),
    "doubled delivery": (_sale("doubled"), 15),
    "unreadable orders": (_sale("unreadable"), 15),
}
"""The history with that damage, and the fewest checks that read such a ledger."""

_EXCUSES = (
    recorded(BUSY),
    seen(-1.0, ops.SHOP_REQUEST, "image", Outcome.FAILED, status=503),
    _checkout(-1.0, "early", 504, latency_s=5.0),
    seen(400.0, ops.RIG_FAULT, "", Outcome.FAILED, message="the engine did not answer"),
    seen(400.0, ops.RIG_FAULT, "", Outcome.FAILED, message=INTERRUPTED),
    seen(400.0, ops.REPEAT, "a read", why="no answer"),
    seen(5.0, ops.FAULT, "other", Outcome.FAILED, name="pause", phase="inject", evidence="no effect"),
    seen(400.0, ops.SERVER_DOWN, "db", Outcome.FAILED, phase="after", state="exited", exit_code=1),
)


@pytest.mark.parametrize("damage", _DAMAGES)
def test_no_check_excuses_lost_doubled_or_unreadable_data(damage: str) -> None:
    """Not for a busy machine, earlier errors, a fault of the rig, an interruption, a repeat or a stand-in."""
    generate, fewest = _DAMAGES[damage]
    rng = random.Random(damage)  # noqa: S311 - repeatable, not secret
    plain = generate(rng)
    readers = [name for name in SCENARIOS if _MARK in str(_judged(name, plain).evidence)]
    assert len(readers) >= fewest
    for name in readers:
        for size in (0, 2, 4, len(_EXCUSES)):
            result = _judged(name, [*generate(rng), *rng.sample(_EXCUSES, size)], rng.choice(list(Fidelity)))
            assert result.verdict is Status.FAIL, (name, result.reason)
            assert counts(result, strict=False), name
            assert _MARK in str(result.evidence), name


def test_every_verdict_names_a_server_that_is_down_lists_each_repeat_and_puts_the_rig_first() -> None:
    rng = random.Random(1)  # noqa: S311 - repeatable, not secret
    for name in SCENARIOS:
        noise = rng.sample([o for o in _EXCUSES if o.op not in _NOT_ABOUT_THE_CLAIM], 2)
        phase = rng.choice(("before", "after"))
        down = seen(1.0, ops.SERVER_DOWN, "jaeger", Outcome.FAILED, phase=phase, state="paused")
        result = _judged(name, [*noise, down], rng.choice(list(Fidelity)))
        assert (result.verdict, counts(result, strict=False)) == (Status.FAIL, True), name
        assert result.reason == result.cause == "jaeger is not running (its container is paused)"

        repeats = [seen(2.0, ops.REPEAT, f"step {n}", why="no answer") for n in range(rng.randint(1, 3))]
        fault = seen(3.0, ops.RIG_FAULT, "", Outcome.FAILED, message="the disk is full")
        result = _judged(name, [*noise, *repeats, fault])
        assert result.verdict is not Status.PASS, name
        assert "the disk is full" in result.evidence[0], name
        assert f"(after {len(repeats)} repeat" in result.reason
        assert all(f"repeated once: {one.target} (no answer)" in result.evidence for one in repeats)


@pytest.mark.parametrize(
    ("lost", "status"),
    [
        ((), Status.FAIL),
        ((Period(0, 20),), Status.FAIL),
        ((Period(0, 20, cpu=0.02, stolen=0.02, disk=0.04),), Status.FAIL),
        ((Period(0, 9, cpu=0.9), Period(9, 16), Period(16, 20, disk=0.9)), Status.FAIL),
        ((Period(0, 20, cpu=0.3),), Status.UNKNOWN),
        ((Period(0, 20, stolen=0.1),), Status.UNKNOWN),
        ((Period(10, 14), Period(14, 15, disk=0.9)), Status.UNKNOWN),
    ],
)
def test_only_contention_during_the_measurement_excuses_a_delay(lost: tuple[Period, ...], status: Status) -> None:
    findings = Findings(contention=Contention(lost))
    findings.late("it came late", 10.0, 15.0)
    assert findings.verdict(str).status is status


@pytest.mark.parametrize(
    ("lost", "words"),
    [
        (Period(0, 1, cpu=0.3, stolen=0.1), "other processes took 40% of the CPU while the run waited for it"),
        (Period(0, 1, stolen=0.2), "other virtual machines took 20% of the CPU while the run waited for it"),
        (Period(0, 1, disk=0.5), "something outside the run kept the disk busy for 50% of the time"),
    ],
)
def test_an_undecided_time_says_what_was_short(lost: Period, words: str) -> None:
    findings = Findings(contention=Contention((lost,)))
    findings.late("it came late")
    assert findings.verdict(str).reason == f"it came late, but {words}"


def test_a_check_cannot_judge_a_time_without_the_contention() -> None:
    with pytest.raises(TypeError, match=r"Findings\.of"):
        Findings().late("it came late")


@pytest.mark.parametrize(
    ("statuses", "status"),
    [
        ((504,), Status.UNKNOWN),
        ((0, 503), Status.UNKNOWN),
        ((503,), Status.FAIL),
        ((504, 500), Status.FAIL),
        ((404,), Status.FAIL),
    ],
)
def test_contention_explains_time_outs_and_the_circuit_that_they_open(statuses: tuple[int], status: Status) -> None:
    findings = Findings(contention=BUSY)
    findings.requests_failed("they failed", [_checkout(1.0, "order", answer) for answer in statuses])
    assert findings.verdict(str).status is status


def test_a_faulty_instrument_never_turns_a_failure_into_a_pass() -> None:
    assert Findings(failures=["slow"], measurement_invalid=True).verdict(str).status is Status.UNKNOWN


def test_an_attempt_that_failed_stays_failed_and_each_is_shown() -> None:
    verdict = over_attempts([failed("too late"), passed("in time")])
    assert (verdict.status, verdict.reason) == (Status.FAIL, "too late (2 attempts)")
    assert verdict.evidence == ("attempt 1: FAIL: too late", "attempt 2: PASS: in time")


@pytest.mark.parametrize("outside_share", [None, 0.95])
@pytest.mark.parametrize("clean_floods", [0, 1])
def test_a_limiter_that_admits_600_of_401_fails(clean_floods: int, outside_share: float | None) -> None:
    flood = seen(1.0, ops.FLOOD, sent=600, refused=0, silent=0, lasted_s=2.0, slowest_s=2.0)
    first = replace(flood, detail={**flood.detail, "outside_share": outside_share})
    clean = replace(flood, detail={**flood.detail, "refused": 200})
    neighbour = seen(1.0, ops.INGRESS_REQUEST, phase="neighbour", by="the gateway")
    result = _judged("edge/rate-limit", [first, *[clean] * clean_floods, neighbour])
    assert result.verdict is Status.FAIL
    assert result.reason == "600 requests of one client were admitted within 2.0 s, at most 401 may"


def _shopping(*, early: int, failing: int, status: int) -> list[Observation]:
    """50 checkouts before 60 s, of which the first is slow and ``early`` fail; then 200, of which ``failing`` fail."""
    before = [_checkout(n + 1, f"b{n}", status if n < early else 201, 0.1 if n else 1.1) for n in range(50)]
    during = [_checkout(61 + n, f"d{n}", status if n < failing else 201) for n in range(200)]
    orders = [o.detail["order_id"] for o in (*before, *during) if o.outcome is Outcome.OK]
    return [*before, *during, *_ledger(orders, orders)]


@pytest.mark.parametrize(
    ("early", "failing", "outside_share", "status"),
    [
        (0, 200, None, Status.FAIL),
        (1, 200, None, Status.FAIL),
        (0, 200, 0.95, Status.UNKNOWN),
        (0, 3, 0.2, Status.FAIL),
        (0, 3, 0.95, Status.UNKNOWN),
        (1, 3, 0.2, Status.UNKNOWN),
    ],
)
def test_checkouts_that_time_out_in_a_rollout(
    early: int, failing: int, outside_share: float | None, status: Status
) -> None:
    phase = {"control": "", "sells_after": True, "gap": "", "old_pods": 2, "old_pods_left": 0}
    phases = [
        seen(60.0, ops.SHOPPING_PHASE, CALM, began_s=0.0, **phase),
        seen(280.0, ops.SHOPPING_PHASE, UPDATE, began_s=60.5, outside_share=outside_share, **phase),
    ]
    result = _judged("kubernetes/rolling-update", [*_shopping(early=early, failing=failing, status=504), *phases])
    assert result.verdict is status
    assert result.reason.startswith(f"during the rolling update, {failing} of 200 checkouts failed (504)")


def test_an_early_error_for_an_image_excuses_no_checkout_of_a_rotation() -> None:
    begins = seen(60.0, ops.PASSWORDS, "db", phase="before", old="0", new="1045")
    image = seen(1.0, ops.SHOP_REQUEST, "image", Outcome.FAILED, status=503)
    result = _judged("secrets/rotation", [image, begins, *_shopping(early=0, failing=200, status=503)])
    assert result.verdict is Status.FAIL
    assert "200 of 200 checkouts failed (503)" in result.evidence


def test_an_inventory_that_the_rig_could_not_ask_for_is_unknown() -> None:
    history = _entries(lambda _: {"message": "no engine", "rig_error": True}, Outcome.INDETERMINATE)
    assert _judged("failover/mysql-commits", history(random.Random(1))).verdict is Status.UNKNOWN  # noqa: S311


@pytest.mark.parametrize(
    ("detail", "status"),
    [
        ({"container": "exited"}, Status.FAIL),
        ({"container": "running", "outside_share": 0.1}, Status.FAIL),
        ({"container": "running", "outside_share": 0.9}, Status.UNKNOWN),
        ({"rig_error": True}, Status.UNKNOWN),
    ],
)
def test_a_server_that_does_not_come_back_after_its_crash(detail: dict, status: Status) -> None:
    heal = seen(12.0, ops.FAULT, "db", Outcome.FAILED, name="kill -9", phase="heal", evidence="down", **detail)
    result = _judged("failover/mysql-commits", [_KILL[0], heal])
    assert result.verdict is status
    assert "db did not recover" in result.reason
