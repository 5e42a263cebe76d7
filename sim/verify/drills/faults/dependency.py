"""What the drills on a dependency share: which go together, and how one is taken away."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import ExitStack, contextmanager

from sim.cluster.inspection.pod_status import has_ended
from sim.cluster.resources import Object, name_of, uid_of
from sim.errors import RigError
from sim.faults.netfilter import NftablesRule, creation_script, deletion_script
from sim.manifests.discover.connections.dependencies import is_program, reachable
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.discover.supplied import DESCRIBED_AS, is_supplied
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.view import CONTROLLERS
from sim.verify.drills.drill import DrillTarget
from sim.verify.drills.survey import Survey

REFUSING_TABLE = "sim_away"


class NoOpenPortError(RigError):
    """Nothing can be taken away: the workload speaks UDP, or step 3 has reported its ports."""


def select_in_turns(
    survey: Survey, workloads: Sequence[Workload], _replaced: Collection[ObjectId]
) -> list[DrillTarget]:
    """Selects all pods of each workload, in the first turn in which it conflicts with no other. Servers come first."""
    edges = {str(application): list(map(str, needed)) for application, needed in survey.needs.items()}
    all_needs = {application: reachable(str(application), edges) for application in survey.needs}

    def depends_on(client: Workload, dependency: Workload) -> bool:
        return str(dependency.id) in all_needs.get(client.id, ())

    def conflict(first: Workload, second: Workload) -> bool:
        """Whether they must be taken away apart, so that each failure has one cause."""
        return depends_on(second, first) or depends_on(first, second) or _share_a_client(survey, first, second)

    def lasting_clients(workload: Workload) -> tuple[Workload, ...]:
        clients = (client for client in survey.inventory.workloads if depends_on(client, workload))
        return tuple(client for client in clients if not client.runs_to_completion and client.id != workload.id)

    turns: list[list[Workload]] = []
    targets = []
    for workload in sorted(workloads, key=lambda workload: not is_a_server(survey, workload)):
        turn = _join_a_turn(turns, workload, conflict)
        targets.append(
            DrillTarget(workload, survey.ready_pod_names(workload), turn=turn, clients=lasting_clients(workload))
        )
    return targets


def _join_a_turn(
    turns: list[list[Workload]], workload: Workload, conflict: Callable[[Workload, Workload], bool]
) -> int:
    """Adds the workload to the first turn without a conflict, or to a new one. Returns that turn's number."""
    for number, turn in enumerate(turns):
        if not any(conflict(workload, member) for member in turn):
            turn.append(workload)
            return number
    turns.append([workload])
    return len(turns) - 1


def _share_a_client(survey: Survey, first: Workload, second: Workload) -> bool:
    """Whether one application uses both, and at least one is a server. Two applications may be taken away together."""
    is_shared = any(first.id in needed and second.id in needed for needed in survey.needs.values())
    return is_shared and (is_a_server(survey, first) or is_a_server(survey, second))


def is_a_server(survey: Survey, workload: Workload) -> bool:
    """Whether sim recognises it as one, or has supplied it."""
    return survey.server_of(workload) is not None or is_supplied(workload.id)


def stands_alone(survey: Survey, workload: Workload) -> bool:
    """Whether it is a server with one pod that no replica or sentinel watches: stopping it starts no failover."""
    members = (member.id for member in survey.inventory.workloads if not is_program(member, survey.inventory))
    is_watched = any(workload.id in survey.named[member_id] for member_id in members)
    return is_supplied(workload.id) or (
        survey.server_of(workload) is not None and workload.replicas == 1 and not is_watched
    )


def can_be_scaled_to_zero(survey: Survey, workload: Workload) -> bool:
    """Whether it can be scaled to 0 and back, without a failover or the loss of its data."""
    if DESCRIBED_AS in workload.labels:  # its settings are for local work, and need not keep any data
        return False
    policy = at(survey.view.controller(workload), "spec", "persistentVolumeClaimRetentionPolicy", "whenScaled")
    if workload.id.kind not in {"Deployment", "StatefulSet"} or policy == "Delete" or workload.created_for:
        return False
    if server := survey.server_of(workload):
        keeps_data = not server.has_no_persistent_volume and not server.durability.lost_with_pod
        return keeps_data and stands_alone(survey, workload)
    return True


def scale(platform: Deployed, workload: Workload, replicas: int) -> None:
    change = {"spec": {"replicas": replicas}}
    platform.cluster.api.patch(CONTROLLERS[workload.id.kind], workload.namespace, workload.name, change)


def has_stopped(platform: Deployed, workload: Workload) -> bool:
    return not platform.view.wanted(workload) and all(map(has_ended, platform.view.pods(workload)))


@contextmanager
def refusing(platform: Deployed, workload: Workload) -> Iterator[str]:
    """Makes its pods refuse new connections and reset open ones at their next use, as a stopped server's node does.

    The kubelet, servers and Sentinels are exempt: it keeps its data and its cluster. Raises SimError.
    """
    with ExitStack() as undo:
        yield begin_refusing(platform, workload, undo)


def begin_refusing(platform: Deployed, workload: Workload, undo: ExitStack) -> str:
    """Refuses its clients as :func:`refusing`, until ``undo`` is closed. Returns the evidence."""
    ports = tcp_ports(platform, workload)
    peers = _peer_addresses(platform, workload)
    pods = platform.view.ready_pods(workload)
    open_ports = [
        (pod, port) for pod in pods for port in ports if not platform.relay.refusal(pod["status"]["podIP"], port)
    ]
    if not open_ports:
        raise NoOpenPortError("none of its ports accepted a TCP connection before the drill")
    for pod in pods:
        undo.callback(_remove_rules, platform, workload, pod)
        run_in_network(
            platform, pod, ("nft", "-f", "-"), _reset_script(ports, peers | _gateway_addresses(platform, pod))
        )
    for pod, port in open_ports:
        if not platform.relay.refusal(pod["status"]["podIP"], port):
            raise RigError(f"Port {port} of {name_of(pod)} still accepts connections.")
    return f"{', '.join(map(name_of, pods))} refused and reset the applications' connections"


def tcp_ports(platform: Deployed, workload: Workload) -> list[int]:
    """The target ports of its Services, and then those of its servers."""
    services = [service for service in platform.inventory.services if service.leads_to(workload)]
    service_ports = [port for service in services for port in service.ports if port.protocol == "TCP"]
    ports = sorted({number for port in service_ports if (number := port.target_in(workload))})
    return ports + [server.port for server in platform.servers_in(workload) if server.port not in ports]


def _peer_addresses(platform: Deployed, workload: Workload) -> set[str]:
    """The addresses of its own pods and its operator's, and of all servers and Sentinels."""
    servers = [peer for peer in platform.workloads if not is_program(peer, platform.inventory)]
    pods = [
        pod
        for peer in (workload, *servers, *platform.operators.get(workload.id, ()))
        for pod in platform.view.pods(peer)
    ]
    return {address for pod in pods if (address := pod["status"].get("podIP"))}


def _reset_script(ports: Collection[int], exempt: Collection[str]) -> str:
    """The nftables script that resets connections to these ports, except those from the ``exempt`` addresses.

    An open connection is reset on the server's side first, or a transaction there would keep its locks.
    """
    numbers = ", ".join(map(str, ports))
    addresses = ", ".join(sorted(exempt))
    reject = "reject with tcp reset"
    new = f"ip saddr != {{ {addresses} }} tcp dport {{ {numbers} }} tcp flags & (syn|ack) == syn {reject}"
    used = f"ip daddr != {{ {addresses} }} tcp sport {{ {numbers} }} tcp flags & rst == 0 {reject}"
    return creation_script(REFUSING_TABLE, [NftablesRule("input", (), new), NftablesRule("output", (), used)])


def _gateway_addresses(platform: Deployed, pod: Object) -> set[str]:
    """The addresses of the pod's gateway, from which the kubelet's probes come."""
    return set(re.findall(r"via (\S+)", run_in_network(platform, pod, ("ip", "-4", "route", "show", "default"))))


def _remove_rules(platform: Deployed, workload: Workload, pod: Object) -> None:
    """Lets the pod accept connections again, if it is still there."""
    if uid_of(pod) in map(uid_of, platform.view.pods(workload)):
        run_in_network(platform, pod, ("nft", "-f", "-"), deletion_script(REFUSING_TABLE))


def run_in_network(platform: Deployed, pod: Object, argv: Sequence[str], stdin: str = "") -> str:
    """Runs a network tool in the pod's network namespace, and returns its output. Raises RigError."""
    code, output = platform.cluster.in_network(pod, argv, stdin)
    if code:
        raise RigError(
            f"{argv[0]} failed in the network of {name_of(pod)}.", evidence=output[-300:], next_step="sim doctor"
        )
    return output
