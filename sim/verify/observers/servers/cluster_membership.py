"""Waits until the pods of a cluster are one server again. Only on sim's own cluster."""

from __future__ import annotations

import math
import secrets
import threading
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import dataclass, field

from sim.cluster.resources import Object, name_of
from sim.errors import RigError, SimError
from sim.history import Outcome
from sim.manifests.discover.model import Server
from sim.servers.discovered.clustering import Membership
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.servers import Rejoined
from sim.verify.observers.servers.ledgers import access_to, open_ledger
from sim.verify.observers.servers.queues import command_in

_LEDGER = "rejoin"
_REJOIN_TIMEOUT_S = 120.0
"""A replica of MySQL tries its source again only after 60 s."""
_REJOIN_BY_RESTART_TIMEOUT_S = 300.0
"""Members that are equals heal by a restart of the losing side."""
_CONFIRMATION_PERIOD_S = 10.0
_POLL_S = 1.0
_MIN_READS_TO_CATCH_UP = 60
"""Pods that have all answered so often have had the CPU time to replicate a few entries."""


@dataclass(frozen=True, slots=True)
class Split:
    """How the pods of a cluster fail to be one server.

    ``is_known``: the servers have said so. ``setting``: the one for which it stays so.
    ``may_be_slow``: a busy machine could explain it.
    """

    how: str
    is_known: bool = True
    setting: str = ""
    may_be_slow: bool = True


def stop_check(stopping: threading.Event) -> Callable[[], None]:
    """A check that raises RigError once ``stopping`` is set: Ctrl-C does not reach a long wait in a thread."""

    def check() -> None:
        if stopping.is_set():
            raise RigError("The drills were stopped.")

    return check


def memberships(platform: Deployed, server: Server) -> Mapping[str, Membership | None]:
    """What each pod, ready or not, says of its cluster. None for one that does not answer."""
    read = server.store.clustering.membership
    pods = platform.view.pods(server.workload)

    def membership_of(pod: Object) -> Membership | None:
        try:
            return read(command_in(platform, server, pod)) if read else None
        except SimError:
            return None

    with ThreadPoolExecutor(len(pods) or 1) as pool:
        return dict(zip(map(name_of, pods), pool.map(membership_of, pods), strict=True))


@dataclass(slots=True)
class Rejoining:
    """The wait for a server's pods to be one cluster again. ``check`` raises when the wait is to end."""

    platform: Deployed
    server: Server
    check: Callable[[], None]
    _marks: set[str] = field(default_factory=set)
    _complete_reads: int = 0

    def wait(self, deadline_s: float) -> Split | None:
        """Waits until the pods are one server, and returns None then; otherwise how they are split."""
        clock = self.platform.recorder.clock
        permanent_since_s = math.inf
        find_split = self._split_by_membership if self.server.store.clustering.membership else self._split_by_marks

        def is_decided(split: Split | None) -> bool:
            nonlocal permanent_since_s
            self.check()
            permanent_since_s = min(permanent_since_s, clock.now_s()) if split and split.setting else math.inf
            return split is None or clock.now_s() - permanent_since_s >= _CONFIRMATION_PERIOD_S

        split = poll(find_split, clock, deadline_s=deadline_s, satisfied=is_decided, poll_s=_POLL_S)
        if self._marks:
            with suppress(SimError), closing(open_ledger(self.platform, self.server, _LEDGER)) as store:
                store.clear()
        return split

    def record(self, recorder: Recorder) -> Split | None:
        """Waits as :meth:`wait` does, and records the result."""
        began_s = recorder.clock.now_s()
        split = self.wait(
            _REJOIN_BY_RESTART_TIMEOUT_S if self.server.store.clustering.membership else _REJOIN_TIMEOUT_S
        )
        recorder.record(
            Rejoined(
                target=str(self.server.workload.id),
                outcome=_outcome_of_split(split),
                waited_s=round(recorder.clock.now_s() - began_s, 1),
                message=split.how if split else "",
                setting=split.setting if split else "",
                contention=self.platform.contention(began_s) if split and split.may_be_slow else (),
            )
        )
        return split

    def _split_by_membership(self) -> Split | None:
        """Asks each pod how many members it works with."""
        by_pod = memberships(self.platform, self.server)
        wanted = self.platform.view.wanted(self.server.workload)
        answers = {pod: membership for pod, membership in by_pod.items() if membership is not None}
        if len(answers) < wanted:
            return Split(f"only {len(answers)} of its {wanted} pods answer", is_known=False)
        if all(membership.sees >= wanted for membership in answers.values()):
            return None
        sides = (
            f"{pod} works with {membership.sees} of {wanted} members" if membership.sees else f"{pod} has paused"
            for pod, membership in answers.items()
        )
        return Split("; ".join(sides), setting=max(membership.stays_split for membership in answers.values()))

    def _split_by_marks(self) -> Split | None:
        """Writes a mark, and looks whether any mark has reached all pods.

        Each look writes one more: the pod that took the last may have been demoted since.
        """
        replication = self.platform.replication
        mark = secrets.token_hex(8)
        with closing(open_ledger(self.platform, self.server, _LEDGER)) as store:
            written = store.write(mark)
        if written.outcome is Outcome.OK:
            self._marks.add(mark)
        if not self._marks:
            return Split(f"it accepts no writes: {written.message}", is_known=False)
        marks_by_pod: dict[str, set[str]] = {}
        for member, backend in replication.pods(self.server):
            try:
                with closing(access_to(member).open(replication.login(member, backend), _LEDGER)) as copy:
                    marks_by_pod[backend.pod] = self._marks.intersection(copy.inventory())
            except SimError as error:
                return Split(f"{backend.pod} cannot be read: {error.what} {error.evidence}", is_known=False)
        self._complete_reads += 1
        if len(marks_by_pod) < 2:
            return Split("fewer than two of its pods are ready", is_known=False)
        if self.server.fails_over_by_operator and len(marks_by_pod) < self.server.workload.replicas:
            return Split("its operator has not brought all its pods back", is_known=False)
        if set.intersection(*marks_by_pod.values()):
            return None
        return self._describe_split(marks_by_pod)

    def _describe_split(self, marks_by_pod: Mapping[str, set[str]]) -> Split:
        """The split of pods that have no mark in common."""
        roles = self.platform.replication.roles(self.server)
        most_marks = max(marks_by_pod.values(), key=len)
        primaries = [pod for pod, is_replica in roles.items() if is_replica is False]
        behind = [pod for pod, marks in marks_by_pod.items() if marks.isdisjoint(most_marks)] or list(marks_by_pod)
        how = f"what is written does not reach {', '.join(behind)}"
        if len(primaries) > 1:  # their monitors may be the slow ones
            return Split(f"{' and '.join(primaries)} are primaries, and {how}")
        return Split(how, may_be_slow=self._complete_reads < _MIN_READS_TO_CATCH_UP)


def _outcome_of_split(split: Split | None) -> Outcome:
    if split is None:
        return Outcome.OK
    return Outcome.FAILED if split.is_known else Outcome.INDETERMINATE
