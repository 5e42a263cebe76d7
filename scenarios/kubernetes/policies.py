"""Tries every connection between some pods with the rendered labels and ports, under the rendered NetworkPolicies."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

from sim.checks import operations as ops
from sim.cluster.resources import Object, name_of, namespace_of
from sim.history import Outcome
from sim.manifests.read.policies import load_manifests
from sim.policies.matching import resolve
from sim.policies.objects import Protocol
from sim.policies.verdict import Oracle
from sim.scenario import ScenarioContext
from sim.support.waiting import poll
from sim.topology.plan.pod_labels import APP, CACHE, COMPONENT, DATABASE, GATEWAY, MICROSERVICE, OBJECT_STORE

from .checks.policies import AT_START, NO_POLICIES, OPEN, PUT_BACK
from .pods import container_of, largest_environment, python_in, ready_pods, small, start
from .scratch import Scratch, scratch

_PODS_OF_A_COMPONENT = {GATEWAY: 1, MICROSERVICE: 2, DATABASE: 1, CACHE: 1, OBJECT_STORE: 1}
_FOLLOWED_S = 60.0
# The kernel completes a handshake by itself, so nothing has to accept, and a busy machine delays none.
_LISTEN = """import signal, socket, sys
servers = [socket.create_server(("", int(port)), backlog=4096) for port in sys.argv[1:]]
signal.pause()"""
_CONNECT = """import json, socket, sys, threading
found = {}
def connect(target):
    address, port = target.split(":")
    try:
        socket.create_connection((address, int(port)), timeout=2).close()
        found[target] = "open"
    except OSError as error:
        found[target] = str(error)
threads = [threading.Thread(target=connect, args=(target,)) for target in sys.argv[1:]]
for thread in threads: thread.start()
for thread in threads: thread.join()
print(json.dumps(found))"""

_Edge = tuple[str, str, int]
"""Source, destination and port."""


def try_connections(context: ScenarioContext) -> None:
    with scratch(context, largest_environment(context.topology)) as place:
        listeners = [_listener(context, deployment) for deployment in _chosen(place)]
        namespaces = set(map(namespace_of, listeners))
        policies = [each for each in place.of_kind("NetworkPolicy") if namespace_of(each) in namespaces]
        place.open(sorted(namespaces))
        place.create(policies)
        start(place, listeners)
        pods = {name_of(each): ready_pods(context, each)[0] for each in listeners}
        allowed = _allowed(place, listeners)
        _record(context, allowed, _followed(context, pods, allowed), phase=AT_START)
        place.delete(policies)
        _record(context, allowed, _followed(context, pods, dict.fromkeys(allowed, True)), control=NO_POLICIES)
        place.create(policies)
        _record(context, allowed, _followed(context, pods, allowed), phase=PUT_BACK)


def _chosen(place: Scratch) -> list[Object]:
    """By name, so the database is the first service's own and the second's neighbour."""
    deployments = sorted(place.of_kind("Deployment"), key=name_of)
    return [
        deployment
        for component, most in _PODS_OF_A_COMPONENT.items()
        for deployment in [each for each in deployments if each["metadata"]["labels"].get(COMPONENT) == component][
            :most
        ]
    ]


def _ports(deployment: Object) -> list[int]:
    return [port["containerPort"] for port in container_of(deployment)["ports"]]


def _listener(context: ScenarioContext, deployment: Object) -> Object:
    ports = _ports(deployment)
    found = small(context, deployment, _LISTEN, *map(str, ports))
    found["spec"]["replicas"] = 1
    container_of(found)["readinessProbe"] = {"tcpSocket": {"port": ports[-1]}, "periodSeconds": 2}
    return found


def _allowed(place: Scratch, listeners: Sequence[Object]) -> dict[_Edge, bool]:
    """By the rig's own reading of the overlay, which ``isolation/*`` holds against the document."""
    cluster = load_manifests(place.context.cluster.overlay(place.environment)).cluster
    oracle, pods = Oracle(resolve(cluster)), {pod.labels.get(APP): pod for pod in cluster.pods}
    return {
        (source, name_of(destination), port): oracle.decide(
            pods[source], pods[name_of(destination)], Protocol.TCP, port
        ).allowed
        for source in map(name_of, listeners)
        for destination in listeners
        if source != name_of(destination)
        for port in _ports(destination)
    }


def _connect(context: ScenarioContext, pods: Mapping[str, Object], edges: Mapping[_Edge, bool]) -> dict[_Edge, str]:
    """Edge → ``open``, or the error."""

    def from_pod(source: str) -> dict[_Edge, str]:
        targets = {f"{pods[edge[1]]['status']['podIP']}:{edge[2]}": edge for edge in edges if edge[0] == source}
        answers = json.loads(python_in(context, pods[source], _CONNECT, *targets))
        return {edge: answers[target] for target, edge in targets.items()}

    with ThreadPoolExecutor(len(pods)) as pool:
        return {edge: answer for answers in pool.map(from_pod, pods) for edge, answer in answers.items()}


def _followed(context: ScenarioContext, pods: Mapping[str, Object], allowed: Mapping[_Edge, bool]) -> dict[_Edge, str]:
    """Kubernetes does not say when a policy is in force, for a new pod or after a change."""
    return poll(
        lambda: _connect(context, pods, allowed),
        context.clock,
        deadline_s=_FOLLOWED_S,
        satisfied=lambda found: all((found[edge] == OPEN) == allowed[edge] for edge in allowed),
        poll_s=2.0,
    )


def _record(context: ScenarioContext, allowed: Mapping[_Edge, bool], found: Mapping[_Edge, str], **when: str) -> None:
    edges = [{"edge": "{} → {}:{}".format(*edge), "allowed": allowed[edge], "answer": found[edge]} for edge in allowed]
    context.record(ops.POD_CONNECTIONS, "pods", Outcome.OK, actor="rig", edges=edges, **when)
