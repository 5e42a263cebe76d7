"""Live progress on a terminal, plain lines elsewhere; always on standard error, which keeps ``--json`` output valid."""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from rich.console import Console
from rich.live import Live
from rich.text import Text

from sim.cli.terminal.spinner import note_output, say, spinner
from sim.documented.containers.startup import Phase
from sim.scenario import Scenario

_SYMBOLS: dict[Phase, tuple[str, str]] = {
    "planned": ("·", "dim"),
    "creating": ("▹", "cyan"),
    "starting": ("▸", "yellow"),
    "hung": ("↻", "yellow"),
    "crashed": ("↻", "yellow"),
    "ready": ("✓", "green"),
    "failed": ("✗", "bold red"),
}


def console() -> Console:
    """Standard error, without colour or animation if it is no terminal, in CI, or with ``NO_COLOR`` set."""
    return Console(stderr=True, highlight=False)


def is_live(target: Console) -> bool:
    return target.is_terminal and not os.environ.get("CI") and os.environ.get("TERM") != "dumb"


class PlainProgress:
    """Prints a line when a server is ready, hangs or has failed. ``show`` receives what it waits for."""

    def __init__(
        self,
        names: tuple[str, ...],
        target: Console,
        show: Callable[[str], None] = lambda _: None,
        *,
        names_the_ready: bool = True,
    ) -> None:
        self._total = len(names)
        self._names_the_ready = names_the_ready
        self._ready = 0
        self._target = target
        self._show = show
        self._starting: dict[str, None] = {}

    def server(self, name: str, phase: Phase, elapsed_s: float) -> None:
        if phase in {"creating", "starting"}:
            self._starting[name] = None
        else:
            self._starting.pop(name, None)
        first = list(self._starting)[:1]
        more = len(self._starting) - 1
        self._show(f"starting {first[0]}{f' and {more} more' if more else ''}" if first else "setting the servers up")
        if phase == "ready":
            self._ready += 1
            if self._names_the_ready:
                self._print(elapsed_s, f"ready  {name}  ({self._ready}/{self._total})")
        elif phase == "hung":
            self._print(elapsed_s, f"hangs  {name}, and is restarted")
        elif phase == "crashed":
            self._print(elapsed_s, f"exits  {name}, and is restarted")
        elif phase == "failed":
            self._print(elapsed_s, f"FAILED {name}")

    def _print(self, elapsed_s: float, text: str) -> None:
        self._target.print(f"{elapsed_s:6.1f} s  {text}", markup=False)
        note_output()

    def close(self) -> None:
        """Does nothing: there is no live display to stop."""


class LiveProgress:
    """All servers in columns that fit the terminal, redrawn while they start."""

    def __init__(self, names: tuple[str, ...], target: Console) -> None:
        self._phases: dict[str, Phase] = dict.fromkeys(names, "planned")
        self._times_s: dict[str, float] = {}
        self._began_s = time.monotonic()
        self._target = target
        self._lock = threading.Lock()
        self.live: Live | None = None

    def close(self) -> None:
        """Leaves the last state on the screen, so that later output appears below it."""
        if self.live is not None:
            self.live.stop()

    def server(self, name: str, phase: Phase, elapsed_s: float) -> None:
        with self._lock:
            self._phases[name] = phase
            self._times_s[name] = elapsed_s

    def __rich__(self) -> Text:
        with self._lock:
            phases = dict(self._phases)
            times_s = dict(self._times_s)
        ready = sum(phase == "ready" for phase in phases.values())
        width = max(map(len, phases), default=10) + 12
        columns = max(1, self._target.width // width)
        rows = -(-len(phases) // columns)
        names = sorted(phases)
        text = Text()
        for row in range(rows):
            for name in names[row::rows]:
                symbol, style = _SYMBOLS[phases[name]]
                when = f"{times_s[name]:5.1f} s" if phases[name] in {"ready", "failed"} else ""
                cell = Text.assemble((f"{symbol} ", style), (name, "" if when else "dim"), " ", (when, "dim"))
                cell.pad_right(max(0, width - cell.cell_len))
                text.append(cell)
            text.append("\n")
        text.append(f"{ready}/{len(phases)} ready, {time.monotonic() - self._began_s:.1f} s", style="bold")
        return text


@contextmanager
def startup_progress(names: tuple[str, ...]) -> Iterator[PlainProgress | LiveProgress]:
    """Shows the progress of one start-up in the way that suits standard error."""
    target = console()
    if not is_live(target):
        with spinner("starting the servers") as waiting:
            yield PlainProgress(names, target, waiting.show)
        return
    live_progress = LiveProgress(names, target)
    with Live(live_progress, console=target, refresh_per_second=8, transient=False) as live:
        live_progress.live = live
        yield live_progress


def announce(scenario: Scenario, number: int, total: int, stack: str = "") -> None:
    """Prints which scenario starts now, and on which stack if there are several."""
    say(f"[{number:>{len(str(total))}}/{total}] {scenario.name}{f' ({stack})' if stack else ''}")
