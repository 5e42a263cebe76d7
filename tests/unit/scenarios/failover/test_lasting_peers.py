"""The peers to which a pod stays connected decide which broker node its drill kills."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from sim.errors import RigError
from sim.faults.sockets import lasting_peers

_HEADER = "sl local_address rem_address st"


def _context(*answers: tuple[int, str]) -> SimpleNamespace:
    left = iter(answers)
    control = SimpleNamespace(in_network=lambda *_: next(left))
    return SimpleNamespace(control=control, clock=SimpleNamespace(sleep_s=lambda _: None))


def test_only_a_connection_in_both_samples_lasts() -> None:
    kept = "0: 0200000A:9C40 0500000A:1628 01"
    first = f"{_HEADER}\n{kept}\n1: 0200000A:9C41 0600000A:1628 01"
    second = f"{_HEADER}\n{kept}\n1: 0200000A:9C42 0600000A:1628 01"
    assert lasting_peers(_context((0, first), (0, second)), "own", 5672) == ["10.0.0.5"]


def test_a_listing_that_fails_is_not_taken_for_no_connection() -> None:
    with pytest.raises(RigError, match="could not be listed"):
        lasting_peers(_context((1, "cat: permission denied")), "own", 5672)
