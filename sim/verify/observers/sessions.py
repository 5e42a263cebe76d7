"""Asks the servers who is connected, and tells from the addresses whose pods these are."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from typing import TypeVar

from sim.cluster.inspection.pod_status import has_ended, is_ending
from sim.cluster.resources import Object
from sim.errors import SimError
from sim.manifests.discover.model import Server, Workload
from sim.servers.discovered.persistence import expecting_known_answers
from sim.servers.discovered.usage_access import ClientSession, PodAccess
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.events import operations as ops
from sim.verify.events.servers import LedgerOpened
from sim.verify.observers.servers.ledgers import why_no_login
from sim.verify.observers.servers.server_data import access_to_pod, usage_of

_Answer = TypeVar("_Answer")

_MAX_PARALLEL_QUESTIONS = 8
_AGE_TOLERANCE_S = 2.0
"""The API's times are whole seconds, and so are some servers'."""


@dataclass(frozen=True, slots=True)
class ClientPod:
    program: Workload
    pod: Object

    @property
    def age_s(self) -> float:
        started = self.pod["status"].get("startTime")
        return time.time() - datetime.fromisoformat(started).timestamp() if started else math.inf

    def could_have_caused(self, age_s: float | None) -> bool:
        """False for what is older than the pod: an earlier one has had its address."""
        return (age_s or 0.0) <= self.age_s + _AGE_TOLERANCE_S


@dataclass(frozen=True, slots=True)
class PodSession:
    """A session of a program's pod."""

    client: ClientPod
    session: ClientSession

    @property
    def peer(self) -> tuple[str, int]:
        return self.session.address, self.session.port


Links = Mapping[ObjectId, Sequence[PodSession]]
"""By server. One that has not answered is left out."""
Pair = tuple[ObjectId, ObjectId]
"""A program and a server."""


def servers_to_ask(platform: Deployed) -> list[Server]:
    """The servers that sim can log in to. In the user's cluster, only those that it has written to."""
    servers = [server for server in platform.real_servers() if not why_no_login(server)]
    if platform.cluster.capabilities.deploys_workloads:
        return servers
    ledgers = LedgerOpened.all_in(platform.recorder.observations(ops.SURVIVES))
    written_to = {ledger.target for ledger in ledgers if ledger.is_ok}
    return [server for server in servers if str(server.workload.id) in written_to]


def ask_each(servers: Iterable[Server], ask: Callable[[Server], _Answer]) -> dict[ObjectId, _Answer]:
    """The answers, by server. One that gives none is left out: that is no evidence, and no finding."""
    answers: dict[ObjectId, _Answer] = {}

    def note_answer(server: Server) -> None:
        with suppress(SimError), expecting_known_answers(server.workload.name):
            answers[server.workload.id] = ask(server)

    with ThreadPoolExecutor(_MAX_PARALLEL_QUESTIONS, thread_name_prefix="question") as pool:
        list(pool.map(note_answer, servers))
    return dict(sorted(answers.items()))


def pods_of(platform: Deployed, server: Server) -> list[PodAccess]:
    return [access_to_pod(platform, server, pod) for pod in platform.view.ready_pods(server.workload)]


def client_pods(platform: Deployed) -> dict[str, ClientPod]:
    """The pods of the lasting programs, by address. One in its node's network shares that with the kubelet's probes."""
    return {
        pod["status"]["podIP"]: ClientPod(program, pod)
        for program in platform.programs()
        if not program.runs_to_completion
        for pod in platform.view.pods(program)
        if pod["status"].get("podIP") and not (has_ended(pod) or is_ending(pod) or pod["spec"].get("hostNetwork"))
    }


def links_at(platform: Deployed, servers: Collection[Server]) -> Links:
    """The programs' sessions on all pods of each server. A server with a pod that is not Ready is not asked."""

    def sessions_of(server: Server) -> list[ClientSession]:
        return [session for pod in pods_of(platform, server) for session in usage_of(server).sessions(pod)]

    answers = ask_each((server for server in servers if platform.view.is_complete(server.workload)), sessions_of)
    clients = client_pods(platform)
    return {
        server_id: [
            PodSession(clients[session.address], session)
            for session in sessions
            if session.address in clients and clients[session.address].could_have_caused(session.age_s)
        ]
        for server_id, sessions in answers.items()
    }


def by_pair(links: Links) -> dict[Pair, list[PodSession]]:
    grouped: dict[Pair, list[PodSession]] = {}
    for server_id, found in links.items():
        for link in found:
            grouped.setdefault((link.client.program.id, server_id), []).append(link)
    return grouped


def uncalled_programs(platform: Deployed) -> set[ObjectId]:
    """The lasting programs to which no Service leads, except for their metrics."""
    called = {
        workload.id
        for service in platform.inventory.services
        if any("metrics" not in port.name for port in service.ports)
        for workload in service.workloads
    }
    return {program.id for program in platform.programs() if not program.runs_to_completion} - called
