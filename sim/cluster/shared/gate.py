"""The one gate to a user's cluster: every API request that writes, command in a pod and relayed connection passes it.

Without a gate, a :class:`sim.cluster.api.KubernetesApi` for a user's context only reads.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from sim.cluster.resources import LEASES, NODES
from sim.cluster.shared.consent import Consent
from sim.cluster.shared.limits import LEASE_NAME, RunLimits
from sim.cluster.shared.requests import ResourcePath, effect_of
from sim.stacks.effects import Effect, NotAllowed, Stopped
from sim.support.uninterrupted import uninterrupted


class Gate:
    """Safe to share between threads. The time limit counts from now. ``reached``: why it has stopped the run."""

    def __init__(self, consent: Consent, limits: RunLimits) -> None:
        self.reached = ""
        self._consent = consent
        self._limits = limits
        self._ends_s = time.monotonic() + 60 * limits.minutes
        self._stop_reason = ""
        self._declared = Effect.CHANGES_USER_DATA
        self._own = {LEASES.path(namespace, LEASE_NAME) for namespace in consent.namespaces}
        self._cleanups = 0
        self._lock = threading.Lock()

    def stop(self, reason: str) -> None:
        """Stops the run for good. The first reason is the one that is reported."""
        self._stop_reason = self._stop_reason or reason

    def raise_if_stopped(self) -> None:
        """Raises Stopped once the run has to stop, except during a cleanup."""
        if self._cleanups:
            return
        if self._stop_reason:
            stop = Stopped(f"Stopped: {self._stop_reason}.")
        elif time.monotonic() > self._ends_s:
            limit = f"{self._limits.minutes:g} minutes"
            stop = Stopped(f"Stopped: the time limit of {limit} was reached.", next_step="a higher --time-limit")
        else:
            return
        self.reached = stop.what
        raise stop

    def allows(self, effect: Effect, namespace: str) -> bool:
        return self._consent.allows(effect, namespace)

    def permit(self, effect: Effect, namespace: str) -> None:
        self.raise_if_stopped()
        self._require_consent(effect, namespace)

    def permit_declared(self, namespace: str) -> None:
        """Asks for permission for a command or a connection, whose effect only its sender knows."""
        self.permit(self._declared, namespace)

    @contextmanager
    def declaring(self, effect: Effect) -> Iterator[None]:
        """The effect of the commands and connections in the block. Outside of one they count as the worst."""
        before, self._declared = self._declared, effect
        try:
            yield
        finally:
            self._declared = before

    @contextmanager
    def cleaning_up(self) -> Iterator[None]:
        """Nothing stops the block, nor Ctrl-C. It holds for every thread: the relay's open a cleanup's connections."""
        with uninterrupted():
            with self._lock:
                self._cleanups += 1
            try:
                yield
            finally:
                with self._lock:
                    self._cleanups -= 1

    def admit(self, method: str, path: str, body: Any) -> None:
        """Called before each request that is not a read, and before each stream. Raises Stopped or NotAllowed."""
        target = ResourcePath.of(path)
        if path in self._own and target.plural == LEASES.plural:
            return  # the Lease is renewed until the last undo is done
        if target.subresource == "exec":
            self.permit_declared(target.namespace)
            return
        effect = Effect.ADDS_TEST_DATA if path in self._own else effect_of(method, target, body)
        self.raise_if_stopped()
        if target.namespace:
            self._require_consent(effect, target.namespace, f"{method} {path}")
        elif effect is Effect.CHANGES_USER_DATA or (
            target.plural == NODES.plural and target.name not in self._consent.nodes
        ):
            raise NotAllowed(f"sim changes nothing outside the allowed namespaces: {method} {path}.")

    def created(self, path: str) -> None:
        """What sim has made, it may change and delete."""
        self._own.add(path)

    def _require_consent(self, effect: Effect, namespace: str, evidence: str = "") -> None:
        if namespace not in self._consent.namespaces:
            raise NotAllowed(f"sim may not work in the namespace {namespace}.", evidence=evidence)
        if not self.allows(effect, namespace):
            raise NotAllowed(
                f"That would change your data, accounts or settings in the namespace {namespace}.",
                evidence=evidence,
                next_step=f"--disposable {namespace}, if everything there may be lost",
            )
