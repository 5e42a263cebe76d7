"""A failover as its clients see it: their open connections stay silent for good, and new ones reach a new pod."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import partial

from sim.cluster.resources import Object, name_of
from sim.errors import RigError, SimError
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.support.wording import counted, listed
from sim.verify.checks.survives.attempts import drill_observations
from sim.verify.checks.survives.data.durability import lost_with_its_pod
from sim.verify.cluster.deployed import Deployed
from sim.verify.drills.drill import Attempt, Drill, DrillTarget, Hit, Hits, are_gone
from sim.verify.drills.faults.dependency import can_be_scaled_to_zero, has_stopped, scale, select_in_turns, tcp_ports
from sim.verify.drills.faults.silent_connections import ClientSocket, Silence, close_at_server, connections_to
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.observers.sockets import addresses_of

_NAME = "failover"
_MIN_CONNECTION_AGE_S = 1.0
"""A connection for a single request would be hit only by chance, and the verdict would differ from run to run."""
_RESET_TIMEOUT_S = 5.0
_SCALE_TIMEOUT_S = 30.0


class _CannotSilenceError(RigError):
    """This server or this kernel cannot have the fault."""


def _may_leave_clients_waiting(survey: Survey, workload: Workload) -> bool:
    """Whether it is a server with lasting clients, whose protocol does not end a silent connection by itself."""
    server = survey.server_of(workload)
    has_clients = any(not client.runs_to_completion for client in survey.clients_of(workload))
    return server is not None and not server.store.has_heartbeats and has_clients


def _select_targets(survey: Survey, workloads: Sequence[Workload], replaced: Collection[ObjectId]) -> list[DrillTarget]:
    return [
        replace(target, keeps_pods=not can_be_scaled_to_zero(survey, target.workload))
        for target in select_in_turns(survey, workloads, replaced)
    ]


def _fail_over(attempt: Attempt) -> Hits:
    platform, clock = attempt.platform, attempt.recorder.clock
    hits = {}
    for number, server in enumerate(attempt.workloads):
        try:
            lasting = lasting_connections(platform, server)
            began_s = clock.now_s()
            hits[server.id] = Hit(began_s, _silence(attempt, server, lasting, number), is_over=lambda: True)
        except SimError as error:
            hits[server.id] = _refusal_as_hit(clock.now_s(), error)
    return hits | _replace_pods(attempt, hits)


def _refusal_as_hit(began_s: float, error: SimError) -> Hit:
    refusal = f"{error.what} {error.evidence}".strip()
    return Hit.refused(began_s, refusal, left_out=isinstance(error, _CannotSilenceError))


def _client_pods(platform: Deployed) -> dict[str, Object]:
    """The pods of the applications that run for good, by their address."""
    applications = (workload for workload in platform.programs() if not workload.runs_to_completion)
    return {pod["status"]["podIP"]: pod for workload in applications for pod in platform.view.ready_pods(workload)}


def _open_connections(platform: Deployed, server: Workload) -> set[ClientSocket]:
    """Returns the connections from the applications.

    Sim's own test writes and the server's replication are not among them.
    """
    clients = _client_pods(platform)
    connections = connections_to(platform, platform.view.ready_pods(server), tcp_ports(platform, server))
    return {connection for connection in connections if connection.address in clients}


def lasting_connections(platform: Deployed, server: Workload) -> set[ClientSocket]:
    """Returns the connections that the applications keep open beyond a single request. Raises SimError."""
    earlier = _open_connections(platform, server)
    platform.recorder.clock.sleep_s(_MIN_CONNECTION_AGE_S if earlier else 0.0)
    return earlier & _open_connections(platform, server)


def _silence(attempt: Attempt, server: Workload, connections: set[ClientSocket], number: int) -> str:
    """Keeps the connections silent until their clients have been judged, and returns the evidence. Raises SimError."""
    platform = attempt.platform
    if not connections:
        raise _CannotSilenceError("no application kept a connection to it open")
    silences = _plan_silences(platform, server, connections, table=f"sim_silence_{number}")
    attempt.held[server.id] = silences
    pods = platform.view.ready_pods(server)
    with ExitStack() as undo:
        for silence in silences:
            undo.callback(silence.end)
            silence.begin()
        close_at_server(platform, pods, connections)
        if connections & connections_to(platform, pods, tcp_ports(platform, server)):
            raise _CannotSilenceError("this kernel cannot close a connection from outside (CONFIG_INET_DIAG_DESTROY)")
        _require_unheard_resets(platform, silences)
        attempt.until_judged.push(undo.pop_all())
    clients = listed(name_of(silence.pod) for silence in silences)
    return f"{counted(len(connections), 'open connection')} of {clients} went silent"


def _plan_silences(platform: Deployed, server: Workload, connections: set[ClientSocket], table: str) -> list[Silence]:
    addresses = addresses_of(platform, server)
    silences = []
    for address, pod in _client_pods(platform).items():
        if ports := sorted(connection.port for connection in connections if connection.address == address):
            silences.append(Silence(platform=platform, table=table, pod=pod, ports=ports, addresses=addresses))
    return silences


def _require_unheard_resets(platform: Deployed, silences: Sequence[Silence]) -> None:
    """Checks that the rules have stopped the resets that the server's kernel sent. Raises RigError."""

    def are_unheard() -> bool:
        return any(silence.count_unheard_packets() for silence in silences)

    if not poll(are_unheard, platform.recorder.clock, deadline_s=_RESET_TIMEOUT_S):
        raise RigError("The rules in its clients' pods have stopped none of its packets.")


def _replace_pods(attempt: Attempt, hits: Hits) -> dict[ObjectId, Hit]:
    """Gives each server that was hit a new pod, if its data outlives the old one.

    The old pod stops first. After a mere deletion, a Deployment would have two on one data directory.
    """
    platform = attempt.platform
    lost = lost_with_its_pod(drill_observations(platform.recorder.history), platform.inventory)
    hit = [target for target in attempt.targets if not hits[target.workload.id].refusal]
    servers = [target.workload for target in hit if not target.keeps_pods and str(target.workload.id) not in lost]
    old_pods = {server.id: platform.view.pods(server) for server in servers}
    with ExitStack() as restart:
        for server in servers:
            restart.callback(_scale_back, platform, server, platform.view.wanted(server))
            scale(platform, server, 0)
        platform.wait_for(servers, partial(has_stopped, platform), _NAME, goal="to stop")
    return {
        server.id: replace(
            hits[server.id],
            evidence=f"{hits[server.id].evidence}, and its pod was replaced",
            is_over=are_gone(platform, server, old_pods[server.id]),
        )
        for server in servers
    }


def _scale_back(platform: Deployed, server: Workload, wanted: int) -> None:
    scale(platform, server, wanted)
    poll(lambda: platform.view.wanted(server) == wanted, platform.recorder.clock, deadline_s=_SCALE_TIMEOUT_S)


DRILL = Drill(
    name=_NAME,
    option=_NAME,
    usual_turn_s=10,
    facts=DrillFacts(
        "its clients' connections went silent",
        replaces_pod=False,
        stops_all_pods=True,
        reconnect_fix="Its old connection went silent, as after a failover or the loss of a node. Give its client a "
        "read timeout below 60 s, and reconnect after it. TCP keepalive ends only idle connections, unless "
        "TCP_USER_TIMEOUT is set too.",
    ),
    does="Drops all packets of the applications' open connections to it, and replaces its pod if that keeps its data",
    suits=_may_leave_clients_waiting,
    select_targets=_select_targets,
    inject=_fail_over,
    tests_clients=True,
    hits_supplied_servers=True,
    needs_own_nodes=True,
)
