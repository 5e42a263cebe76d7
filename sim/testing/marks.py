"""Works out from the ``sim`` marks of a session what its stack needs."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from sim.documented.backends.preparing import StackOptions, check_names
from sim.errors import BadInput
from sim.support.quantities import parse_duration_s
from sim.testing.keeper import KeeperRequest
from sim.topology.load import read_topology_file

USAGE = 'mark the test: @pytest.mark.sim("orders")'
OPTIONS = {
    "services": "Also starts the named services, as stand-ins or from their images, and enforces the NetworkPolicies.",
    "broker_cluster": "Starts all RabbitMQ nodes of the topology, and not just one.",
    "reset": "What happens before this test: `quick`, `restart` or `none`. Default: the setting `sim_reset`.",
}
"""With their text in the manual."""


class Mark(NamedTuple):
    """The parts of a pytest mark that are used here."""

    args: tuple[Any, ...]
    kwargs: Mapping[str, Any]


def names_of(mark: Mark | None, topology: Path | None) -> tuple[str, ...]:
    """The services of one test's mark. Raises BadInput for a missing or wrong mark, or a name the document lacks."""
    if mark is None or not mark.args:
        raise BadInput("The test does not say which services it is for.", next_step=USAGE)
    if not all(isinstance(name, str) for name in mark.args):
        raise BadInput(f"A sim mark takes names, not {mark.args!r}.", next_step=USAGE)
    check_options(mark)
    names = tuple(mark.args)
    check_names(read_topology_file(topology), StackOptions(only=names, backing=True))
    return names


def check_options(mark: Mark) -> None:
    """Raises BadInput."""
    if unknown := ", ".join(sorted(mark.kwargs.keys() - OPTIONS.keys())):
        raise BadInput(f"A sim mark has no option {unknown}.", next_step="services=True, broker_cluster=True, or reset")
    if not isinstance(given := mark.kwargs.get("services", False), bool):
        raise BadInput(f"services={given!r} is neither True nor False.", next_step='sim("orders", services=True)')


def runs_services(mark: Mark) -> bool:
    return mark.kwargs.get("services") is True


def request_for(
    marks: Iterable[Mark], topology: Path | None, keep: str, *, with_services: bool = False
) -> KeeperRequest:
    """All that the tests of a session need; a wrong mark fails its own test alone.

    Tests ``with_services`` get a stack of their own: those would consume the queues that the other tests read.
    """
    marks = (mark for mark in marks if runs_services(mark) == with_services)
    try:
        idle_s = parse_duration_s(keep)
    except ValueError as error:
        raise BadInput(f"--sim-keep {keep}: {error}.", next_step="--sim-keep 10m") from error
    services: set[str] = set()
    cluster = False
    for mark in {(one.args, tuple(one.kwargs.items())): one for one in marks if _hashable(one)}.values():
        try:
            services |= set(names_of(mark, topology))
        except BadInput:
            continue
        cluster = cluster or bool(mark.kwargs.get("broker_cluster"))
    return KeeperRequest(
        tuple(sorted(services)), str(topology) if topology else "", cluster, idle_s, runs_services=with_services
    )


def _hashable(mark: Mark) -> bool:
    return all(isinstance(value, str | bool) for value in (*mark.args, *mark.kwargs.values()))
