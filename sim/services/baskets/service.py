"""The definition of the baskets service."""

from __future__ import annotations

from typing import Final

from sim.services.baskets import api, event_handlers, shopping
from sim.services.contract.shop import SHOW_BASKET
from sim.services.framework.service import Service

SERVICE: Final = Service(
    key="baskets",
    routes=api.ROUTES,
    handlers={
        SHOW_BASKET.name: shopping.show,
        api.PUT_ITEM.name: shopping.put_item,
        api.DELETE_ITEM.name: shopping.delete_item,
        api.EMPTY.name: shopping.empty,
        api.MERGE.name: shopping.merge,
    },
    events={"order.placed": event_handlers.on_order_placed, "product.changed": event_handlers.on_product_changed},
    migrations="sim.services.baskets.migrations",
    uses_cache=True,
)
