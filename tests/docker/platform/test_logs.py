"""Logs of real servers in Redis: whole, found, and none lost when something dies."""

from __future__ import annotations

import subprocess
import sys
from dataclasses import replace

import pytest
from sim.scenarios.observability.checks import logs as log_checks
from sim.scenarios.observability.logs import SCENARIOS

from sim.documented.containers.stack import DocumentedStack
from sim.support.waiting import poll
from sim.verdict import Status
from tests.docker.deadlines import DEADLINE_S
from tests.docker.platform.order_controls_helpers import played

_BY_NAME = {scenario.name.partition("/")[2]: scenario for scenario in SCENARIOS}
_SHORT_OUTAGE_S = 8.0
_MARK = "wanted-by-grep"
"""No digits: the ids and times in other tests' error lines may contain any."""


@pytest.mark.parametrize("name", _BY_NAME)
def test_the_claim_holds_on_real_servers(platform: DocumentedStack, name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """All but how soon lines are found, which a run measures: here any time within the scenario's wait will do."""
    monkeypatch.setattr(log_checks, "FOUND_WITHIN_S", DEADLINE_S)
    scenario = _BY_NAME[name]
    if "outage_s" in scenario.parameters:
        scenario = replace(scenario, parameters={"outage_s": _SHORT_OUTAGE_S})
    result = played(platform, scenario, seed=21)
    assert result.verdict is Status.PASS, (result.reason, result.evidence)


def test_collected_lines_are_searched_from_the_command_line(platform: DocumentedStack) -> None:
    """A stack trace is found by any of its lines, and by the level that it stands for."""
    platform.servers.client("fluentbit").write(
        "alert-sink", f"Traceback (most recent call last):\n  a()\nKeyError: {_MARK}\n"
    )
    words = ("logs", "--collected", "--stack", platform.id, "--level", "error", "--grep", _MARK)

    def found() -> str:
        done = subprocess.run(
            [sys.executable, "-m", "sim", *words], check=True, capture_output=True, text=True, timeout=DEADLINE_S
        )
        return done.stdout

    lines = poll(found, platform.clock, deadline_s=DEADLINE_S).splitlines()
    assert [line.split(maxsplit=1)[0] for line in lines] == ["alert-sink"] * 3
    assert lines[-1].endswith(f"KeyError: {_MARK}")
