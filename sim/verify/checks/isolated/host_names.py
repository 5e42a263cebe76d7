"""Step 4: whether each host name in a pod's environment resolves there, and takes a connection from there."""

from __future__ import annotations

import difflib
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.backends.probing.model import Reach
from sim.facts import Facts, Problem
from sim.history import Observation, Outcome, only
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import HostReference
from sim.manifests.read.values import entries
from sim.result import Details, Origin, Place, Result, Rule, Severity, Step
from sim.support.wording import counted, listed
from sim.verify.checks.isolated.connections import canary_doubt
from sim.verify.checks.subjects import Subjects, container_named, is_shared
from sim.verify.events import operations as ops

UNREACHABLE = Rule(
    "host-unreachable",
    Step.ISOLATED,
    Severity.ERROR,
    "A pod cannot reach a host in its environment variables",
    promise="Pods reach the hosts in their environment variables",
    finds="From inside a pod, a host name in its environment does not resolve, or the connection is refused or "
    "times out. It is a warning for a name in a namespace that the manifests lack, for a bare word without a port "
    "or a similar Service, and for a variable from `envFrom` that the container may not use. Hosts outside the "
    "cluster or in `hostAliases`, the variables of Jobs, and UDP ports are not tested.",
    reason="The pod can be Ready and still fail every request that needs that host.",
    mend="Correct the Service's name, namespace or port in the variable, or allow the connection and DNS in the "
    "NetworkPolicies.",
)
ASPECTS = {
    Problem.DNS_BLOCKED: "DNS does not answer",
    Problem.NAME_NOT_FOUND: "the name does not resolve",
    Problem.POD_NAME_NOT_FOUND: "its Service has no pod of that name",
    Problem.CONNECTION_DROPPED: "the policies drop the connection",
    Problem.CONNECTION_REFUSED: "the connection is refused",
    Problem.SERVICE_LACKS_PORT: "its Service has no such port",
    Problem.SERVICE_WITHOUT_PODS: "its Service selects none of these pods",
}
"""Users accept findings by these words, in aspects and cause keys. They stay when the messages are reworded."""
_ALIKE = 0.75


@dataclass(frozen=True, slots=True)
class _Problem:
    """``certain``: it is the fault of the manifests, even if more is deployed beside them. None: nothing is known.

    ``beyond``: nothing could be known here.
    """

    what: str
    mend: str = ""
    certain: bool | None = True
    beyond: bool = False
    kind: Problem | None = None


def judge_needs(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """A variable of a ConfigMap or Secret that several pods take whole is reported once, there."""
    if canary_doubt(observations):
        return
    subjects, shared = Subjects(inventory), is_shared(observations)
    tried: dict[str, list[Observation]] = defaultdict(list)
    problems: dict[tuple[str, str, _Problem], list[HostReference]] = defaultdict(list)
    for seen in only(observations, ops.HOST_NAME):
        host = inventory.hosts[seen.detail["number"]]
        why = _why_not_checked(seen, "" if shared else subjects.foreign_policy(_ends(host)))
        if seen.outcome is Outcome.OK and not why:
            tried[seen.target].append(seen)
        else:
            problem = _Problem(why, certain=None, beyond=True) if why else _problem(seen, host, subjects)
            subject = seen.target if _is_used(host) or host.source is None else str(host.source)
            problems[subject, host.variable, problem].append(host)
    for (subject, variable, problem), hosts in problems.items():
        yield _result(subject, variable, problem, hosts, subjects)
    for workload, all_seen in tried.items():
        reached = [each.detail["variable"] for each in all_seen]
        message = f"{counted(len(reached), 'host')} resolved and reached: {listed(reached)}."
        yield UNREACHABLE.passed(workload, message, place=subjects.place(workload))
    if outside := [each.variable for each in inventory.hosts if not each.in_cluster]:
        message = f"Hosts outside the cluster were not tested: {listed(outside)}."
        yield UNREACHABLE.unknown("", message, origin=Origin.SIM, beyond_fidelity=True)


def _ends(host: HostReference) -> list[str]:
    return [str(each.id) for each in (host.workload, *host.targets)]


def _why_not_checked(seen: Observation, foreign_policy: str) -> str:
    detail = seen.detail
    if detail.get("udp") and detail["resolved"] == Reach.CONNECTED.value:
        return "the name resolves; its port is UDP, which was not tested"
    if detail.get("mesh") and seen.outcome is Outcome.OK:
        return f"the name resolves; only the proxy of {detail['mesh']} is known to have answered"
    if detail.get("by_operator") and seen.outcome is not Outcome.OK:
        return "an operator would create it, and this cluster does not have that operator"
    if foreign_policy and Reach.DROPPED.value in {detail["resolved"], detail["reach"]}:
        return f"it is blocked here, but {foreign_policy} may allow it, and this cluster ignores that"
    return ""


def _problem(seen: Observation, host: HostReference, subjects: Subjects) -> _Problem:
    if seen.detail["resolved"] == Reach.DROPPED.value:
        return _Problem(
            "DNS does not answer",
            "Allow egress to kube-dns in kube-system, on port 53 of UDP and TCP.",
            kind=Problem.DNS_BLOCKED,
        )
    if seen.detail["resolved"] == Reach.NAME_NOT_FOUND.value:
        return _not_found(seen, host, subjects)
    if seen.detail["reach"] == Reach.DROPPED.value:
        return _Problem(
            "the policies drop the connection",
            "Allow it in NetworkPolicies: egress at this pod, and ingress at its target.",
            kind=Problem.CONNECTION_DROPPED,
        )
    if seen.detail["reach"] != Reach.REFUSED.value:
        return _Problem(f"it could not be tried ({seen.detail['reach'] or seen.detail['resolved']})", certain=None)
    return _refused(seen, host)


def _not_found(seen: Observation, host: HostReference, subjects: Subjects) -> _Problem:
    if host.service is not None and seen.detail["target_runs"]:
        return _Problem(
            "its Service has no pod of that name",
            "Use only the names of pods that exist, or add replicas.",
            kind=Problem.POD_NAME_NOT_FOUND,
        )
    if host.service is not None:  # a headless Service has records only while its pods are ready
        return _Problem("its Service has no ready pod", certain=None)
    name, namespace, *_ = (*host.host.split("."), host.workload.namespace)
    if others := [
        each.id.created_in for each in subjects.inventory.services if each.id.name == name and each.workloads
    ]:
        return _Problem(
            "the name does not resolve",
            f"Add the namespace to the host name: {name}.{others[0]}.",
            kind=Problem.NAME_NOT_FOUND,
        )
    mend = "Add a Service of that name, correct the name, or remove the variable."
    certain = namespace == host.workload.namespace and _is_meant_as_host(host, subjects)
    return _Problem("the name does not resolve", mend, certain, kind=Problem.NAME_NOT_FOUND)


def _is_meant_as_host(host: HostReference, subjects: Subjects) -> bool:
    """A bare word may choose a mode or a program, unless it has a port, is in a URL, or nearly names a Service."""
    if host.port or "." in host.host or host.variable.upper().endswith(("URL", "URI", "DSN")):
        return True
    return bool(similar_service(host.host, subjects.inventory))


def similar_service(name: str, inventory: Inventory) -> str:
    """One that shares a word with the name, or is spelt nearly the same; empty if there is none."""
    names = [each.id.name for each in inventory.services]
    sharing = [each for each in names if set(name.split("-")) & set(each.split("-"))]
    return next(iter(sharing or difflib.get_close_matches(name, names, cutoff=_ALIKE)), "")


def _refused(seen: Observation, host: HostReference) -> _Problem:
    service = host.service
    ports = [each.number for each in service.ports] if service and not service.headless else []
    if ports and host.port and host.port not in ports:
        return _Problem(
            "its Service has no such port",
            f"Use a port that the Service has: {listed(map(str, ports))}.",
            kind=Problem.SERVICE_LACKS_PORT,
        )
    if not host.targets:
        return _Problem(
            "its Service selects none of these pods",
            "Correct the Service's selector.",
            certain=False,
            kind=Problem.SERVICE_WITHOUT_PODS,
        )
    if not seen.detail["target_runs"]:
        return _Problem("its target did not start", certain=None)
    mend = "Set the Service's targetPort to the port on which the container listens."
    return _Problem(
        "the connection is refused",
        mend,
        certain=not seen.detail["target_is_stand_in"],
        kind=Problem.CONNECTION_REFUSED,
    )


def _own_variables(host: HostReference) -> list[str]:
    container = container_named(host.workload, host.container)
    return [str(at(each, "name")) for each in entries(container.spec.get("env"))] if container else []


def _is_used(host: HostReference) -> bool:
    """A pod may get a variable with a whole ConfigMap and never read it, unless it has others of the same prefix."""
    prefix = host.variable.partition("_")[0]
    return any(name.partition("_")[0] == prefix for name in _own_variables(host))


def _result(
    subject: str, variable: str, problem: _Problem, hosts: Sequence[HostReference], subjects: Subjects
) -> Result:
    host = hosts[0]
    is_secret = host.source is not None and host.source.kind == "Secret"
    named = "" if is_secret else f" ({listed(f'{h.host}:{h.port}' if h.port else h.host for h in hosts)})"
    message = f"{variable}{named}: {problem.what}."
    evidence = f"tested from {listed(each.workload.name for each in hosts)}"
    details: Details = {
        "aspect": f"{variable}: {ASPECTS[problem.kind] if problem.kind else problem.what}",
        "place": _place(host, subjects),
        "mend": problem.mend,
        "facts": Facts(problem=problem.kind, variable=variable, host="" if is_secret else min(h.host for h in hosts)),
    }
    if problem.beyond:
        details |= {"origin": Origin.SIM, "beyond_fidelity": True}
    if problem.certain is None:
        return UNREACHABLE.unknown(subject, message, evidence, **details)
    details["severity"] = Severity.ERROR if problem.certain and _is_used(host) else Severity.WARNING
    return UNREACHABLE.failed(subject, message, evidence, **details)


def _place(host: HostReference, subjects: Subjects) -> Place:
    own, container = _own_variables(host), container_named(host.workload, host.container)
    if container and host.variable in own:
        return subjects.place(str(host.workload.id), *container.path, "env", own.index(host.variable))
    return subjects.place(str(host.source), "data", host.variable)
