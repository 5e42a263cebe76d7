"""One exercise: customers order, the incident strikes, and sim watches until the stack has recovered."""

from __future__ import annotations

import json
import secrets
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from functools import partial
from typing import Protocol

from sim.clock import Clock
from sim.errors import RigError, SimError
from sim.exercises.casting import Cast
from sim.exercises.customers import Crowd
from sim.exercises.losses import Acts
from sim.exercises.record import Ending, Entry, ExerciseRecord, Kind
from sim.exercises.shell import run_line
from sim.exercises.site import Page, Site
from sim.servers.settings import changed
from sim.stacks.saved import exercise
from sim.support.redaction import GATE
from sim.support.waiting import poll

_TICK_S, _COUNT_INTERVAL_S, _CHANGE_INTERVAL_S = 1.0, 2.0, 3.0
_STEADY_S = 10.0
_BASELINE_TIMEOUT_S = 60.0
_SILENT_S = 120.0
"""An incident that nobody has noticed by then has had no effect."""
_PATIENCE_S, _PATIENCE_WITH_ALERTS_S = 5.0, 45.0
"""For how long customers suffer before they complain."""
_REFERENCE_REPAIR_S = 180.0
_ARRIVAL_S = 30.0
"""At the end, the missing orders count as lost once none has arrived for this long."""
_LAST_ORDER_S = 60.0
_COMPLAINT = "Customers"


class Request(Enum):
    HINT = auto()
    GIVE_UP = auto()


class Trainee(Protocol):
    def tell(self, entry: Entry) -> None: ...
    def request(self, timeout_s: float) -> Request | None:
        """Waits that long for one."""
        ...


@dataclass(slots=True, kw_only=True)
class Session:
    """Its entries have the clock's times until they are recorded."""

    site: Site
    cast: Cast
    crowd: Crowd
    trainee: Trainee
    clock: Clock
    _timeline: list[Entry] = field(default_factory=list)
    _struck_from_s: float = 0.0
    _struck_to_s: float = 0.0
    _firing_before: set[str] = field(default_factory=set)
    _down_before: set[str] = field(default_factory=set)
    _pages: Mapping[str, Page] = field(default_factory=dict)
    _down: set[str] = field(default_factory=set)
    _suffering_since_s: float | None = None
    _alerted_until_s: float = float("-inf")
    _clear_since_s: float | None = None
    _hints_given: int = 0
    _failures: list[BaseException] = field(default_factory=list)

    def run(self, *, seed: int, limit_s: float) -> ExerciseRecord:
        """Raises RigError if the incident cannot be caused, or has no effect."""
        ordering = [partial(self.crowd.keep_ordering, customer) for customer in self.crowd.customers]
        with self._in_background(*ordering, partial(_repeat, self.crowd.count, _COUNT_INTERVAL_S)):
            self._await_steady_state()
            self._strike()
            with self._in_background(self._follow_changes):
                ending = self._await_trainee(limit_s)
                recovered_s = self._clear_since_s if ending is Ending.RECOVERED else self._repair_by_reference()
        self._count_finally()
        return self._record(seed, ending, recovered_s)

    def _await_steady_state(self) -> None:
        began_s = self.clock.now_s()
        if not poll(lambda: self.crowd.are_served(began_s), self.clock, deadline_s=_BASELINE_TIMEOUT_S):
            what = "The stack does not serve its customers even without an incident."
            raise RigError(what, evidence=self.crowd.complaint(), next_step="sim status")
        self._firing_before = {page.name for page in self.site.pages()}
        self._down_before = self.site.pods_down()

    def _strike(self) -> None:
        password = secrets.token_hex()
        GATE.learn([password])
        if "BACKUP" in self.cast.incident.variables:
            backup = json.loads(self._run("sim backup $SERVER --json"))["id"]
            self.cast = replace(self.cast, variables={**self.cast.variables, "BACKUP": backup})
        self.crowd.count()
        self._struck_from_s = self.clock.now_s()
        self._note(Kind.INCIDENT, self.cast.incident.title)
        for line in self.cast.incident.strike:
            self._run(line, NEW_PASSWORD=password)
        self._struck_to_s = self.clock.now_s()

    def _run(self, line: str, **variables: str) -> str:
        return run_line(line, self.site.stack_id, {**self.cast.variables, **variables})

    def _await_trainee(self, limit_s: float) -> Ending:
        while not self._has_recovered():
            elapsed_s = self.clock.now_s() - self._struck_to_s
            if elapsed_s > _SILENT_S and not self._is_noticed():
                what = f"The incident {self.cast.name} has had no effect that anybody would notice in {_SILENT_S:g} s."
                raise RigError(what, evidence=self.cast.filled(self.cast.incident.cause), next_step="another incident")
            request = self.trainee.request(_TICK_S)
            if request is Request.HINT:
                self._give_hint()
            elif request is Request.GIVE_UP:
                self._announce(Kind.END, "You gave up. sim runs the reference repair.")
                return Ending.GAVE_UP
            elif elapsed_s > limit_s:
                self._announce(Kind.END, "The time is up. sim runs the reference repair.")
                return Ending.OUT_OF_TIME
        return Ending.RECOVERED

    def _is_noticed(self) -> bool:
        """A trainee who watches the dashboard may be at work before any page."""
        if self._first_s(Kind.PAGE) is not None:
            return True
        has_acted = self._first_s(Kind.CHANGE) is not None or bool(exercise.commands(self.site.stack_id))
        return has_acted and self._first_s(Kind.POD, Kind.CUSTOMERS) is not None

    def _give_hint(self) -> None:
        hints = self.cast.incident.hints
        if self._hints_given < len(hints):
            self._hints_given += 1
            self._announce(
                Kind.HINT, f"{self._hints_given} of {len(hints)}: {self.cast.filled(hints[self._hints_given - 1])}"
            )
        else:
            self.trainee.tell(Entry(self._since_strike_s(), Kind.HINT, "There is no further one."))

    def _repair_by_reference(self) -> float | None:
        """Without a repair, nobody could tell what the incident has cost. Returns when the stack has recovered."""
        self._note(Kind.COMMAND, "the reference repair")
        try:
            for line in self.cast.incident.repair:
                self._run(line)
        except RigError as error:  # the trainee may have done a part of it
            self._announce(Kind.END, f"{error.what} {error.evidence}")
        recovers = partial(self._has_recovered, is_over=True)
        if poll(recovers, self.clock, deadline_s=_REFERENCE_REPAIR_S, poll_s=_TICK_S):
            return self._clear_since_s
        self._announce(Kind.END, f"The stack has not recovered within {_REFERENCE_REPAIR_S:g} s.")
        return None

    def _has_recovered(self, *, is_over: bool = False) -> bool:
        """Looks at the stack once. It is judged by its customers, its data and its alerts, whatever the repair was."""
        if self._failures:
            raise self._failures[0]
        now_s = self.clock.now_s()
        self._follow_customers(now_s)
        is_seen = self._follow_pods() and self._follow_pages(now_s)
        may_end = is_over or self._is_noticed()
        if not (is_seen and may_end) or self._pages or self._down or self._suffering_since_s is not None:
            self._clear_since_s = None
            return False
        if self._clear_since_s is None:
            self._clear_since_s = now_s
        if now_s - self._clear_since_s < _STEADY_S or not self.crowd.are_served(self._clear_since_s):
            return False
        self._note(Kind.END, "The stack has recovered.", self._clear_since_s)
        return True

    def _follow_customers(self, now_s: float) -> None:
        complaint = self.crowd.complaint()
        if complaint and self._suffering_since_s is None:
            self._suffering_since_s = now_s
            self._note(Kind.CUSTOMERS, complaint)
        elif not complaint and self._suffering_since_s is not None:
            self._suffering_since_s = None
            self._note(Kind.CUSTOMERS, "orders work again")

    def _follow_pods(self) -> bool:
        """Returns whether they could be seen."""
        try:
            down = self.site.pods_down() - self._down_before
        except SimError:
            return False
        for pod in sorted(down ^ self._down):
            self._note(Kind.POD, f"{pod} is {'down' if pod in down else 'up again'}")
        self._down = down
        return True

    def _follow_pages(self, now_s: float) -> bool:
        """Returns whether the alerts could be seen. Customers complain about what no alert tells."""
        try:
            pages = {page.name: page for page in self.site.pages() if page.name not in self._firing_before}
        except SimError:
            return False
        if pages:
            self._alerted_until_s = now_s
        if self._suffering_since_s is not None:
            patience_s = _PATIENCE_WITH_ALERTS_S if self.site.has_alerts else _PATIENCE_S
            is_due = now_s - max(self._suffering_since_s, self._alerted_until_s) > patience_s
            if is_due or _COMPLAINT in self._pages:
                pages[_COMPLAINT] = Page(_COMPLAINT, f"They complain that {self.crowd.complaint()}")
        for name in sorted(pages.keys() - self._pages.keys()):
            self._announce(Kind.PAGE, " ".join(filter(None, (f"{name}: {pages[name].text}.", pages[name].runbook))))
        for name in sorted(self._pages.keys() - pages.keys()):
            self._announce(Kind.RESOLVED, name)
        if pages != self._pages:
            exercise.show_pages(self.site.stack_id, [f"{page.name}: {page.text}" for page in pages.values()])
        self._pages = pages
        return True

    def _follow_changes(self, stop: threading.Event) -> None:
        """Sees a change however it was made, also with a client of the trainee's own."""
        known: Mapping[str, str] | None = None

        def compare() -> None:
            nonlocal known
            with suppress(SimError):
                now = self.site.configuration(self.cast.variables["SERVER"])
                for change in changed(known, now) if known is not None else ():
                    self._note(Kind.CHANGE, change)
                known = now

        _repeat(compare, _CHANGE_INTERVAL_S, stop)

    def _count_finally(self) -> None:
        """Waits for the orders that are still on their way, as long as any arrives."""
        moved_s, awaited = self.clock.now_s(), -1
        while True:
            self.crowd.count(is_final=True)
            now_s, left = self.clock.now_s(), len(self.crowd.book.on_their_way)
            if left != awaited:
                moved_s, awaited = now_s, left
            if not (left or self.crowd.count_failure) or now_s - moved_s > _ARRIVAL_S:
                return
            self.clock.sleep_s(_TICK_S)

    def _record(self, seed: int, ending: Ending, recovered_s: float | None) -> ExerciseRecord:
        unix_offset_s = time.time() - self.clock.now_s()
        for command in exercise.commands(self.site.stack_id):
            self._note(Kind.COMMAND, command.text, command.unix_s - unix_offset_s)
        acts = Acts(self._struck_from_s, self._struck_to_s, self._times_s(Kind.COMMAND, Kind.CHANGE))
        orders, cast, book = self.crowd.orders, self.cast, self.crowd.book
        first_action_s = self._first_s(Kind.COMMAND, Kind.CHANGE)
        ended_s = self._first_s(Kind.END) if ending is not Ending.RECOVERED else None
        if first_action_s is not None and ended_s is not None and first_action_s >= ended_s:
            first_action_s = None  # that was sim's

        def relative(at_s: float | None) -> float | None:
            return None if at_s is None else round(at_s - self._struck_from_s, 1)

        timeline = sorted(self._timeline, key=lambda entry: entry.at_s)
        return ExerciseRecord(
            stack=self.site.stack_id,
            seed=seed,
            incident=cast.name,
            title=cast.incident.title,
            cause=cast.filled(cast.incident.cause),
            reference_repair=list(map(cast.filled, cast.incident.repair)),
            differences=self.site.differences,
            ending=ending,
            timeline=[replace(entry, at_s=round(entry.at_s - self._struck_from_s, 1)) for entry in timeline],
            paged_s=relative(self._first_s(Kind.PAGE)),
            first_action_s=relative(first_action_s),
            recovered_s=relative(recovered_s),
            acknowledged=sum(not order.failure for order in orders),
            failed=sum(bool(order.failure) for order in orders),
            lost={} if self.crowd.count_failure else dict(book.lost(acts)),
            repeated={} if self.crowd.count_failure else dict(book.repeated(acts)),
            queued=book.queued,
            count_failure=self.crowd.count_failure,
        )

    def _times_s(self, *kinds: Kind) -> Sequence[float]:
        """Only those since the incident: a look around before it is no action."""
        return [entry.at_s for entry in self._timeline if entry.kind in kinds and entry.at_s >= self._struck_from_s]

    def _first_s(self, *kinds: Kind) -> float | None:
        return min(self._times_s(*kinds), default=None)

    def _note(self, kind: Kind, text: str, at_s: float | None = None) -> None:
        self._timeline.append(Entry(self.clock.now_s() if at_s is None else at_s, kind, text))

    def _announce(self, kind: Kind, text: str) -> None:
        self._note(kind, text)
        self.trainee.tell(Entry(self._since_strike_s(), kind, text))

    def _since_strike_s(self) -> float:
        return self.clock.now_s() - self._struck_from_s

    @contextmanager
    def _in_background(self, *loops: Callable[[threading.Event], None]) -> Iterator[None]:
        """Each runs until its event is set. No order may be under way when the stack gets its data back."""
        stop = threading.Event()

        def run(loop: Callable[[threading.Event], None]) -> None:
            try:
                loop(stop)
            except Exception as error:  # noqa: BLE001 - the main thread raises it
                self._failures.append(error)

        threads = [threading.Thread(target=run, args=(loop,), name="exercise", daemon=True) for loop in loops]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            stop.set()
            for thread in threads:
                thread.join(_LAST_ORDER_S)


def _repeat(action: Callable[[], None], interval_s: float, stop: threading.Event) -> None:
    action()
    while not stop.wait(interval_s):
        action()
