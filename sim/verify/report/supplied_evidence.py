"""Which applications a run has seen to use the servers that sim supplied."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.verify.checks.supplied import users_of_supplied
from sim.verify.events import operations as ops
from sim.verify.report.supplied import SuppliedRow


def with_users(
    rows: Sequence[SuppliedRow], observations: Sequence[Observation], inventory: Inventory
) -> tuple[SuppliedRow, ...]:
    if not any(row.subject for row in rows) or not any(each.scenario == ops.SURVIVES for each in observations):
        return tuple(rows)
    users = users_of_supplied(observations, inventory)
    return tuple(
        replace(row, used_by=tuple(sorted(users.get(row.subject, ())))) if row.subject else row for row in rows
    )
