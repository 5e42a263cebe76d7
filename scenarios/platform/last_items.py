"""A hundred customers order the last ten items at the same time."""

from __future__ import annotations

import threading
from concurrent.futures import ThreadPoolExecutor

from sim.documented.checks.sales import judge_last_items
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext

from .selling import Sale
from .shoppers import Shopper, enrol

_SHOPPERS, _ITEMS = 100, 10
_ENROLLING = 4
_SETTLED_S = 60.0


def _run(context: ScenarioContext, shoppers: int, items: int) -> None:
    sale = Sale.of(context, items)

    def ready(_: int) -> tuple[Shopper, str]:
        shopper = enrol(context)
        return shopper, sale.equip(shopper)

    with ThreadPoolExecutor(_ENROLLING) as pool:
        people = list(pool.map(ready, range(shoppers)))
    start = threading.Barrier(shoppers)

    def buy(number: int) -> Outcome:
        shopper, address_id = people[number]
        start.wait(30.0)
        return sale.check_out(shopper, address_id, f"{sale.sku}-{number}").outcome

    with ThreadPoolExecutor(shoppers) as pool:
        outcomes = list(pool.map(buy, range(shoppers)))
    until_s = context.clock.now_s() + _SETTLED_S
    for number, outcome in enumerate(outcomes):
        if outcome is Outcome.INDETERMINATE and context.clock.now_s() < until_s:
            sale.settle(*people[number], f"{sale.sku}-{number}")
    sale.see_ledger([shopper for shopper, _ in people], _SETTLED_S)
    sale.withdraw()


def last_items(shoppers: int = _SHOPPERS, items: int = _ITEMS) -> Scenario:
    return Scenario(
        name="platform/last-items",
        claim=f"When {shoppers} customers check out the last {items} items at once, exactly {items} are sold "
        "and delivered.",
        section="3",
        needs=("gateway", "service"),
        all_services=True,
        needs_reset_after=True,
        run=lambda context: _run(context, shoppers, items),
        judge=judge_last_items(shoppers, items),
        parameters={"shoppers": float(shoppers), "items": float(items)},
    )
