"""What sim adds to a deployment, and what it has guessed for that."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from sim.manifests.discover.inventory import Inventory
from sim.support.object_id import ObjectId
from sim.support.settings.image_build import Build
from sim.verify.report.supplied import SuppliedRow

if TYPE_CHECKING:
    from sim.verify.events.start import Guess


@dataclass(frozen=True, slots=True)
class Supplies:
    """``inventory`` has the user's objects together with those that are supplied; None where nothing is.

    ``guesses``: for each workload, what it may fail on. ``withheld``: its variables with a host that is not supplied,
    because it is probably misspelt.
    """

    inventory: Inventory | None = None
    rows: tuple[SuppliedRow, ...] = ()
    guesses: Mapping[ObjectId, Sequence[Guess]] = field(default_factory=dict)
    withheld: Mapping[ObjectId, Sequence[str]] = field(default_factory=dict)
    unused: Mapping[str, str] = field(default_factory=dict)
    """The names of the entries in the settings that have no effect, each with a sentence."""
    builds: Mapping[str, Build] = field(default_factory=dict)
    """By image, those of the supplied servers."""
    entry_of: Mapping[ObjectId, str] = field(default_factory=dict)
    """Each described server's name in ``supply.servers``."""
    renewals: Mapping[ObjectId, str] = field(default_factory=dict, repr=False)
    """By server, the script that adds to it what its setup has got since its first start."""
    compose_service_for: Callable[[str, str, int], str] = lambda _host, _variable, _port: ""
    """Returns the Compose service that seems to stand for a host outside, or nothing."""
