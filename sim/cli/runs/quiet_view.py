"""What ``sim run`` shows without a terminal: its phases, what goes wrong, and now and then what it waits for."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

from sim.checks.operations import WAITING
from sim.cli.runs.verdict_lines import attempt_line, progress_of, verdict_lines
from sim.cli.terminal.progress import PlainProgress, console
from sim.cli.terminal.spinner import Spinner, say, spinner
from sim.documented.run.execution import Output
from sim.documented.run.live_verdict import VerdictUpdate
from sim.history import ATTEMPT_MARK, Observation
from sim.scenario import Scenario
from sim.support.wording import counted, some
from sim.verdict import Status

_SILENCE_S = 30.0


class _QuietView:
    def __init__(self, waiting: Spinner) -> None:
        self._waiting = waiting
        self._began_s = time.monotonic()
        self._groups: set[str] = set()
        self._running: dict[str, str] = {}
        """Each scenario without a verdict → how the sign of life names it."""
        self._latest: VerdictUpdate | None = None

    @contextmanager
    def startup(self, names: tuple[str, ...]) -> Iterator[PlainProgress]:
        self._say(f"starting {counted(len(names), 'server')}")
        yield PlainProgress(names, console(), self._waiting.show, names_the_ready=False)

    def announce(self, scenario: Scenario, _number: int, total: int, _stack: str = "", /) -> None:
        if scenario.group not in self._groups:
            self._groups.add(scenario.group)
            self._say(f"{scenario.group}  ({self._latest.done if self._latest else 0}/{total})")
        self._running[scenario.name] = scenario.name
        self._show_running()

    def verdict(self, update: VerdictUpdate) -> None:
        verdict = update.verdict
        self._running.pop(verdict.scenario, None)
        if update.corrects or not (verdict.status is Status.PASS or verdict.known_contradiction):
            say("\n".join(verdict_lines(update, coloured=False)))
        if not update.corrects:
            self._latest = update
        self._show_running()

    def see(self, observation: Observation) -> None:
        if observation.op == ATTEMPT_MARK:
            say(attempt_line(observation))
            if self._latest:  # the estimate was for one attempt
                self._latest = replace(self._latest, remaining_s=None)
            self._show_running()
        elif observation.op == WAITING and observation.scenario in self._running:
            self._running[observation.scenario] = f"{observation.scenario}, until {observation.detail['until']}"
            self._show_running()

    def _show_running(self) -> None:
        running = list(self._running.values())
        progress = f"  ({progress_of(self._latest).strip()})" if self._latest else ""
        self._waiting.show(f"running {some(running, 1)}{progress}" if running else "cleaning up")

    def _say(self, phase: str) -> None:
        say(f"{time.monotonic() - self._began_s:6.1f} s  {phase}")


@contextmanager
def quiet_output() -> Iterator[Output]:
    with spinner("preparing the images", silence_s=_SILENCE_S) as waiting:
        view = _QuietView(waiting)
        yield Output(say=say, announce=view.announce, startup=view.startup, listen=view.see, verdict=view.verdict)
