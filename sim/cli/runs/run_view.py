"""What ``sim run`` and ``sim drill`` show while they work: the servers' start, each scenario, and drills live."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager

from sim.checks.operations import WAITING
from sim.cli.runs.drill_view import LiveView, PlainView
from sim.cli.runs.verdict_lines import attempt_line, verdict_lines
from sim.cli.terminal.progress import LiveProgress, PlainProgress, announce, console, is_live, startup_progress
from sim.cli.terminal.spinner import Spinner, is_animated, say
from sim.documented.run.execution import Output
from sim.documented.run.live_verdict import VerdictUpdate
from sim.history import ATTEMPT_MARK, Observation
from sim.scenario import Scenario

DRILLS = "failover"
"""The group of scenarios that have a live view."""


class RunView:
    """Shows one thing at a time: the start-up, a drill's view, or else a spinner."""

    def __init__(self, *, announces: bool) -> None:
        self._announces = announces
        self._spinner = Spinner("preparing")
        self._drill: LiveView | PlainView | None = None
        self._scenario = ""

    def open(self) -> None:
        self._spinner.start()

    def close(self) -> None:
        self._spinner.stop()
        drill, self._drill = self._drill, None
        if drill is not None:
            drill.close()

    @contextmanager
    def startup(self, names: tuple[str, ...]) -> Iterator[PlainProgress | LiveProgress]:
        self.close()
        with startup_progress(names) as progress:
            yield progress

    def announce(self, scenario: Scenario, number: int, total: int, stack: str = "", /) -> None:
        """Shows that a scenario begins.

        With several stacks, observations stay in the workers' processes, so drills get a spinner, too.
        """
        self.close()
        if self._announces:
            announce(scenario, number, total, stack)
        self._follow(scenario.name, is_drill=scenario.group == DRILLS and not stack)

    def verdict(self, update: VerdictUpdate) -> None:
        if not self._announces:
            return
        if self._drill is not None and update.verdict.scenario == self._scenario:
            self.close()  # so that the verdict stands below the drill's last state
            self._follow("", is_drill=False)
        say("\n".join(verdict_lines(update, coloured=is_animated() and not os.environ.get("NO_COLOR"))))

    def _follow(self, scenario: str, *, is_drill: bool) -> None:
        self._scenario = scenario
        self._spinner = Spinner("running")
        self._spinner.start()
        if is_drill:
            target = console()
            self._drill = LiveView(target, before_drawing=self._spinner.stop) if is_live(target) else PlainView(say)

    def see(self, observation: Observation) -> None:
        drill, detail = self._drill, observation.detail
        if observation.op == ATTEMPT_MARK:
            self.close()
            say(attempt_line(observation))
            self._follow(observation.scenario, is_drill=observation.scenario.startswith(f"{DRILLS}/"))
            return
        if observation.op == WAITING and not isinstance(drill, LiveView):
            say(f"waiting up to {detail['deadline_s']:.0f} s more for {observation.target}, until {detail['until']}")
        if drill is not None and observation.scenario == self._scenario:
            drill.see(observation)


@contextmanager
def run_output(*, announces: bool = True) -> Iterator[Output]:
    """The output of one run. ``announces``: print each scenario's name when it starts, and then its verdict."""
    view = RunView(announces=announces)
    view.open()
    try:
        yield Output(say=say, announce=view.announce, startup=view.startup, listen=view.see, verdict=view.verdict)
    finally:
        view.close()
