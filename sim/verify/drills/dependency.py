"""What the drills on a dependency share: which go together, how long a fault is held, and how one is taken away."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from datetime import datetime

from sim.actions.faults.netfilter import Rule, creation_script, deletion_script
from sim.backends.kubernetes.resources import Object, name_of, uid_of
from sim.errors import RigError, SimError
from sim.history import Outcome
from sim.manifests.discover.containers import at
from sim.manifests.discover.dependencies import is_program, reachable
from sim.manifests.discover.model import Workload
from sim.manifests.discover.probes import probe_number, tolerated_s
from sim.servers.container import Container
from sim.support.waiting import poll
from sim.topology.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.view import CONTROLLERS, has_ended
from sim.verify.drills.drill import Attempt, Hit, Hits, Target
from sim.verify.drills.survey import Survey
from sim.verify.events import operations as ops

_SHORTEST_S, _LONGEST_S = 7.0, 120.0
"""The shortest is longer than sim's own requests wait, so that a program without a time-out shows."""
_MARGIN_S = 3.0
_TABLE = "sim_away"
_LIVENESS = "livenessProbe"


class NoOpenPortError(RigError):
    """Nothing can be taken away: the workload speaks UDP, or step 3 has reported its ports."""


def may_ask_others(container: Container) -> bool:
    """Whether its liveness probe could depend on another workload. A connection to its own port does not."""
    probe = container.spec.get(_LIVENESS)
    return bool(probe) and (not at(probe, "tcpSocket") or bool(at(probe, "tcpSocket", "host")))


def in_turns(survey: Survey, workloads: Sequence[Workload], _replaced: Collection[ObjectId]) -> list[Target]:
    """Servers go together unless one program uses both, so that each failure has one cause.

    Other programs are taken away together with each other, unless one needs the other.
    """
    edges = {str(known): list(map(str, needed)) for known, needed in survey.needs.items()}
    needs = {known: reachable(str(known), edges) for known in survey.needs}

    def conflict(one: Workload, other: Workload) -> bool:
        if str(one.id) in needs.get(other.id, ()) or str(other.id) in needs.get(one.id, ()):
            return True
        is_shared = any(one.id in needed and other.id in needed for needed in survey.needs.values())
        return is_shared and bool(survey.server_of(one) or survey.server_of(other))

    turns, targets = list[list[Workload]](), []
    for workload in sorted(workloads, key=lambda each: survey.server_of(each) is None):
        free = (number for number, turn in enumerate(turns) if not any(conflict(workload, each) for each in turn))
        if (number := next(free, len(turns))) == len(turns):
            turns.append([])
        turns[number].append(workload)
        clients = (each for each in survey.inventory.workloads if str(workload.id) in needs.get(each.id, ()))
        lasting = tuple(each for each in clients if not each.runs_to_completion and each.id != workload.id)
        pods = tuple(map(name_of, survey.view.ready_pods(workload)))
        targets.append(Target(workload, pods, turn=number, clients=lasting))
    return targets


def stands_alone(survey: Survey, workload: Workload) -> bool:
    """A server with one pod that no replica or sentinel watches: stopping it starts no failover."""
    members = (each.id for each in survey.inventory.workloads if not is_program(each, survey.inventory))
    is_watched = any(workload.id in survey.named[each] for each in members)
    return survey.server_of(workload) is not None and workload.replicas == 1 and not is_watched


def can_be_scaled_to_zero(survey: Survey, workload: Workload) -> bool:
    """And back, without a failover or the loss of its data."""
    policy = at(survey.view.controller(workload), "spec", "persistentVolumeClaimRetentionPolicy", "whenScaled")
    if workload.id.kind not in {"Deployment", "StatefulSet"} or policy == "Delete":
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


def hold(attempt: Attempt, fault: Callable[[Workload], AbstractContextManager[str]]) -> Hits:
    """Keeps ``fault`` on all targets for longer than their clients' liveness probes tolerate.

    ``fault`` yields its evidence, and raises SimError unless it has taken effect.
    """
    platform, recorder, hits = attempt.platform, attempt.recorder, dict[ObjectId, Hit]()
    running = {each.id for each in platform.running()}
    with ExitStack() as faults:
        for workload in attempt.workloads:
            began_s = recorder.clock.now_s()
            try:
                hits[workload.id] = Hit(began_s, faults.enter_context(fault(workload)), lambda: True)
            except SimError as error:
                refusal = f"{error.what} {error.evidence}".strip()
                hits[workload.id] = Hit(began_s, "", lambda: True, refusal, left_out=isinstance(error, NoOpenPortError))
        held = [each for each in attempt.targets if not hits[each.workload.id].refusal]
        needed = {one.id: _needed_s(platform, one) for each in held for one in each.clients if one.id in running}
        outlasted = [each for own in needed.values() for each in own.values() if each + _MARGIN_S <= _LONGEST_S]
        from_s, lasts_s = recorder.clock.now_s(), max([_SHORTEST_S, *(each + _MARGIN_S for each in outlasted)])
        platform.say(f"{recorder.part}: for {lasts_s:.0f} s")
        poll(attempt.check, recorder.clock, deadline_s=lasts_s if held else 0.0, poll_s=0.25)
        for each in held:
            recorder.record(
                ops.HELD,
                str(each.workload.id),
                Outcome.OK,
                held_s=round(recorder.clock.now_s() - from_s, 2),
                clients={str(one.id): needed[one.id] for one in each.clients if one.id in needed},
            )
    return hits


def _needed_s(platform: Deployed, client: Workload) -> dict[str, float]:
    """By container: how long a fault must last for its liveness probe to act. A young one is not probed yet."""
    states = [each for pod in platform.view.pods(client) for each in pod["status"].get("containerStatuses", ())]
    starts = [
        datetime.fromisoformat(at_s) for each in states if (at_s := each["state"].get("running", {}).get("startedAt"))
    ]
    age_s = time.time() - max(starts).timestamp() if starts else 0.0

    def needed_s(container: Container) -> float:
        """One that only connects to its own port is watched too, but no fault is held longer for it."""
        delay_s = max(0, probe_number(container, _LIVENESS, "initialDelaySeconds") - age_s)
        return round(tolerated_s(container, _LIVENESS) + delay_s, 1) if may_ask_others(container) else 0.0

    runs = platform.provided.get(client.id, {})
    return {each.name: needed_s(each) for each in client.containers if each.spec.get(_LIVENESS) and runs.get(each.name)}


@contextmanager
def refusing(platform: Deployed, workload: Workload) -> Iterator[str]:
    """Its pods refuse new connections, and reset each open one when it is next used, as a stopped server's node does.

    The kubelet, servers and Sentinels are exempt: it keeps its data and its cluster. Raises SimError.
    """
    view, services = platform.view, platform.inventory.services
    own = (each for each in services if any(one.id == workload.id for one in each.workloads))
    ports = sorted(
        {port for each in own for one in each.ports if one.protocol == "TCP" and (port := one.target_in(workload))}
    )
    ports += [
        each.port for each in platform.real_servers() if each.workload.id == workload.id and each.port not in ports
    ]
    members = [workload, *(each for each in platform.workloads if not is_program(each, platform.inventory))]
    peers = {address for each in members for pod in view.pods(each) if (address := pod["status"].get("podIP"))}
    pods = view.ready_pods(workload)
    open_ports = [
        (pod, port) for pod in pods for port in ports if not platform.relay.refusal(pod["status"]["podIP"], port)
    ]
    if not open_ports:
        raise NoOpenPortError("none of its ports accepted a TCP connection before the drill")
    with ExitStack() as undo:
        for pod in pods:
            undo.callback(_admit, platform, workload, pod)
            _run(platform, pod, ("nft", "-f", "-"), _rules(ports, peers | _node_address(platform, pod)))
        for pod, port in open_ports:
            if not platform.relay.refusal(pod["status"]["podIP"], port):
                raise RigError(f"Port {port} of {name_of(pod)} still accepts connections.")
        yield f"{', '.join(map(name_of, pods))} refused and reset the applications' connections"


def _rules(ports: Collection[int], exempt: Collection[str]) -> str:
    """An open connection is reset on the server's side first, or a transaction there would keep its locks."""
    numbers, addresses, reject = ", ".join(map(str, ports)), ", ".join(sorted(exempt)), "reject with tcp reset"
    new = f"ip saddr != {{ {addresses} }} tcp dport {{ {numbers} }} tcp flags & (syn|ack) == syn {reject}"
    used = f"ip daddr != {{ {addresses} }} tcp sport {{ {numbers} }} tcp flags & rst == 0 {reject}"
    return creation_script(_TABLE, [Rule("input", (), new), Rule("output", (), used)])


def _node_address(platform: Deployed, pod: Object) -> set[str]:
    """The kubelet's probes come from the pod's gateway."""
    return set(re.findall(r"via (\S+)", _run(platform, pod, ("ip", "-4", "route", "show", "default"))))


def _admit(platform: Deployed, workload: Workload, pod: Object) -> None:
    if uid_of(pod) in map(uid_of, platform.view.pods(workload)):
        _run(platform, pod, ("nft", "-f", "-"), deletion_script(_TABLE))


def _run(platform: Deployed, pod: Object, argv: Sequence[str], stdin: str = "") -> str:
    code, output = platform.cluster.in_network(pod, argv, stdin)
    if code:
        raise RigError(
            f"{argv[0]} failed in the network of {name_of(pod)}.", evidence=output[-300:], next_step="sim doctor"
        )
    return output
