"""The payments service: it runs and is ready, but refuses every call with 501."""

from __future__ import annotations

from typing import Final, NoReturn

from sim.services.contract.problem import Problem
from sim.services.framework.service import Call, Service
from sim.services.payments import api


def planned(call: Call) -> NoReturn:
    raise Problem(501, f"{call.route.summary}. Orders are taken without payment until then.")


SERVICE: Final = Service(
    key="payments",
    routes=api.ROUTES,
    handlers={route.name: planned for route in api.ROUTES},
)
