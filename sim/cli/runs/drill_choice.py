"""Finds the drill of the documented platform that a command line means, with its server and length."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from sim.cli.runs.run_view import DRILLS
from sim.cli.terminal.spinner import say
from sim.documented.backends.preparing import StackOptions, planner
from sim.documented.backends.table import BACKENDS
from sim.documented.run.selection import select
from sim.errors import BadInput
from sim.faults.table import FAULTS, FaultRequest, kind_of, make_fault
from sim.scenario import Scenario
from sim.scenarios import SCENARIOS, fault_drill, kind_to_choose, lasting, on_server, scenarios_for
from sim.topology.load import read_topology_file
from sim.topology.model import Topology
from sim.topology.plan.model import Plan, ServerSpec
from sim.topology.plan.resolver import databases_called, nearest, server_called
from sim.topology.programs import GATEWAY_KEY

OF_A_SERVICE = "service-"
_ONE_BY_ONE = frozenset({"rolling-restart", "image-change"})
_OVER_AT_ONCE = frozenset({"restart", *_ONE_BY_ONE})
_ANY_SUBNET = "192.0.2.0/24"


@dataclass(frozen=True, slots=True)
class DrillPlace:
    topology_path: Path | None
    stack: str | None
    backend: str

    def plan(self) -> tuple[Plan, Topology]:
        """Those of the running stack, or of the one that the drill will start."""
        if self.stack:
            running = BACKENDS[self.backend].find(self.stack, None, say)
            return running.plan, running.file.topology
        file = read_topology_file(self.topology_path)
        return planner(file, StackOptions(self.topology_path), {})(_ANY_SUBNET), file.topology


def aimed_drill(
    name: str, servers: Sequence[str], lasting_s: float | None, place: DrillPlace
) -> tuple[Scenario, tuple[str, ...], Callable[[Scenario], Scenario]]:
    """Returns the drill, the services that it needs, and what gives it the server and the length. Raises BadInput."""
    server, only = None, tuple[str, ...]()
    if name in {*FAULTS, "pause"} and (servers or f"{DRILLS}/{name}" not in SCENARIOS):
        chosen = fault_drill(_fault_request(name, servers, lasting_s, place))
    else:
        # The drill of a service of the user's is known from the topology alone, and needs only what its journeys call.
        is_of_a_service = short_name(name).startswith(OF_A_SERVICE)
        where = (place.topology_path, place.stack) if is_of_a_service else (None, None)
        chosen = _chosen(name, drills_of(*where, place.backend))
        if is_of_a_service and not place.stack:
            only = (GATEWAY_KEY, *(needed.key.removeprefix("services.") for needed in chosen.requires if needed.key))
        if servers:
            server = _server_of_kind(kind_to_choose(chosen), servers, place)

    def aim(drill: Scenario) -> Scenario:
        aimed = on_server(drill, server) if server else drill
        return lasting(aimed, lasting_s) if lasting_s else aimed

    return aim(chosen), only, aim


def _fault_request(fault: str, names: Sequence[str], lasting_s: float | None, place: DrillPlace) -> FaultRequest:
    """Of several replicas the first is struck, unless the fault takes them one by one."""
    if not names:
        raise BadInput(f"Which server is to get the fault {fault}?", next_step=f"sim drill {fault} rabbitmq")
    kind, (plan, topology) = kind_of(fault), place.plan()
    if lasting_s and fault in _OVER_AT_ONCE:
        raise BadInput(f"The fault {fault} has its own length.", next_step="omit --for")
    takes_all = kind.of_zone or fault in _ONE_BY_ONE
    request = FaultRequest(fault, tuple(name if takes_all else server_called(name, plan).name for name in names))
    make_fault(request, plan, topology, lambda _server: True)  # it rejects what it cannot strike
    return request


def _server_of_kind(kind: str, names: Sequence[str], place: DrillPlace) -> ServerSpec:
    plan, topology = place.plan()
    candidates = [server for server in plan.servers if server.kind == kind]
    if len(names) > 1:
        raise BadInput("This drill strikes one server.", next_step=f"only {names[0]}")
    found = databases_called(names[0], candidates, plan, topology)
    if not found or len({server.app for server in found}) > 1:
        listed = [server.facts.get("service", server.name) for server in candidates]
        raise BadInput(
            f"{names[0]!r} does not name one server of the kind {kind}.", next_step=nearest(names[0], listed)
        )
    return found[0]


def drills_of(topology_path: Path | None, stack: str | None, backend: str) -> dict[str, Scenario]:
    """Returns the drills of the stack's topology, or of the file's."""
    known = SCENARIOS
    if stack or topology_path:
        file = BACKENDS[backend].find(stack, None, say).file if stack else read_topology_file(topology_path)
        known = scenarios_for(file.topology)
    return {name: scenario for name, scenario in known.items() if scenario.group == DRILLS}


def short_name(name: str) -> str:
    return name.removeprefix(f"{DRILLS}/")


def _chosen(name: str, drills: Mapping[str, Scenario]) -> Scenario:
    """The selected drill. Raises BadInput with similar names, or for a pattern that matches several."""
    found = select(drills, (name if "/" in name else f"{DRILLS}/{name}",))
    if len(found) > 1:
        raise BadInput(
            f"{name!r} matches {len(found)} drills.", next_step=f"one of them, such as {short_name(found[0].name)}"
        )
    return found[0]
