"""Rotates a service's credentials while customers buy; as a negative control, without a grace period.

A service reads its credentials when it starts, as Laravel does, so old and new are both valid until each pod is
replaced.
"""

from __future__ import annotations

from collections.abc import Callable

from sim.checks import operations as ops
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.support.waiting import poll

from .checks.purchases import AFTER, BEFORE, BOTH
from .checks.rotation import ALL_SERVERS, RESTORED, SHARED_SERVERS, refused_kinds
from .credentials import Rotation
from .rollout import READY_S, roll_out
from .sessions import secret_sync
from .shopping import Shop, shopping

_CATALOGUE = "/api/products?limit=1"


def rotate_database(context: ScenarioContext) -> None:
    _rotate(Rotation.of(context, "orders", ("mysql",)), Shop.wait_for_orders)


def rotate_shared(context: ScenarioContext) -> None:
    """The products service uses all three servers, so one rolling update serves for all. No order needs its bucket."""

    def use(shop: Shop) -> None:
        shop.upload_image()
        shop.wait_for_orders()

    _rotate(Rotation.of(context, "products", SHARED_SERVERS), use)


def _rotate(rotation: Rotation, use: Callable[[Shop], None]) -> None:
    context, sync = rotation.context, secret_sync(rotation.context, rotation.service)
    context.record(ops.INTENT, rotation.service, Outcome.OK, tries=[ops.POD_CREDENTIALS, ops.PASSWORDS_LOGGED])
    sync.reconcile(0.0)
    with rotation.undone(), shopping(context) as shop:
        use(shop)
        rotation.record_logins(BEFORE)
        rotation.add_new()
        rotation.record_logins(BOTH)
        use(shop)
        sync.reconcile(sync.external.refresh_s)
        roll_out(context, rotation.service, sync.variables())
        rotation.revoke_old()
        rotation.record_logins(AFTER)
        use(shop)
        rotation.record_pods(AFTER)
        rotation.record_log_search()


def rotate_without_grace(context: ScenarioContext) -> None:
    """Revoke the old credentials at once, and restart the pods before their Secret is refreshed.

    The restart is needed because MySQL and Redis check a password only when a connection opens.
    """
    rotation = Rotation.of(context, "products", ALL_SERVERS)
    _browse(context, BEFORE, READY_S)
    with rotation.undone():
        rotation.record_logins(BEFORE)
        rotation.add_new()
        rotation.revoke_old()
        rotation.record_logins(AFTER)
        for pod in rotation.pods:
            context.control.renew(pod)
        poll(
            lambda: all(refused_kinds(rotation.dependencies_down(pod)) >= set(ALL_SERVERS) for pod in rotation.pods),
            context.clock,
            deadline_s=READY_S,
        )
        rotation.record_pods(AFTER)
        _browse(context, AFTER, 0.0)
    _browse(context, RESTORED, READY_S)


def _browse(context: ScenarioContext, phase: str, deadline_s: float) -> None:
    """Request the catalogue until it answers or the deadline passes; record the last status."""
    reply = poll(
        lambda: context.servers.gateway().request("GET", _CATALOGUE, timeout_s=30.0),
        context.clock,
        deadline_s=deadline_s,
        satisfied=lambda reply: reply.accepted,
    )
    context.record(ops.SHOP_REQUEST, _CATALOGUE, reply.outcome, phase=phase, status=reply.status)
