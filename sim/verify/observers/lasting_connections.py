"""The connections that the programs keep open to peers which sim cannot ask about them, as the kernel tells."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import cached_property

from sim.cluster.resources import SERVICES, Object, name_of, uid_of
from sim.errors import RigError
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.observers.clients import needs_of
from sim.verify.observers.sockets import address_and_port, addresses_of

API_SERVER = "the API server"
MIN_AGE_S = 1.0
_LIST = ("ss", "--no-header", "--tcp", "--numeric", "--info", "--oneline", "state", "established", "state", "listening")
_COUNTER = re.compile(r"\b(bytes_received|lastsnd|lastrcv):(\d+)")
_ANSWER_TIME_MS = 3000
_FIRST_RETRY_S = 20.0
_MAX_PARALLEL_PODS = 4


@dataclass(frozen=True, slots=True, kw_only=True)
class Outgoing:
    """A connection that a program's pod has opened. Two readings of one connection are equal."""

    program: ObjectId
    peer: str
    local: str
    remote: str
    pod: Object = field(compare=False, repr=False)
    received_bytes: int = field(compare=False)
    is_pushed_to: bool = field(compare=False)
    """It has received data long after it last sent any, as a watch or a subscription does."""


class LastingConnections:
    def __init__(self, platform: Deployed) -> None:
        self._platform = platform

    def after_start(self) -> set[Outgoing]:
        """Returns those of all programs. One that started before its peer gets time to try again. Raises SimError."""
        platform, clock = self._platform, self._platform.recorder.clock
        programs = [program for program in platform.programs() if not program.runs_to_completion]
        peers, needs = set(self._peers().values()), needs_of(platform)
        callers = {program.id for program in programs if not peers.isdisjoint(map(str, needs[program.id]))}
        return poll(
            lambda: self.of(programs),
            clock,
            deadline_s=max(0.0, platform.started_s + _FIRST_RETRY_S - clock.now_s()),
            satisfied=lambda connections: callers <= {connection.program for connection in connections},
            poll_s=MIN_AGE_S,
        )

    def of(self, programs: Sequence[Workload]) -> set[Outgoing]:
        """Returns those that outlast a request. Raises SimError."""
        earlier = self.look(programs)
        if not earlier:
            return set()
        self._platform.recorder.clock.sleep_s(MIN_AGE_S)
        return {connection for connection in self.look(programs) if connection in earlier}

    def look(self, programs: Sequence[Workload]) -> set[Outgoing]:
        """Returns all that are open now. Raises SimError."""
        platform, peers = self._platform, self._peers()

        def of_pod(program: Workload, pod: Object) -> list[Outgoing]:
            try:
                code, listing = platform.cluster.in_network(pod, _LIST)
            except RigError:
                if uid_of(pod) in map(uid_of, platform.view.ready_pods(program)):
                    raise
                return []
            if code:
                raise RigError(f"The sockets of {name_of(pod)} could not be listed.", evidence=listing[-300:])
            return list(outgoing_in(listing, program.id, pod, peers))

        with ThreadPoolExecutor(_MAX_PARALLEL_PODS) as pool:
            listings = [
                pool.submit(of_pod, program, pod) for program in programs for pod in platform.view.pods(program)
            ]
        return {connection for listing in listings for connection in listing.result()}

    @cached_property
    def _api_address(self) -> str:
        return str(at(self._platform.cluster.api.get(SERVICES, "default", "kubernetes"), "spec", "clusterIP"))

    def _peers(self) -> dict[str, str]:
        """By address. The drills of the servers that sim has a client for already test those connections."""
        platform = self._platform
        drilled = {server.workload.id for server in platform.real_servers() if server.store.ledger}
        others = [each for each in platform.workloads if each.id not in drilled and platform.runs_own_program(each)]
        peers = {self._api_address: API_SERVER}
        for workload in others:
            peers |= dict.fromkeys(addresses_of(platform, workload), str(workload.id))
        return peers


def outgoing_in(listing: str, program: ObjectId, pod: Object, peers: Mapping[str, str]) -> Iterator[Outgoing]:
    """Reads the lines of ``ss``. A connection on a port that listens was opened by the other end."""
    rows = [row for row in map(str.split, listing.splitlines()) if len(row) >= 5]
    listening = {address_and_port(row[3])[1] for row in rows if row[0] == "LISTEN"}
    for _state, _unread, _unsent, local, remote, *details in rows:
        peer = peers.get(address_and_port(remote)[0])
        if peer and peer != str(program) and address_and_port(local)[1] not in listening:
            counters = Counter({name: int(value) for name, value in _COUNTER.findall(" ".join(details))})
            yield Outgoing(
                program=program,
                peer=peer,
                local=local,
                remote=remote,
                pod=pod,
                received_bytes=counters["bytes_received"],
                is_pushed_to=counters["lastsnd"] - counters["lastrcv"] > _ANSWER_TIME_MS,
            )
