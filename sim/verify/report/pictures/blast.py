"""Which Services failed while each dependency was away or hanging."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.verify.checks.survives.clients.cascades import Impact, blast_radius, other_dependencies_down
from sim.verify.checks.survives.requests import failed
from sim.verify.checks.survives.turns import Turn, turns_in
from sim.verify.events.drills import Held


@dataclass(frozen=True, slots=True)
class Client:
    """``word``: fail, pass, or beyond if no request shows how it fared. ``unready`` and ``restarted`` count pods."""

    program: str
    services: tuple[str, ...]
    word: str
    sent: int
    failed: int
    unready: int
    restarted: int


@dataclass(frozen=True, slots=True)
class Blast:
    """``together``: what was down at the same time, and is needed by a client that failed."""

    subject: str
    drill: str
    held_s: float
    clients: tuple[Client, ...]
    together: tuple[str, ...] = ()

    def having(self, word: str) -> list[Client]:
        return [client for client in self.clients if client.word == word]


def blasts_in(observations: Sequence[Observation], inventory: Inventory) -> tuple[Blast, ...]:
    """The blast of each outage or hang of a dependency that has clients, the widest first."""
    turns = turns_in(observations, inventory)
    blasts = [_blast(turn, outage) for turn in turns for outage in turn.outages() if outage.clients]
    return tuple(sorted(blasts, key=lambda blast: (-len(blast.having("fail")), blast.subject)))


def _blast(turn: Turn, outage: Held) -> Blast:
    impacts = blast_radius(turn, outage)
    affected = [impact.program for impact in impacts if impact.is_affected]
    return Blast(
        subject=outage.target,
        drill=turn.drill,
        held_s=outage.held_s,
        clients=tuple(_client(turn, impact) for impact in impacts),
        together=tuple(other_dependencies_down(turn, outage, affected)),
    )


def _client(turn: Turn, impact: Impact) -> Client:
    return Client(
        program=impact.program,
        services=tuple(turn.services.get(impact.program, ())),
        word=_word(impact),
        sent=len(impact.sent),
        failed=len(failed(impact.sent)),
        unready=impact.unready,
        restarted=impact.restarted,
    )


def _word(impact: Impact) -> str:
    if impact.is_affected:
        return "fail"
    return "pass" if any(request.is_ok for request in impact.sent) else "beyond"
