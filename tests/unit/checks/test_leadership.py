"""Who led a queue, from when and in which term, according to the nodes' logs and to a polling observer."""

from __future__ import annotations

from sim.checks.leadership import LeaderTerm, leader_at, leader_terms
from sim.engine.output.log_lines import parse_log
from sim.history import Outcome
from tests.unit.samples.histories.drill_histories import LEADER, OTHER, seen


def test_elections_in_the_logs_take_precedence_over_the_polled_leader() -> None:
    """During the partition polling got no answer, and just after it still the old leader."""
    polled = [
        seen(1.0, "leader", leader=LEADER, term=1),
        seen(12.0, "leader", outcome=Outcome.INDETERMINATE, message="no answer"),
        seen(21.0, "leader", leader=LEADER),
        seen(22.0, "leader", leader=OTHER, term=2),
    ]
    elected = [seen(11.5, "election", leader=OTHER, term=2), seen(0.5, "election", leader=LEADER, term=1)]
    assert leader_terms([*polled, *elected]) == (LeaderTerm(LEADER, 0.5, 1), LeaderTerm(OTHER, 11.5, 2))
    assert leader_terms(polled) == (LeaderTerm(LEADER, 1.0, 1), LeaderTerm(OTHER, 22.0, 2))


def test_polled_leader_counts_if_a_nodes_log_could_not_be_read() -> None:
    """That node may have won an election that no other log mentions."""
    polled = [seen(1.0, "leader", leader=LEADER, term=1), seen(22.0, "leader", leader=OTHER, term=2)]
    logs = [
        seen(0.5, "election", leader=LEADER, term=1),
        seen(23.0, "election", outcome=Outcome.INDETERMINATE, message="gone"),
    ]
    assert leader_terms([*polled, *logs]) == (LeaderTerm(LEADER, 0.5, 1), LeaderTerm(OTHER, 22.0, 2))


def test_reelected_leader_keeps_its_start_time_and_gets_the_later_term() -> None:
    found = leader_terms([seen(1.0, "election", leader=LEADER, term=1), seen(5.0, "election", leader=LEADER, term=3)])
    assert found == (LeaderTerm(LEADER, 1.0, 3),)
    assert (leader_at(found, 0.5), leader_at(found, 9.0)) == ("", LEADER)


def test_log_timestamps_become_seconds_since_the_start() -> None:
    """Lines without a timestamp are skipped."""
    text = "2026-01-02T00:00:10.250000001Z one two\n2026-01-02T00:00:11Z three\nno stamp\n"
    midnight_s = 1_767_312_000.0
    assert parse_log(text, midnight_s) == ((10.25, "one two"), (11.0, "three"))
