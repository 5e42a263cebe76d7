"""Which workloads talk to each other, as the kernel tells: an image may have a host that no manifest names."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import product
from typing import NamedTuple

from sim.cluster.inspection.pod_status import has_ended
from sim.cluster.resources import Object, name_of
from sim.errors import RigError
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed

_LIST = ("ss", "--no-header", "--tcp", "--numeric", "state", "connected")
"""With those in TIME-WAIT, in which one end of a closed connection stays for a minute."""
_MAX_PARALLEL_PODS = 4
_HANDSHAKE_TIMEOUT_S = 3.0


class Socket(NamedTuple):
    owner: ObjectId
    local: str
    peer: str
    is_open: bool
    is_connecting: bool = False


def _sockets_of(platform: Deployed, owner: ObjectId, pod: Object) -> list[Socket]:
    code, listing = platform.cluster.in_network(pod, _LIST)
    if code:
        raise RigError(f"The sockets of {name_of(pod)} could not be listed.", evidence=listing[-300:])
    rows = (row for row in map(str.split, listing.splitlines()) if len(row) == 5)
    return [Socket(owner, local, peer, state == "ESTAB", state == "SYN-SENT") for state, _, _, local, peer in rows]


def list_sockets(platform: Deployed) -> set[Socket]:
    """The TCP sockets of all Ready pods, on sim's own nodes. Raises RigError."""
    with ThreadPoolExecutor(_MAX_PARALLEL_PODS) as pool:
        listings = [
            pool.submit(_sockets_of, platform, workload.id, pod)
            for workload in platform.workloads
            for pod in platform.view.ready_pods(workload)
        ]
    return {socket for listing in listings for socket in listing.result()}


def peers_since(platform: Deployed, earlier: Collection[Socket]) -> Iterator[set[ObjectId]]:
    """The workloads at the ends of each connection. Raises RigError.

    One that was already closed ``earlier`` does not count: step 4 has connected every pod to every other.
    """
    behind: dict[str, set[ObjectId]] = {}
    for service in platform.inventory.services:
        behind[platform.view.address_of(service)] = {workload.id for workload in service.workloads}
    for workload in platform.workloads:
        for pod in platform.view.ready_pods(workload):
            behind.setdefault(pod["status"]["podIP"], set()).add(workload.id)
    closed = {socket for socket in earlier if not socket.is_open}
    for socket in list_sockets(platform).union(earlier) - closed:
        yield {socket.owner, *behind.get(address_and_port(socket.peer)[0], ())}


def calls_since(platform: Deployed, earlier: Collection[Socket]) -> set[tuple[ObjectId, ObjectId]]:
    """The client and the server of each connection to a Service's port, as for :func:`peers_since`. Raises RigError."""
    # A pod in its node's network has the sockets and the address of that node.
    workloads = [workload for workload in platform.workloads if not workload.spec.get("hostNetwork")]
    pods = {pod["status"]["podIP"]: workload.id for workload in workloads for pod in platform.view.ready_pods(workload)}
    listening: dict[tuple[str, str], set[ObjectId]] = defaultdict(set)
    for service in platform.inventory.services:
        for workload, port in product(service.workloads, service.ports):
            listening[platform.view.address_of(service), str(port.number)].add(workload.id)
            for address in (address for address, owner in pods.items() if owner == workload.id):
                listening[address, str(port.target_in(workload))].add(workload.id)
    closed = {socket for socket in earlier if not socket.is_open}
    calls: set[tuple[ObjectId, ObjectId]] = set()
    for socket in list_sockets(platform).union(earlier) - closed:
        local, peer = address_and_port(socket.local), address_and_port(socket.peer)
        # Only the end that has closed first keeps a socket.
        for client, server in ((local, peer), (peer, local)) if not socket.is_connecting else ():
            if client[0] in pods:
                calls.update((pods[client[0]], server_id) for server_id in listening.get(server, ()))
    return calls


def unanswering_peers(platform: Deployed, client: Workload) -> list[ObjectId]:
    """The running workloads that have left one of its connections without an answer for seconds. Raises RigError."""

    def connecting() -> set[Socket]:
        pods = (pod for pod in platform.view.pods(client) if pod["status"].get("podIP") and not has_ended(pod))
        return {socket for pod in pods for socket in _sockets_of(platform, client.id, pod) if socket.is_connecting}

    first = connecting()
    waiting = poll(
        lambda: first & connecting(),
        platform.recorder.clock,
        deadline_s=_HANDSHAKE_TIMEOUT_S,
        satisfied=lambda sockets: not sockets,
        poll_s=1.0,
    )
    peers = {address_and_port(socket.peer)[0] for socket in waiting}
    return [server.id for server in platform.running() if peers.intersection(addresses_of(platform, server))]


def addresses_of(platform: Deployed, server: Workload) -> tuple[str, ...]:
    """The addresses under which clients reach it: those of its pods and of its Services."""
    services = platform.inventory.services
    selecting = (service for service in services if service.leads_to(server))
    of_pods = (pod["status"]["podIP"] for pod in platform.view.ready_pods(server))
    return (*of_pods, *filter(None, map(platform.view.address_of, selecting)))


def address_and_port(end: str) -> tuple[str, str]:
    """Splits what ``ss`` prints. A server that listens on IPv6 too has peers such as ``[::ffff:10.0.0.7]:4321``."""
    address, _, port = end.rpartition(":")
    return address.strip("[]").removeprefix("::ffff:"), port
