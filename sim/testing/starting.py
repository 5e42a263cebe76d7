"""Starts a stack for tests, in the process of sim's own that is to own it: an agent or a keeper."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from sim.documented.backends.preparing import StackOptions, check_names, prepare
from sim.engine.connection import connect
from sim.stacks.saved import cluster_state, state
from sim.support.wording import Say
from sim.testing.platform import Platform
from sim.topology.load import read_topology_file


@contextmanager
def started(
    only: Sequence[str],
    *,
    topology: str | None,
    services: bool = False,
    broker_cluster: bool = False,
    say: Say = lambda _message: None,
) -> Iterator[Platform]:
    """What ``sim.platform`` promises, in this process."""
    path = Path(topology) if topology is not None else None
    part = bool(only)
    wanted = StackOptions(
        path,
        only=tuple(only),
        enforce_policies=services or not part,  # else the tested program is outside the pod network
        backing=part and not services,
        one_broker_node=part and not broker_cluster,
    )
    document = read_topology_file(path)
    planned = check_names(document, wanted)
    from sim.documented.containers.lifecycle import start_stack  # noqa: PLC0415 - a wrong name needs no driver
    from sim.documented.containers.startup import NoProgress  # noqa: PLC0415

    client = connect()
    order = prepare(client, document, wanted, say, planned)
    with start_stack(client, replace(order, load_balancer=True), NoProgress()) as stack:
        opened = Platform(stack)
        try:
            yield opened
        finally:
            opened.faults.heal_all()


def open_platform(stack_id: str) -> Platform:
    """Opens one that is up, of either kind."""
    if cluster_state.has_manifests(stack_id):
        from sim.testing.manifests import ManifestPlatform  # noqa: PLC0415 - slow to load

        return ManifestPlatform(stack_id)
    from sim.documented.containers.stack import open_stack  # noqa: PLC0415 - a wrong name needs no driver

    if state.borrowed_folder(stack_id).exists():
        from sim.testing.borrowed import BorrowedPlatform  # noqa: PLC0415 - slow to load

        return BorrowedPlatform(open_stack(connect(), stack_id))
    return Platform(open_stack(connect(), stack_id))
