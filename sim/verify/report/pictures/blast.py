"""Which Services failed while each dependency was away or hanging."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.verify.checks.survives.cascades import Impact, blast_radius
from sim.verify.checks.survives.turns import Turn, failed, turns_in
from sim.verify.events import operations as ops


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
        return [each for each in self.clients if each.word == word]


def blasts_in(observations: Sequence[Observation], inventory: Inventory) -> tuple[Blast, ...]:
    """The widest first."""
    found = (each for turn in turns_in(observations, inventory) for each in _of_turn(turn))
    return tuple(sorted(found, key=lambda each: (-len(each.having("fail")), each.subject)))


def _of_turn(turn: Turn) -> Iterator[Blast]:
    faults = [held for each in turn.hit for held in turn.of(ops.HELD, each) if held.detail["clients"]]
    for held in faults:
        clients = tuple(_client(turn, each) for each in blast_radius(turn, held))
        failing = {each.program for each in clients if each.word == "fail"}
        together = (each.target for each in faults if each is not held and failing & set(each.detail["clients"]))
        yield Blast(held.target, turn.drill, held.detail["held_s"], clients, tuple(together))


def _client(turn: Turn, impact: Impact) -> Client:
    answered = any(each.outcome is Outcome.OK for each in impact.sent)
    return Client(
        impact.program,
        tuple(turn.services.get(impact.program, ())),
        "fail" if impact.is_affected else "pass" if answered else "beyond",
        len(impact.sent),
        len(failed(impact.sent)),
        impact.unready,
        impact.restarted,
    )
