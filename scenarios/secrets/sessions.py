"""Access to the stack's secrets store: as its operator, as a service, and as the sync that fills a service's Secret."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime

from sim.documented.servers.restoring import operator_session
from sim.documented.servers.vault.entries import login_secret
from sim.documented.servers.vault.protocol import SecretsSession, SecretsStore
from sim.documented.servers.vault.sync import SecretSync, external_secret
from sim.documented.topology.plan.replicas import pods_of
from sim.scenario import ScenarioContext
from sim.stacks.undo import ActiveFault, UndoStep, apply_all
from sim.topology.plan.model import ServerSpec


def vault(context: ScenarioContext) -> ServerSpec:
    return context.plan.of_kind("vault")[0]


def as_service(context: ScenarioContext, service: str) -> SecretsSession:
    store: SecretsStore = context.servers.client(vault(context).name)
    return store.log_in(service, context.servers.secret(login_secret(service)))


def as_operator(context: ScenarioContext) -> SecretsSession:
    return operator_session(context.servers, vault(context))


def secret_sync(context: ScenarioContext, service: str) -> SecretSync:
    """A new sync of the service's Secret, which logs in with the service's own AppRole."""
    pod = pods_of(context.plan, service)[0]
    return SecretSync(external_secret(context.topology, pod), lambda: as_service(context, service))


@contextmanager
def recorded_undo(context: ScenarioContext, change: str, steps: Sequence[UndoStep]) -> Iterator[None]:
    """Store ``steps`` for another process to apply, unless the block ends normally: then it has undone the change."""
    targets = tuple(dict.fromkeys(step.server for step in steps))
    fault = ActiveFault(change, targets, tuple(steps), datetime.now(UTC).isoformat(timespec="seconds"))
    context.control.record_fault(fault)
    yield
    context.control.clear_fault(fault)


@contextmanager
def undone(context: ScenarioContext, change: str, steps: Sequence[UndoStep]) -> Iterator[None]:
    """Apply ``steps`` when the block ends; another process applies them if this one dies.

    Servers may have stopped by then, so those whose access is restored are started first.
    """
    apps = {context.plan.server(step.server).app for step in steps if step.verb == "access"}
    steps = [*(UndoStep("start", server.name) for server in context.plan.servers if server.app in apps), *steps]
    with recorded_undo(context, change, steps):
        try:
            yield
        finally:
            apply_all(steps, context.control)
