"""Seals the secrets store, then stops it, while customers buy and a new pod waits for its Secret."""

from __future__ import annotations

from dataclasses import dataclass

from sim.checks import operations as ops
from sim.documented.servers.vault.entries import entries
from sim.documented.servers.vault.plan import unseal_script
from sim.documented.servers.vault.sync import SecretSync
from sim.errors import Refused, Unreachable
from sim.faults.terminate import Terminate
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.stacks.undo import UndoStep
from sim.support.waiting import poll

from .checks.outage import AWAY, SEALED, UNANSWERED
from .checks.purchases import AFTER, BEFORE
from .rollout import READY_S, extra_pod
from .sessions import as_operator, as_service, recorded_undo, secret_sync, vault
from .shopping import shopping


@dataclass(slots=True)
class _Consumers:
    """``existing`` has a Secret from before the outage; ``new`` has none yet, and ``pod`` needs it to start.

    ``now_s`` is the syncs' time, which advances by one refresh interval in each phase.
    """

    context: ScenarioContext
    existing: SecretSync
    new: SecretSync
    pod: str
    now_s: float = 0.0
    started: bool = False

    def record(self, phase: str) -> None:
        self.now_s += self.existing.external.refresh_s
        before = self.existing.secret
        self.existing.reconcile(self.now_s)
        self.new.reconcile(self.now_s)
        waiting = self._start_pod()
        context = self.context
        context.record(
            ops.SECRET_CONSUMERS,
            self.pod,
            Outcome.OK,
            phase=phase,
            kept=before is not None and self.existing.secret == before,
            reason=self.new.reason,
            message=self.new.message,
            waiting=waiting,
            ready=self.started and poll(lambda: context.control.ready(self.pod), context.clock, deadline_s=READY_S),
        )

    def _start_pod(self) -> str:
        """Returns why the pod has to wait; empty when it runs."""
        try:
            variables = self.new.variables()
        except Refused as refusal:
            return f"{refusal.code}: {refusal.what}"
        if not self.started:
            self.context.control.add(self.pod, variables)
            self.started = True
        return ""


def take_away(context: ScenarioContext) -> None:
    """The store unseals itself when it starts again."""
    server, service = vault(context), context.topology.services["orders"].name
    unseal = UndoStep("inside", server.name, ("sh", "-c", unseal_script(server.port("http").number)))
    context.record(ops.INTENT, server.name, Outcome.OK, tries=[ops.SECRET_CONSUMERS])
    with shopping(context) as shop, extra_pod(context, service) as pod:
        consumers = _Consumers(context, secret_sync(context, service), secret_sync(context, service), pod)
        consumers.existing.reconcile(0.0)
        _read_as(context, service, BEFORE)
        with recorded_undo(context, "seal", (unseal,)):
            as_operator(context).seal()
            _read_as(context, service, SEALED)
            consumers.record(SEALED)
            shop.wait_for_orders()
            with Terminate(server.name, lambda: context.control.ready(server.name)).inject(context):
                _read_as(context, service, AWAY)
                consumers.record(AWAY)
                shop.wait_for_orders()
        _read_as(context, service, AFTER)
        consumers.record(AFTER)


def _read_as(context: ScenarioContext, service: str, phase: str) -> None:
    """Log in as the service and read one of its entries."""
    path = next(entry.path for entry in entries(context.topology) if service in entry.readers)
    code = ""
    try:
        as_service(context, service).read(path)
    except Refused as refusal:
        code = refusal.code
    except Unreachable:
        code = UNANSWERED
    context.record(ops.STORE_ANSWER, vault(context).name, Outcome.OK, actor=service, phase=phase, code=code)
