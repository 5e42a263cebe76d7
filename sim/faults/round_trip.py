"""Measures a round trip to a pod as the time that a TCP handshake takes, from another pod or the engine's host."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from sim.errors import Unreachable
from sim.policies.objects import Protocol
from sim.policies.verdict import oracle_of
from sim.stacks.control import Control
from sim.topology.plan.cluster import cluster_of, node_address, pod_of
from sim.topology.plan.model import Plan, ServerSpec

# Measures how long the pod's discard port takes to refuse.
_KNOCK = """
import contextlib, socket, sys, time
began_s = time.monotonic()
with contextlib.suppress(ConnectionRefusedError):
    socket.create_connection((sys.argv[2], 9), float(sys.argv[3]), (sys.argv[1], 0))
print(time.monotonic() - began_s)
"""

# Measures how long a connection to the pod takes to open, in seconds, on the first port that accepts: network policies
# may block the others for this peer. Prints a message when no port accepts.
_CONNECT = """
import select, socket, sys, time
began_s, tried = time.monotonic(), []
for port in sys.argv[2].split(","):
    tried.append(socket.socket())
    tried[-1].setblocking(False)
    tried[-1].connect_ex((sys.argv[1], int(port)))
while tried and (left_s := began_s + float(sys.argv[3]) - time.monotonic()) > 0:
    for one in select.select([], tried, [], left_s)[1]:
        if not one.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            sys.exit(print(time.monotonic() - began_s))
        tried.remove(one)
print("no connection opened")
"""


@dataclass(frozen=True, slots=True)
class RoundTrip:
    """``route`` is for people: ``from the host to redis``."""

    route: str
    took_s: float


def measure(control: Control, plan: Plan, server: str, peers: Sequence[str], timeout_s: float) -> RoundTrip:
    """One round trip between the server's pod and one of ``peers``; without peers, any pod or the host.

    Raises Unreachable with what was tried.
    """
    pod = plan.server(plan.server(server).pod)
    candidates = [plan.server(plan.server(name).pod) for name in peers] or plan.pods
    others = [other for other in candidates if other.name != pod.name and other.address]
    # A pod that only calls the others gets their answers, so both directions serve.
    routes = [(other, pod) for other in others] + [(pod, other) for other in others]
    routes = [(source, target) for source, target in routes if target.ports]
    allowed = _first_allowed(plan, routes)
    failures = [] if allowed else ["no NetworkPolicy allows a connection with a peer"]
    attempts: list[tuple[ServerSpec | None, ServerSpec]] = [allowed] if allowed else []
    if not peers:
        attempts.append((None, pod))
    if not allowed:
        attempts += routes[:1]  # the policies may not be enforced
    for source, target in attempts:
        route = f"from {source.name if source else 'the host'} to {target.name}"
        try:
            took_s = (
                _from_pod(control, source, target, timeout_s)
                if source
                else _from_host(control, plan, target, timeout_s)
            )
        except Unreachable as error:
            failures.append(f"{route}: {error.what}")
        else:
            return RoundTrip(route, took_s)
    raise Unreachable("; ".join(failures))


def _first_allowed(plan: Plan, routes: Sequence[tuple[ServerSpec, ServerSpec]]) -> tuple[ServerSpec, ServerSpec] | None:
    oracle = oracle_of(cluster_of(plan))
    for source, target in routes:
        if any(
            oracle.decide(pod_of(source), pod_of(target), Protocol.TCP, port.number).allowed for port in target.ports
        ):
            return source, target
    return None


def _from_pod(control: Control, source: ServerSpec, target: ServerSpec, timeout_s: float) -> float:
    ports = ",".join(str(port.number) for port in target.ports)
    return _time_s(control, source, ("python3", "-c", _CONNECT, target.address, ports, str(timeout_s)))


def _from_host(control: Control, plan: Plan, target: ServerSpec, timeout_s: float) -> float:
    """Connects to the pod's own address, because the engine's proxy accepts on a published port at once.

    Policies admit the node on every port, and a refusal takes a round trip too, so no server has to listen.
    """
    knocking = ("python3", "-c", _KNOCK, node_address(plan.subnet), target.address, str(timeout_s))
    return _time_s(control, target, ("sh", "-c", 'exec nsenter --net="$ENGINE_NETWORK" "$@"', "sh", *knocking))


def _time_s(control: Control, pod: ServerSpec, argv: Sequence[str]) -> float:
    _, output = control.in_network(pod.name, argv)
    try:
        return float(output)
    except ValueError:
        raise Unreachable(output.strip()[-80:]) from None
