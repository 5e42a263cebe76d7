"""Accompanies one run of a container: its postStart hook, its probes, and the steps that stop it."""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from functools import partial

from sim.backends.kubernetes.node.actions import Target, perform
from sim.backends.kubernetes.node.commands import ProbeShell, run_command
from sim.backends.kubernetes.node.engine import Engine
from sim.backends.kubernetes.node.runs import Run
from sim.backends.kubernetes.resources import Object
from sim.errors import SimError

_HOOK_TIMEOUT_S = 3600.0
_LEAST_GRACE_S = 2.0
_EAGER_PERIOD_S, _EAGER_FOR_S = 1.0, 120.0
_EAGER_PAUSE = 5.0
"""After an extra attempt, a pause of so many times its duration: ``rabbitmq-diagnostics`` every second would take the
CPU limit from the server that it waits for."""
_log = logging.getLogger(__name__)


class Monitor:
    """Its threads set the public fields and call ``changed``; the pod's worker reads them and acts.

    ``warn`` takes an Event's reason and message. ``reported`` is the run's status from an earlier agent, or empty.
    """

    def __init__(
        self,
        engine: Engine,
        run: Run,
        target: Target,
        reported: Object,
        *,
        changed: Callable[[], None],
        warn: Callable[[str, str], None],
    ) -> None:
        self.run = run
        self.target = target
        self._engine = engine
        self._changed = changed
        self._warn = warn
        container = target.container
        self.in_hook = "postStart" in container.get("lifecycle", {}) and not reported
        self.started = bool(reported.get("started")) or not (self.in_hook or "startupProbe" in container)
        self._passes_readiness = bool(reported.get("ready")) or "readinessProbe" not in container
        self.failed: tuple[str, int | None] | None = None
        """What has failed, so that the container must be stopped, and that probe's own grace period."""
        self._kill_at_s: float | None = None
        self._may_signal = threading.Event()
        self._signalled = False

    @property
    def ready(self) -> bool:
        return self.started and self._passes_readiness

    @property
    def is_stopping(self) -> bool:
        return self._kill_at_s is not None

    def start(self) -> None:
        self._spawn(self._start_up)

    def stop(self, deadline_s: float) -> float:
        """Takes the next step, of preStop hook, stop signal and SIGKILL. Returns when to call it again."""
        now_s = time.time()
        if self._kill_at_s is None:
            self._kill_at_s = deadline_s
            if "preStop" in self.target.container.get("lifecycle", {}) and deadline_s > now_s:
                self._spawn(partial(self._pre_stop, deadline_s - now_s))
            else:
                self._may_signal.set()
        self._kill_at_s = min(self._kill_at_s, max(deadline_s, now_s + _LEAST_GRACE_S))
        if not self._signalled and (self._may_signal.is_set() or now_s >= self._kill_at_s):
            self._engine.signal(self.run.id, self.run.stop_signal)
            self._signalled = True
            self._kill_at_s = max(self._kill_at_s, time.time() + _LEAST_GRACE_S)
        elif now_s >= self._kill_at_s:
            self._engine.signal(self.run.id, "SIGKILL")
            return time.time() + _LEAST_GRACE_S
        return self._kill_at_s

    def _spawn(self, work: Callable[[], None]) -> None:
        threading.Thread(target=work, name=f"monitor {self.target.container['name']}", daemon=True).start()

    def _start_up(self) -> None:
        container = self.target.container
        if self.in_hook:
            if not self._hook("postStart", "FailedPostStartHook", _HOOK_TIMEOUT_S):
                self._fail("postStart hook", {})
                return
            self.in_hook = False
            self._changed()
        if not self.started and "startupProbe" in container and not next(self._verdicts("startup"), False):
            self._fail("startup probe", container["startupProbe"])
            return
        self.started = True
        self._changed()
        if "livenessProbe" in container:
            self._spawn(self._watch_liveness)
        if "readinessProbe" in container:
            for passes in self._verdicts("readiness"):
                if passes != self._passes_readiness:
                    self._passes_readiness = passes
                    self._changed()

    def _watch_liveness(self) -> None:
        if not all(self._verdicts("liveness")):
            self._fail("liveness probe", self.target.container["livenessProbe"])

    def _fail(self, what: str, probe: Object) -> None:
        self.failed = (what, probe.get("terminationGracePeriodSeconds"))
        self._changed()

    def _verdicts(self, kind: str) -> Iterator[bool]:
        """A verdict for each attempt at which a threshold is reached, until the container ends.

        A new container is also tried between the periods, as a kubelet may. Only a success counts then.
        """
        probe = self.target.container[f"{kind}Probe"]
        period_s = probe.get("periodSeconds", 10)
        needed = {True: probe.get("successThreshold", 1), False: probe.get("failureThreshold", 3)}
        due_s = next_s = max(self.run.started_s + probe.get("initialDelaySeconds", 0), time.time())
        eager_until_s = due_s + _EAGER_FOR_S if kind != "liveness" and needed[True] == 1 else 0.0
        # A kubelet's first attempt comes some time after the start. At once, it would fail for nearly every server.
        due_s = max(due_s, self.run.started_s + period_s)
        next_s = next_s if eager_until_s else due_s
        last, streak = True, 0
        with closing(ProbeShell(self._engine, self.run.id)) as shell:
            while not self.target.ended.wait(max(next_s - time.time(), 0)):
                is_due = next_s >= due_s
                due_s = max(due_s + period_s, time.time()) if is_due else due_s
                began_s = time.time()
                try:
                    failure = perform(probe, self.target, shell.run, probe.get("timeoutSeconds", 1))
                except SimError as error:
                    if not self.target.ended.wait(_EAGER_PERIOD_S):  # most often it has just ended
                        _log.warning("%s probe of %s: %s %s", kind, self.run.id[:12], error.what, error.evidence)
                    next_s = due_s
                    continue
                passed = failure is None
                eager_until_s = 0.0 if passed else eager_until_s
                pause_s = max(_EAGER_PERIOD_S, _EAGER_PAUSE * (time.time() - began_s))
                next_s = min(due_s, time.time() + pause_s) if time.time() < eager_until_s else due_s
                if self.target.ended.is_set() or not (passed or is_due):
                    continue
                if not passed:
                    self._warn("Unhealthy", f"{kind.title()} probe failed: {failure}")
                last, streak = passed, streak + 1 if passed == last else 1
                if streak >= needed[passed]:
                    yield passed

    def _pre_stop(self, timeout_s: float) -> None:
        self._hook("preStop", "FailedPreStopHook", timeout_s)
        self._may_signal.set()
        self._changed()

    def _hook(self, name: str, reason: str, timeout_s: float) -> bool:
        action = self.target.container["lifecycle"][name]
        try:
            failure = perform(action, self.target, partial(run_command, self._engine, self.run.id), timeout_s)
        except SimError as error:
            failure = f"{error.what} {error.evidence}"
        if failure is not None:
            self._warn(reason, f"{name} hook failed: {failure}")
        return failure is None
