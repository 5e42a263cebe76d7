"""Without a terminal, ``sim run`` prints its phases, its failures, and what it waits for."""

from __future__ import annotations

from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from sim.cli.app import cli
from sim.cli.runs import quiet_view
from sim.cli.terminal.spinner import heartbeat
from sim.clock import SystemClock
from sim.documented.run.live_verdict import LiveVerdict, VerdictUpdate
from sim.history import ATTEMPT_MARK, Observation, Outcome
from sim.scenarios import SCENARIOS
from sim.support.waiting import poll
from sim.verdict import Status

_KNOWN = "as-written/gateway-to-broker"


def _run(tmp_path, *words):
    return CliRunner().invoke(cli, ["run", *words, "--runtime", "fake", "--seed", "1", "--report", str(tmp_path)])


def test_a_long_run_that_passes_names_no_pass_and_no_failure(tmp_path):
    done = _run(tmp_path, "conformance/*", _KNOWN)

    assert done.exit_code == 0
    assert "conformance/cache-port" not in done.output
    assert "FAIL" not in done.output
    assert f"KNOWN {_KNOWN}" in done.output
    assert len(done.output.splitlines()) < 40


def test_a_known_contradiction_that_counts_is_a_failure(tmp_path):
    done = _run(tmp_path, _KNOWN, "--strict")

    assert done.exit_code == 1
    assert f"FAIL {_KNOWN}" in done.stdout


@pytest.mark.parametrize(("status", "is_printed"), [(Status.FAIL, True), (Status.UNKNOWN, True), (Status.PASS, False)])
def test_what_does_not_pass_is_printed_at_once(capsys, status, is_printed):
    with quiet_view.quiet_output() as output:
        output.verdict(VerdictUpdate(LiveVerdict("failover/mysql", status, "3 rows were lost"), 1, 2))

    assert ("3 rows were lost" in capsys.readouterr().err) is is_printed


def test_the_sign_of_life_says_what_is_running(capsys, monkeypatch):
    monkeypatch.setattr(quiet_view, "_SILENCE_S", 0.02)
    first, second, *_ = SCENARIOS.values()
    expected, printed = f"still  running {second.name}  (1/2, ~20 s left)", []

    def has_said_it():
        printed.append(capsys.readouterr().err)
        return expected in "".join(printed)

    with heartbeat("running sim run", silence_s=0.01), quiet_view.quiet_output() as output:
        output.announce(first, 1, 2)
        output.announce(second, 2, 2)
        output.verdict(VerdictUpdate(LiveVerdict(first.name, Status.PASS), 1, 2, 20.0))
        assert poll(has_said_it, SystemClock(), deadline_s=60.0)


def test_a_phase_counts_the_verdicts_as_the_sign_of_life_does(capsys):
    first = next(iter(SCENARIOS.values()))
    other = next(scenario for scenario in SCENARIOS.values() if scenario.group != first.group)

    with quiet_view.quiet_output() as output:
        output.announce(first, 1, 2)
        output.verdict(VerdictUpdate(LiveVerdict(first.name, Status.PASS), 1, 2))
        output.announce(other, 2, 2)

    assert f"{other.group}  (1/2)" in capsys.readouterr().err


@pytest.mark.parametrize(("op", "progress"), [("login", "(1/2, ~10 s left)"), (ATTEMPT_MARK, "(1/2)")])
def test_a_repeated_scenario_ends_the_estimate(op, progress):
    first, second, *_ = SCENARIOS.values()
    waiting = Mock()
    view = quiet_view._QuietView(waiting)
    view.announce(second, 2, 2)
    view.verdict(VerdictUpdate(LiveVerdict(first.name, Status.PASS), 1, 2, 10.0))

    view.see(Observation(0.0, second.name, "rig", op, "", Outcome.OK, {"number": 2, "why": "the machine was busy"}))

    waiting.show.assert_called_with(f"running {second.name}  {progress}")
