"""The rows of a report's tables of servers and units."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.supplied import is_supplied
from sim.manifests.units.finding import Unit
from sim.result import Place
from sim.support.wording import counted

_MAX_NAMED_PARTS = 2


@dataclass(frozen=True, slots=True)
class ServerRow:
    kind: str
    subject: str
    image: str
    replicas: int
    storage: str
    recognized_by: str
    place: Place


@dataclass(frozen=True, slots=True)
class UnitRow:
    """A deployable unit. ``parts``: what else sim has put into it, beside what it is named after.

    ``is_found`` by a search. ``guesses``: each chart, and what sim has guessed for it.
    """

    name: str
    objects: int
    workloads: int
    parts: tuple[str, ...] = ()
    is_found: bool = False
    guesses: tuple[str, ...] = ()

    def __str__(self) -> str:
        text = f"{self.name}: {counted(self.workloads, 'workload')}"
        if self.parts:
            text += f", with {', '.join(self.parts[:_MAX_NAMED_PARTS])}"
        if len(self.parts) > _MAX_NAMED_PARTS:
            text += " and more"
        return f"{text}. Guessed for {'; '.join(self.guesses)}" if self.guesses else text


def unit_rows(units: Sequence[Unit]) -> tuple[UnitRow, ...]:
    return tuple(
        UnitRow(
            name=unit.name,
            objects=len(unit.inventory.objects),
            workloads=len(unit.inventory.workloads),
            parts=unit.others,
            is_found=unit.is_found,
            guesses=tuple(
                dict.fromkeys(f"{guess.release.chart.name}: {guess.rendered_with}" for guess in unit.guesses)
            ),
        )
        for unit in units
    )


def server_rows(inventory: Inventory) -> tuple[ServerRow, ...]:
    return tuple(
        ServerRow(
            kind=server.kind,
            subject=str(server.workload.id),
            image=server.container.image,
            replicas=server.workload.replicas,
            storage=server.data.kind if server.data else "no volume",
            recognized_by=server.recognized_by,
            place=inventory.locate(server.workload.id),
        )
        for server in inventory.stateful
        if not is_supplied(server.workload.id)
    )
