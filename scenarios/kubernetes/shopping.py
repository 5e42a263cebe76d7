"""Customers who buy while something is done to the cluster, one phase after another."""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

from sim.checks import operations as ops
from sim.cluster.ports.local_ports import local_port
from sim.cluster.resources import DEPLOYMENTS, SERVICES, Object, name_of, namespace_of
from sim.documented.servers.gateway.client import UrlGateway
from sim.errors import RigError
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.protocols.http_protocol import HttpGateway
from sim.support.waiting import wait_until
from sim.topology.plan.model import LOOPBACK
from sim.topology.plan.pod_labels import APP

from ..platform.buying import Crowd, buying
from ..platform.selling import Sale, until
from ..platform.shoppers import Shopper, enrol
from .checks.shopping import CALM
from .pods import wait_for_rollout

ROLLED_OUT_S = 600.0
SETTLED_S = 120.0
_STOCK = 20_000
_SHOPPERS = 2
_PAUSE_S = 0.5
_ORDERS_TO_SEE = 4


@dataclass(frozen=True, slots=True)
class Shop:
    context: ScenarioContext
    sale: Sale
    people: list[tuple[Shopper, str]]
    """Each with the ID of a delivery address."""
    _first_numbers: Iterator[int] = field(default_factory=lambda: itertools.count(0, _SHOPPERS))

    def see_ledger(self) -> None:
        self.sale.see_ledger([shopper for shopper, _ in self.people], SETTLED_S)

    @contextmanager
    def phase(self, name: str, control: str = "") -> Iterator[Object]:
        """Customers buy during the block, and until some orders were accepted after it.

        What the block puts into the dictionary is recorded with the phase.
        """
        context, seen = self.context, Object()
        began_s = context.clock.now_s() - context.origin_s
        with buying(self.sale, self.people, _PAUSE_S, next(self._first_numbers)) as crowd:
            yield seen
            seen["sells_after"] = self._sells(crowd)
        context.record(ops.SHOPPING_PHASE, name, Outcome.OK, actor="rig", control=control, began_s=began_s, **seen)

    def _sells(self, crowd: Crowd) -> bool:
        wanted = crowd.accepted + _ORDERS_TO_SEE
        return until(self.context, lambda: crowd.accepted >= wanted, SETTLED_S, poll_s=_PAUSE_S)


@contextmanager
def open_shop(context: ScenarioContext) -> Iterator[Shop]:
    """The block is for its phases. It begins with a calm one."""
    with _behind_a_service(context) as gateway:
        sale = Sale.of(context, _STOCK)
        sale.staff.gateway = gateway
        shoppers = [enrol(context, gateway, stays=True) for _ in range(_SHOPPERS)]
        shop = Shop(context, sale, [(shopper, sale.equip(shopper)) for shopper in shoppers])
        with shop.phase(CALM):
            pass
        yield shop
        sale.withdraw()


@contextmanager
def _behind_a_service(context: ScenarioContext) -> Iterator[HttpGateway]:
    """The gateway's ready pods behind a port on loopback, because any one pod may go."""
    api, namespace, gateway = context.cluster.api, context.plan.namespace, context.topology.gateway
    spec = {"type": "NodePort", "selector": {APP: gateway.name}, "ports": [{"port": gateway.http_port}]}
    name = name_of(
        api.create(SERVICES, {"metadata": {"generateName": "shoppers-", "namespace": namespace}, "spec": spec})
    )

    def port() -> int | None:
        service = api.get(SERVICES, namespace, name)
        return local_port(service, gateway.http_port) if service else None

    def silence() -> str | None:
        reply = (
            UrlGateway(f"http://{LOOPBACK}:{found}").request("GET", gateway.health_path) if (found := port()) else None
        )
        return None if reply and reply.accepted else "it has no local port, or no answer"

    try:
        wait_until(
            silence,
            "A Service leads to the gateway",
            context.clock,
            deadline_s=SETTLED_S,
            poll_s=_PAUSE_S,
            next_step="sim cluster status",
        )
        yield UrlGateway(f"http://{LOOPBACK}:{port()}")
    finally:
        api.delete(SERVICES, namespace, name)


def live_deployment(context: ScenarioContext, name: str) -> Object:
    found = context.cluster.api.get(DEPLOYMENTS, context.plan.namespace, name)
    if found is None:
        raise RigError(f"{context.plan.namespace} has no Deployment {name}.", next_step="sim cluster status")
    return found


def set_spec(context: ScenarioContext, deployment: Object, **fields: object) -> None:
    """Replace whole fields of the Deployment's ``spec``."""
    changes = [{"op": "replace", "path": f"/spec/{key}", "value": value} for key, value in fields.items()]
    path = DEPLOYMENTS.path(namespace_of(deployment), name_of(deployment))
    context.cluster.api.request("PATCH", path, changes, headers={"Content-Type": "application/json-patch+json"})


@contextmanager
def put_back(context: ScenarioContext, deployment: Object) -> Iterator[None]:
    """After the block the Deployment runs as it was given. After Ctrl-C that is asked for, but not waited for."""
    interrupted = False
    try:
        yield
    except KeyboardInterrupt:
        interrupted = True
        raise
    finally:
        fields = ("template", "strategy", "progressDeadlineSeconds")
        set_spec(context, deployment, **{key: deployment["spec"][key] for key in fields})
        if not interrupted:
            wait_for_rollout(context, deployment, ROLLED_OUT_S)
