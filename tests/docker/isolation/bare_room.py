"""Rooms of bare pods for tests, without a stack around them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from sim.documented.containers.pod.bare_pods import BarePodBuilder
from sim.engine.connection import connect
from sim.engine.images.ensure import ensure_images
from sim.policies.objects import Pod
from sim.stacks.network.pod_network import EnginePodNetwork
from sim.stacks.saved import state
from sim.stacks.sweeping import sweep


@contextmanager
def bare_room(name: str, pods: Sequence[Pod]) -> Iterator[EnginePodNetwork]:
    client = connect()
    images = ensure_images(("pause", "network-tools"), say=lambda _: None)
    builder = BarePodBuilder(client, name, images["pause"].reference, "cluster.local")
    with state.ownership(name):
        try:
            with builder.bare_network(pods) as room:
                yield room
        finally:
            sweep(client, name)
