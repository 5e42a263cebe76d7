"""A pod's port keeps its place on loopback for as long as somebody asks for it."""

from sim.cluster.ports.published import with_slots_for
from sim.servers.endpoint import Endpoint


def test_only_the_slot_that_was_unused_the_longest_is_given_away():
    unused, used = Endpoint("10.213.0.32", 80), Endpoint("10.213.0.33", 80)
    slots = with_slots_for({}, [unused, used])
    for port in range(1, 1000):
        slots = with_slots_for(slots, [used, Endpoint("10.213.0.34", port)])
    assert (slots[str(used)], str(unused) in slots) == (1, False)
    assert sorted(slots.values()) == list(range(384))
