"""Step 4: whether each host name in a pod's environment resolves there, and accepts a connection from there."""

from __future__ import annotations

import difflib
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.facts import Facts, Problem
from sim.history import Observation
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import HostReference
from sim.manifests.read.values import entries
from sim.not_checked import NotChecked
from sim.result import Details, Place, Result, Rule, Severity, Step
from sim.servers.stores import STORES
from sim.stacks.probing.model import Reach
from sim.support.wording import counted, listed
from sim.verify.checks.isolated.connections import canary_doubt
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.rule_names import HOST_ASPECTS
from sim.verify.checks.subjects import Subjects, container_named, is_shared
from sim.verify.events.isolation import HostName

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
    fix="Correct the Service's name, namespace or port in the variable, or allow the connection and DNS in the "
    "NetworkPolicies.",
)
_MIN_NAME_SIMILARITY = 0.75


@dataclass(frozen=True, slots=True)
class _Diagnosis:
    """Why a host was not reached. Without a ``problem``, it is not known whether anything is wrong."""

    what: str
    problem: Problem | None = None
    fix: str = ""
    is_certain: bool = True
    """The problem is the fault of the manifests, even if more is deployed beside them."""
    not_checked: NotChecked | None = None
    """Why nothing could be known on this cluster."""


def judge_needs(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """The results of the host names. One in a ConfigMap or Secret that several pods take whole is reported there."""
    if canary_doubt(observations):
        return
    subjects = Subjects(inventory)
    shared = is_shared(observations)
    reached: dict[str, list[str]] = defaultdict(list)
    unreached: dict[tuple[str, str, _Diagnosis], list[HostReference]] = defaultdict(list)
    for lookup in HostName.all_in(observations):
        host = inventory.hosts[lookup.number]
        if diagnosis := _diagnose(lookup, host, subjects, shared=shared):
            subject = lookup.target if _is_used(host) or host.source is None else str(host.source)
            unreached[subject, host.variable, diagnosis].append(host)
        else:
            reached[lookup.target].append(lookup.variable)
    for (subject, _, diagnosis), hosts in unreached.items():
        yield _unreached(subject, diagnosis, hosts, subjects)
    for workload, variables in reached.items():
        message = f"{counted(len(variables), 'host')} resolved and reached: {listed(variables)}."
        yield UNREACHABLE.passed(workload, message, place=subjects.place(workload))
    if outside := [host.variable for host in inventory.hosts if not host.in_cluster]:
        yield UNREACHABLE.unknown(
            "", f"Hosts outside the cluster were not tested: {listed(outside)}.", **not_checked(NotChecked.OUTSIDE)
        )


def _diagnose(lookup: HostName, host: HostReference, subjects: Subjects, *, shared: bool) -> _Diagnosis | None:
    """What is wrong or unknown about that host; None if it was reached."""
    ends = [str(workload.id) for workload in (host.workload, *host.targets)]
    if limit := _limit_of_sim(lookup, foreign_policy="" if shared else subjects.foreign_policy(ends)):
        return limit
    return None if lookup.is_ok else _why_unreachable(lookup, host, subjects)


def _why_unreachable(lookup: HostName, host: HostReference, subjects: Subjects) -> _Diagnosis:
    if lookup.resolved is Reach.DROPPED:
        fix = "Allow egress to kube-dns in kube-system, on port 53 of UDP and TCP."
        return _Diagnosis("DNS does not answer", Problem.DNS_BLOCKED, fix)
    if lookup.resolved is Reach.NAME_NOT_FOUND:
        return _why_not_found(lookup, host, subjects)
    if lookup.reach == Reach.DROPPED:
        fix = "Allow it in NetworkPolicies: egress at this pod, and ingress at its target."
        return _Diagnosis("the policies drop the connection", Problem.CONNECTION_DROPPED, fix)
    if lookup.reach == Reach.REFUSED:
        return _why_refused(lookup, host)
    return _Diagnosis(f"it could not be tried ({lookup.reach or lookup.resolved})")


def _limit_of_sim(lookup: HostName, foreign_policy: str) -> _Diagnosis | None:
    if lookup.udp and lookup.resolved is Reach.CONNECTED:
        return _Diagnosis("the name resolves; its port is UDP, which was not tested", not_checked=NotChecked.PROTOCOL)
    if lookup.mesh and lookup.is_ok:
        what = f"the name resolves; only the proxy of {lookup.mesh} is known to have answered"
        return _Diagnosis(what, not_checked=NotChecked.PROTOCOL)
    if lookup.by_operator and not lookup.is_ok:
        what = "an operator would create it, and this cluster does not have that operator"
        return _Diagnosis(what, not_checked=NotChecked.NO_OPERATOR)
    if foreign_policy and Reach.DROPPED in {lookup.resolved, lookup.reach}:
        what = f"it is blocked here, but {foreign_policy} may allow it, and this cluster ignores that"
        return _Diagnosis(what, not_checked=NotChecked.NO_OPERATOR)
    return None


def _why_not_found(lookup: HostName, host: HostReference, subjects: Subjects) -> _Diagnosis:
    if host.service is not None and lookup.target_runs:
        fix = "Use only the names of pods that exist."
        return _Diagnosis("its Service has no pod of that name", Problem.POD_NAME_NOT_FOUND, fix)
    if host.service is not None:  # a headless Service has records only while its pods are ready
        return _Diagnosis("its Service has no ready pod")
    name, namespace, *_ = (*host.host.split("."), host.workload.namespace)
    for service in subjects.inventory.services:
        if service.id.name == name and service.workloads:
            fix = f"Add the namespace to the host name: {name}.{service.id.created_in}."
            return _Diagnosis("the name does not resolve", Problem.NAME_NOT_FOUND, fix)
    fix = "Add a Service of that name, correct the name, or remove the variable."
    if host.port in {store.port for store in STORES.values() if store.managed}:
        fix += " If that server is installed apart, list it under supply.servers in sim.toml."
    is_certain = namespace == host.workload.namespace and _is_meant_as_host(host, subjects)
    return _Diagnosis("the name does not resolve", Problem.NAME_NOT_FOUND, fix, is_certain=is_certain)


def _is_meant_as_host(host: HostReference, subjects: Subjects) -> bool:
    """Whether it has a port, is in a URL, or nearly names a Service. A bare word may choose a mode or a program."""
    if host.port or "." in host.host or host.variable.upper().endswith(("URL", "URI", "DSN")):
        return True
    return bool(similar_service(host.host, subjects.inventory))


def similar_service(name: str, inventory: Inventory) -> str:
    """A Service that shares a word with the name, or is spelt nearly the same; empty if there is none."""
    services = [service.id.name for service in inventory.services]
    words = set(name.split("-"))
    sharing = [service for service in services if words.intersection(service.split("-"))]
    similar = sharing or difflib.get_close_matches(name, services, cutoff=_MIN_NAME_SIMILARITY)
    return similar[0] if similar else ""


def _why_refused(lookup: HostName, host: HostReference) -> _Diagnosis:
    service = host.service
    ports = [port.number for port in service.ports] if service and not service.headless else []
    if ports and host.port and host.port not in ports:
        fix = f"Use a port that the Service has: {listed(map(str, ports))}."
        return _Diagnosis("its Service has no such port", Problem.SERVICE_LACKS_PORT, fix)
    if not host.targets:
        fix = "Correct the Service's selector."
        return _Diagnosis("its Service selects none of these pods", Problem.SERVICE_WITHOUT_PODS, fix, is_certain=False)
    if not lookup.target_runs:
        return _Diagnosis("its target did not start")
    fix = "Set the Service's targetPort to the port on which the container listens."
    is_certain = not lookup.target_is_stand_in
    return _Diagnosis("the connection is refused", Problem.CONNECTION_REFUSED, fix, is_certain=is_certain)


def _variables_in_env(host: HostReference) -> list[str]:
    """The names in its container's ``env``, without those from ``envFrom``."""
    container = container_named(host.workload, host.container)
    return [str(at(entry, "name")) for entry in entries(container.spec.get("env"))] if container else []


def _is_used(host: HostReference) -> bool:
    """Whether ``env`` has a variable of the same prefix. One that comes with a whole ConfigMap may never be read."""
    prefix = host.variable.partition("_")[0]
    return any(name.partition("_")[0] == prefix for name in _variables_in_env(host))


def _unreached(subject: str, diagnosis: _Diagnosis, hosts: Sequence[HostReference], subjects: Subjects) -> Result:
    """The result of one variable, which these ``hosts`` have in common."""
    first = hosts[0]
    variable = first.variable
    if first.source is not None and first.source.kind == "Secret":
        message = f"{variable}: {diagnosis.what}."
        facts = Facts(problem=diagnosis.problem, variable=variable)
    else:
        message = f"{variable} ({listed(map(_address, hosts))}): {diagnosis.what}."
        facts = Facts(problem=diagnosis.problem, variable=variable, host=min(host.host for host in hosts))
    evidence = f"tested from {listed(host.workload.name for host in hosts)}"
    details: Details = {"place": _place(first, subjects), "fix": diagnosis.fix, "facts": facts}
    if diagnosis.not_checked:
        details |= not_checked(diagnosis.not_checked)
    if diagnosis.problem is None:
        details["aspect"] = f"{variable}: {diagnosis.what}"
        return UNREACHABLE.unknown(subject, message, evidence, **details)
    details["aspect"] = f"{variable}: {HOST_ASPECTS[diagnosis.problem]}"
    details["severity"] = Severity.ERROR if diagnosis.is_certain and _is_used(first) else Severity.WARNING
    return UNREACHABLE.failed(subject, message, evidence, **details)


def _address(host: HostReference) -> str:
    return f"{host.host}:{host.port}" if host.port else host.host


def _place(host: HostReference, subjects: Subjects) -> Place:
    variables = _variables_in_env(host)
    container = container_named(host.workload, host.container)
    if container and host.variable in variables:
        return subjects.place(str(host.workload.id), *container.path, "env", variables.index(host.variable))
    return subjects.place(str(host.source), "data", host.variable)
