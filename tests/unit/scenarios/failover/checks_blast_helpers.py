"""The history of a database's loss, as documented."""

from __future__ import annotations

from collections.abc import Mapping

from sim.checks.operations import CALL
from sim.documented.checks.blast_radius import KINDS
from sim.history import Observation, Outcome
from tests.unit.samples.histories.drill_histories import seen

DATABASE = "orders-service-mysql"
DIES_S, _STARTS_S = 10.0, 14.0


def _calls(outages: Mapping[str, tuple[float, float]]) -> list[Observation]:
    """Four requests a second of every kind from 5 s to 25 s, which fail during the ``outages`` of their kind."""
    return [
        seen(
            t + 0.01,
            CALL,
            kind,
            Outcome.INDETERMINATE if kind in outages and outages[kind][0] <= t < outages[kind][1] else Outcome.OK,
            intended_s=t,
            status=200,
        )
        for kind in KINDS
        for t in (5.0 + n / 4 for n in range(80))
    ]


def blast_history(outages: Mapping[str, tuple[float, float]], *, sold: int = 2, orders: int = 2) -> list[Observation]:
    accepted = [f"o-{n}" for n in range(2)]
    there = accepted[:orders]
    movements = [{"reference": o, "kind": "sold", "quantity": 1} for o in there[:sold]]
    return [
        *_calls(outages),
        *(seen(25.1, "load", kind, of=CALL) for kind in KINDS),
        *(seen(6.0, "checkout", order_id=o, status=201) for o in accepted),
        seen(DIES_S, "fault", DATABASE, name="kill -9", phase="inject", evidence="container exited"),
        seen(_STARTS_S, "fault", DATABASE, name="kill -9", phase="heal", evidence="serving"),
        seen(26, "orders", items=[{"order_id": o, "state": "confirmed", "settled": True} for o in there]),
        seen(26, "deliveries", items=[{"order_id": o, "delivery_id": f"d-{o}", "state": "x"} for o in there]),
        seen(4, "stock", phase="before", on_hand=10, reserved=0, movements=[]),
        seen(26, "stock", phase="after", on_hand=10 - len(movements), reserved=0, movements=movements),
    ]


AS_DOCUMENTED = {"orders": (DIES_S, 16.0)}
