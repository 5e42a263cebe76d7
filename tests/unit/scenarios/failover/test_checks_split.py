"""Further checks of RabbitMQ partitions and zone failures, each with good, bad and missing evidence."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest
from sim.scenarios.failover.checks.broker_drills import check_nothing_left
from sim.scenarios.failover.checks.metadata_store import judge_minority_declare, of_mnesia
from sim.scenarios.failover.checks.monitoring import judge_missed_alerts
from sim.scenarios.failover.checks.partitions import (
    Check,
    auto_healed,
    cluster_is_complete,
    confirmed_before_heal,
    elections_bounded,
    led_by_majority,
    no_election_after_rejoin,
    partition_took_effect,
    publisher_was_affected,
    restarted_one_by_one,
    with_checks,
)
from sim.scenarios.failover.checks.zones import budgets_kept, check_blast_radius

from sim.checks.findings import Findings
from sim.checks.operations import ALERT, WATCH
from sim.history import Observation, Outcome
from sim.topology.cluster import DisruptionBudget
from sim.verdict import Status, Verdict
from tests.unit.samples.contention import QUIET
from tests.unit.samples.histories.drill_histories import LEADER, NODES, OTHER, evidence, publish, seen

FAILED, UNSURE = Outcome.FAILED, Outcome.INDETERMINATE
PARTITION_S, HEALED_S = 10.0, 60.0
_ALL = ",".join(NODES)


def partition(target: str = _ALL, until_s: float = HEALED_S) -> list[Observation]:
    return [
        seen(PARTITION_S, "fault", target, name="partition", phase="inject", evidence="dropped 3", effect_after_s=0.5),
        seen(until_s, "fault", target, name="partition", phase="heal", evidence="no rules", effect_after_s=0.1),
    ]


def members(**changed: object) -> list[Observation]:
    good: dict[str, object] = {"running": NODES, "partitions": [], "members": 3}
    return [seen(70.0, "membership", node, **{**good, **changed}) for node in NODES]


def net_ticks() -> list[Observation]:
    return [seen(9.0, "net-tick", NODES[0], tick_s=8), seen(71.0, "net-tick", NODES[0], tick_s=60)]


def auto_heal_logs(*acted: str) -> list[Observation]:
    return [seen(69.0, "reconciled", node, acted=node in acted, lines=[]) for node in NODES]


def leaders(*changes: tuple[float, str]) -> list[Observation]:
    return [seen(t_s, "leader", leader=name) for t_s, name in changes]


def log_growth(*entries: int) -> list[Observation]:
    """The log of each member grows by this many entries between the start and the end of the partition."""
    return [
        seen(t_s, "split", node, term=1, committed=100 + by)
        for node, entry in zip(NODES, entries, strict=True)
        for t_s, by in ((PARTITION_S + 1.5, 0), (HEALED_S - 1.0, entry))
    ]


def status_of(check: Check, observations: Sequence[Observation]) -> Status:
    findings = Findings(contention=QUIET)
    check(observations, findings)
    return findings.verdict(lambda _: "holds").status


_SLOW_PUBLISHES = [
    publish("publish", "m-1", 12.0, after_s=3.0),
    publish("publish", "m-2", 13.0, outcome=UNSURE, after_s=5.0),
]
_ROLLING_RESTART = [seen(1.0 + n, "rolled", node, down_s=4.0, gate_s=0.0) for n, node in enumerate(NODES)]
# The log kept growing while the nodes were queried one after the other.
_LOG_POSITIONS = [seen(80.0, "replica", node, entry=500 + n, needed=500) for n, node in enumerate(NODES)]
_BUDGETS = {"auth-service": DisruptionBudget.model_validate({"service": "auth", "minAvailable": 2, "section": "12"})}
_EVICTIONS = [
    seen(20.0, "eviction", "redis", app="redis", available=1, least=0, budgeted=False),
    seen(20.0, "eviction", "auth-service", outcome=FAILED, app="auth-service", available=1, least=2, budgeted=True),
    seen(21.0, "kept-serving", "auth-service"),
]

GOOD: dict[str, tuple[Check, list[Observation]]] = {
    "auto-heal restarted a node": (
        auto_healed(wanted=True),
        [*partition(), *net_ticks(), *auto_heal_logs(LEADER), *members()],
    ),
    "auto-heal was not needed": (auto_healed(wanted=False), [*partition(), *auto_heal_logs(), *members()]),
    "confirms during the partition": (confirmed_before_heal, [*partition(), publish("publish", "m-1", 20.0)]),
    "majority elected a leader": (led_by_majority, [*partition(), *leaders((9.0, LEADER), (15.0, OTHER))]),
    "publisher was affected": (publisher_was_affected, [*partition(), *_SLOW_PUBLISHES]),
    "one log stopped growing": (partition_took_effect, [*partition(), *log_growth(0, 500, 510)]),
    "all logs stopped growing": (partition_took_effect, [*partition(), *log_growth(0, 0, 0)]),
    "one leader change": (elections_bounded(1), leaders((9.0, LEADER), (15.0, OTHER))),
    "no election after the return": (
        no_election_after_rejoin,
        [*partition(NODES[2]), *leaders((12.0, OTHER), (65.0, OTHER)), *_LOG_POSITIONS],
    ),
    "servers restarted one by one": (restarted_one_by_one(3), _ROLLING_RESTART),
    "cluster is complete": (cluster_is_complete, members()),
    "queues are empty": (check_nothing_left, [seen(80.0, "ready", NODES[0], messages=0)]),
    "only the zone was down": (check_blast_radius, [seen(20.0, "standing", "redis"), seen(70.0, "returned", LEADER)]),
    "disruption budgets were respected": (budgets_kept(_BUDGETS), _EVICTIONS),
}

BAD: dict[str, tuple[Check, list[Observation]]] = {
    "auto-heal did not act": (auto_healed(wanted=True), [*partition(), *net_ticks(), *auto_heal_logs(), *members()]),
    "auto-heal acted without need": (auto_healed(wanted=False), [*partition(), *auto_heal_logs(LEADER), *members()]),
    "partition remains": (auto_healed(wanted=False), [*partition(), *auto_heal_logs(), *members(partitions=[OTHER])]),
    "one node is missing": (cluster_is_complete, members(running=NODES[:2])),
    "no confirm during the partition": (confirmed_before_heal, [*partition(), publish("publish", "m-1", 5.0)]),
    "messages are left": (check_nothing_left, [seen(80.0, "ready", NODES[0], messages=3)]),
    "isolated leader was not replaced": (
        led_by_majority,
        [*partition(), *leaders((9.0, LEADER), (15.0, LEADER), (65.0, LEADER))],
    ),
    "too many leader changes": (elections_bounded(1), leaders((9.0, LEADER), (15.0, OTHER), (16.0, LEADER))),
    "returned node took the lead": (
        no_election_after_rejoin,
        [*partition(NODES[2]), *leaders((12.0, OTHER), (65.0, NODES[2])), *_LOG_POSITIONS],
    ),
    "returned node lacks log entries": (
        no_election_after_rejoin,
        [
            *partition(NODES[2]),
            *leaders((65.0, OTHER)),
            *_LOG_POSITIONS[:2],
            seen(80.0, "replica", NODES[2], entry=10, needed=500),
        ],
    ),
    "server outside the zone was down": (
        check_blast_radius,
        [seen(20.0, "standing", "redis", outcome=FAILED), seen(70.0, "returned", LEADER)],
    ),
    "server of the zone did not return": (
        check_blast_radius,
        [seen(20.0, "standing", "redis"), seen(70.0, "returned", LEADER, outcome=FAILED)],
    ),
    "service was down during an eviction": (
        budgets_kept(_BUDGETS),
        [*_EVICTIONS[:2], seen(21.0, "kept-serving", "auth-service", outcome=FAILED)],
    ),
}


@pytest.mark.parametrize("name", GOOD)
def test_good_evidence_passes_and_an_empty_history_is_unknown(name: str) -> None:
    check, observations = GOOD[name]
    assert status_of(check, observations) is Status.PASS
    judge = with_checks(lambda e: Verdict(Status.PASS if e.observations else Status.UNKNOWN, "base"), check)
    assert judge(evidence(())).status is Status.UNKNOWN


@pytest.mark.parametrize("name", GOOD)
def test_missing_any_kind_of_observation_does_not_pass(name: str) -> None:
    """Faults are left out here, because the drill's main check reports missing ones."""
    check, observations = GOOD[name]
    for op in {o.op for o in observations} - {"fault"}:
        assert status_of(check, [o for o in observations if o.op != op]) is not Status.PASS, op


@pytest.mark.parametrize("name", BAD)
def test_bad_evidence_fails(name: str) -> None:
    assert status_of(*BAD[name]) is Status.FAIL


def test_partition_too_short_for_a_confirm_is_unknown() -> None:
    assert status_of(confirmed_before_heal, partition(until_s=14.0)) is Status.UNKNOWN


def test_isolated_leader_not_observed_during_the_partition_is_unknown() -> None:
    """It leads before and after, but another node may have led in between."""
    assert status_of(led_by_majority, [*partition(), *leaders((9.0, LEADER), (65.0, LEADER))]) is Status.UNKNOWN


@pytest.mark.parametrize(
    "observed",
    [
        log_growth(400, 500, 510),
        log_growth(0, 500, 510)[:1],
        [seen(20.0, "split", node, outcome=UNSURE, message="it did not answer") for node in NODES],
        [*log_growth(0, 500, 510)[:4], seen(20.0, "split", NODES[2], outcome=UNSURE, message="it did not answer")],
        [seen(PARTITION_S - 1.0, "split", NODES[0], term=1, committed=1)] * 2,
    ],
    ids=["every log kept growing", "observed once", "no answer", "one node without an answer", "observed too early"],
)
def test_partition_without_a_proven_effect_on_the_queue_is_unknown(observed: list[Observation]) -> None:
    """Packets were dropped, but the queue's members may have stayed connected."""
    assert status_of(partition_took_effect, [*partition(), *observed]) is Status.UNKNOWN


def test_worst_of_several_verdicts_decides_and_evidence_is_kept() -> None:
    for base in Status:
        judge = with_checks(lambda _, base=base: Verdict(base, f"base {base}", ("line",)), elections_bounded(0))  # type: ignore[misc]
        worse = judge(evidence(leaders((1.0, LEADER), (2.0, OTHER))))
        assert worse.status is Status.FAIL
        assert "line" in worse.evidence
        assert judge(evidence(leaders((1.0, LEADER)))).status is base


def test_failure_stays_a_known_contradiction_only_if_all_other_checks_pass() -> None:
    known = Verdict(Status.FAIL, "out of order", contradiction="C29")
    for observed, kept in ((log_growth(0, 500, 510), "C29"), (log_growth(400, 500, 510), "")):
        verdict = with_checks(lambda _: known, partition_took_effect)(evidence([*partition(), *observed]))
        assert (verdict.status, verdict.contradiction) == (Status.FAIL, kept)


def _declared(store: str, outcome: Outcome) -> list[Observation]:
    return [
        seen(5.0, "metadata", LEADER, store=store),
        *partition(),
        *net_ticks(),
        seen(30.0, "declared", LEADER, outcome=outcome, message="timed out"),
        *auto_heal_logs(),
        *members(),
    ]


def test_queue_declared_by_a_minority_fails_with_khepri_and_is_unknown_with_mnesia() -> None:
    """A declaration that is refused or gets no answer is correct."""
    judged = judge_minority_declare
    assert judged(evidence(_declared("khepri", FAILED))).status is Status.PASS
    assert judged(evidence(_declared("khepri", Outcome.OK))).status is Status.FAIL
    mnesia = judged(evidence(_declared("mnesia", FAILED)))
    assert (mnesia.status, mnesia.beyond_fidelity) == (Status.UNKNOWN, True)
    assert judged(evidence(())).status is Status.UNKNOWN
    for op in ("metadata", "fault", "declared", "net-tick", "reconciled", "membership"):
        rest = [o for o in _declared("khepri", FAILED) if o.op != op]
        assert judged(evidence(rest)).status is Status.UNKNOWN, op


def test_auto_heal_is_unknown_with_khepri_unless_messages_were_lost() -> None:
    """With Khepri no node has to restart. Lost messages fail with either metadata store."""
    for store, acted, expected in (
        ("khepri", (), (Status.UNKNOWN, True)),
        ("mnesia", (), (Status.FAIL, False)),
        ("mnesia", (LEADER,), (Status.PASS, False)),
    ):
        history = [
            seen(5.0, "metadata", LEADER, store=store),
            *partition(),
            *net_ticks(),
            *auto_heal_logs(*acted),
            *members(),
        ]
        for lost in (False, True):
            ledger = Verdict(Status.FAIL, "lost") if lost else Verdict(Status.PASS, "kept")
            verdict = of_mnesia(with_checks(lambda _, ledger=ledger: ledger, auto_healed(wanted=True)))(
                evidence(history)
            )  # type: ignore[misc]
            assert (verdict.status, verdict.beyond_fidelity) == ((Status.FAIL, False) if lost else expected)


def _alerts(*channels: str, before: tuple[str, ...] = ("email", "slack"), rules: int = 5) -> list[Observation]:
    kills = [
        [
            seen(10.0, "fault", name, name="kill -9", phase="inject", evidence="gone"),
            seen(40.0, "fault", name, name="kill -9", phase="heal", evidence="back"),
        ]
        for name in ("prometheus-0", "alertmanager-0")
    ]
    return [
        seen(5.0, "watch", "prometheus-1", phase="before", rules=5, alertmanagers=["a:9093"]),
        seen(6.0, "alert", "alertmanager-1", phase="before", channels=list(before), took_s=1.0),
        *kills[0],
        *kills[1],
        seen(15.0, "alert", "alertmanager-1", phase="during", channels=list(channels), took_s=1.2),
        seen(20.0, "watch", "prometheus-1", phase="during", rules=rules, alertmanagers=["a:9093"]),
    ]


def test_alert_that_did_not_reach_every_channel_fails() -> None:
    """So does a lower number of evaluated rules. If alerting did not work before the fault, the result is UNKNOWN."""
    assert judge_missed_alerts(evidence(_alerts("email", "slack"))).status is Status.PASS
    assert judge_missed_alerts(evidence(_alerts("email"))).status is Status.FAIL
    assert judge_missed_alerts(evidence(_alerts("email", "slack", rules=4))).status is Status.FAIL
    assert judge_missed_alerts(evidence(_alerts("email", "slack", before=()))).status is Status.UNKNOWN
    assert judge_missed_alerts(evidence(())).status is Status.UNKNOWN
    unwatched = [o for o in _alerts("email", "slack") if o.detail.get("phase") != "before" or o.op != "watch"]
    unwatched.append(seen(5.0, "watch", "prometheus-1", phase="before", rules=0, alertmanagers=["a:9093"]))
    assert judge_missed_alerts(evidence(unwatched)).status is Status.UNKNOWN
    for op in (ALERT, WATCH, "fault"):
        rest = [o for o in _alerts("email", "slack") if o.op != op]
        assert judge_missed_alerts(evidence(rest)).status is Status.UNKNOWN, op


def test_returned_replica_without_a_known_log_position_is_unknown() -> None:
    silent = seen(80.0, "replica", NODES[2], outcome=Outcome.INDETERMINATE)
    history = [*partition(NODES[2]), *leaders((65.0, OTHER)), *_LOG_POSITIONS[:2], silent]
    assert status_of(no_election_after_rejoin, history) is Status.UNKNOWN


@pytest.mark.parametrize(
    ("eviction", "status"),
    [
        ({"outcome": Outcome.OK, "available": 2, "ready": False}, Status.PASS),
        ({"outcome": Outcome.OK, "available": 2, "ready": True}, Status.UNKNOWN),
        ({"outcome": Outcome.OK, "available": 2}, Status.UNKNOWN),  # readiness was not recorded
        ({"outcome": FAILED, "available": 2, "ready": False}, Status.UNKNOWN),
        ({"outcome": FAILED, "available": 1, "ready": False}, Status.PASS),
    ],
)
def test_eviction_that_contradicts_the_eviction_api_is_unknown(eviction: dict[str, Any], status: Status) -> None:
    """The budget requires two ready pods: with just two, an unready pod may be evicted and a ready one may not."""
    asked = seen(20.0, "eviction", "auth-service", app="auth-service", least=2, budgeted=True, **eviction)
    assert status_of(budgets_kept(_BUDGETS), [asked, _EVICTIONS[2]]) is status


def test_declaration_after_the_partition_or_a_silent_member_is_unknown() -> None:
    refused = _declared("khepri", FAILED)
    too_late = [replace(o, t_s=HEALED_S + 5) if o.op == "declared" else o for o in refused]
    silent = [replace(o, outcome=UNSURE) if o.op == "membership" else o for o in refused]
    verdicts = [judge_minority_declare(evidence(history)).status for history in (refused, too_late, silent)]
    assert verdicts == [Status.PASS, Status.UNKNOWN, Status.UNKNOWN]


def test_leader_that_was_not_observed_after_the_partition_is_unknown() -> None:
    until_the_end = [*partition(LEADER), *leaders((5.0, LEADER), (30.0, LEADER))]
    assert status_of(led_by_majority, until_the_end) is Status.UNKNOWN
    assert status_of(led_by_majority, [*until_the_end, *leaders((40.0, OTHER))]) is Status.PASS
