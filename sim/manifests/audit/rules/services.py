"""Finds Services, routes and monitors that lead to nothing, or to the wrong pods."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, Data, members
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.discover.connections.spelling import misspelling_of
from sim.manifests.discover.containers import at
from sim.manifests.discover.permissions import may_create_pods
from sim.manifests.pods import label_values
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.values import labels, mapping, selector, texts
from sim.policies.label_index import LabelIndex
from sim.policies.objects import LabelSelector
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId

_SELECTOR = ("spec", "selector")
_ANYWHERE = "*"
_OF_THE_API_SERVER = {"component": "apiserver", "provider": "kubernetes"}
"""The labels of the Service ``kubernetes``, which every cluster has."""


@dataclass(frozen=True, slots=True)
class RouteBackend:
    """A Service that a route names, and the number or name of its port."""

    route: ObjectId
    path: FieldPath
    namespace: str
    name: str
    port: Plain


def backends(audited: Audited) -> Iterator[RouteBackend]:
    for known, data in audited.of("Ingress"):
        found = [(("spec", "defaultBackend"), at(data, "spec", "defaultBackend"))]
        entries = [((*path, "backend"), route.get("backend")) for path, _, route in ingress_paths(data)]
        for path, backend in (*found, *entries):
            name = at(backend, "service", "name")
            port = mapping(at(backend, "service", "port"))
            if name and port.get("name") != "use-annotation":  # an action of AWS's load balancer
                yield RouteBackend(
                    route=known,
                    path=(*path, "service"),
                    namespace=known.created_in,
                    name=str(name),
                    port=port.get("number") or port.get("name"),
                )
    for kinds, outer, inner in (
        (("IngressRoute", "IngressRouteTCP"), "routes", "services"),
        (("HTTPRoute", "GRPCRoute", "TCPRoute", "TLSRoute"), "rules", "backendRefs"),
    ):
        for known, data in audited.of(*kinds):
            for path, reference in (
                found for where, rule in members(data, (), "spec", outer) for found in members(rule, where, inner)
            ):
                if reference.get("kind", "Service") == "Service" and "@" not in str(reference.get("name")):
                    namespace = str(reference.get("namespace") or known.created_in)
                    yield RouteBackend(
                        route=known,
                        path=path,
                        namespace=namespace,
                        name=str(reference.get("name")),
                        port=reference.get("port"),
                    )


def ingress_paths(data: Data) -> Iterator[tuple[FieldPath, Plain, Data]]:
    for where, rule in members(data, (), "spec", "rules"):
        yield from ((path, rule.get("host"), route) for path, route in members(rule, where, "http", "paths"))


def monitor_targets(audited: Audited) -> Iterator[tuple[ObjectId, Data, Sequence[ObjectId] | None]]:
    """Yields each monitor with the Services or workloads that it selects; None if they may be anywhere else."""
    services = [(known, labels(at(data, "metadata", "labels"))) for known, data in audited.of("Service")]
    pods = [(workload.id, workload.labels) for workload in audited.pods.workloads]
    present = {_ANYWHERE, *(known.created_in for known in audited.objects)}
    for kind, targets in (("ServiceMonitor", services), ("PodMonitor", pods)):
        index = LabelIndex((place, own, known) for known, own in targets for place in (known.created_in, _ANYWHERE))
        for known, data in audited.of(kind):
            wanted = selector(at(data, *_SELECTOR))
            scope = mapping(at(data, "spec", "namespaceSelector"))
            namespaces = [_ANYWHERE] if scope.get("any") else texts(scope.get("matchNames"))
            if not namespaces or not known.namespace:  # without one it goes where the objects beside it go
                namespaces.append(known.created_in)
            selected = [workload for namespace in namespaces for workload in index.select(namespace, wanted)]
            elsewhere = any(
                namespace not in present or audited.pods.made_elsewhere(namespace, wanted) for namespace in namespaces
            )
            elsewhere |= wanted.matches(_OF_THE_API_SERVER)
            yield known, data, None if elsewhere and not selected else selected


def _routed_by_a_mesh(audited: Audited) -> Iterator[str]:
    """The names of the Services whose traffic goes to other Services, so that they need no pods."""
    for _, data in audited.of("TrafficSplit"):
        yield str(at(data, "spec", "service"))
    for _, data in audited.of("VirtualService"):
        targets = str([at(data, "spec", key) for key in ("http", "tcp", "tls")])
        names = (host.partition(".")[0] for host in texts(at(data, "spec", "hosts")))
        yield from (name for name in names if not re.search(rf"'host': '{re.escape(name)}[.']", targets))
    for known, data in audited.of("ServiceProfile"):
        if at(data, "spec", "dstOverrides"):
            yield known.name.partition(".")[0]
    for _, data in audited.of("HTTPRoute", "GRPCRoute"):
        parents = (parent for _, parent in members(data, (), "spec", "parentRefs"))
        yield from (str(parent.get("name")) for parent in parents if parent.get("kind") == "Service")


def _without_pods(audited: Audited) -> Iterator[Remark]:
    routed = set(_routed_by_a_mesh(audited))
    for known, (wanted, selected) in (entry for entry in audited.selecting.items() if entry[0].name not in routed):
        # Whatever else is deployed, it was written for the workload of its name.
        named = (audited.workloads.get((known.created_in, kind, known.name)) for kind in ("Deployment", "StatefulSet"))
        is_plain = any(named) and not audited.pods.made_by_operator(known.created_in, "Service", known.name)
        if not selected and (is_plain or not audited.pods.made_elsewhere(known.created_in, wanted)):
            is_typo = is_plain or _is_meant_for_a_workload(known, wanted, audited)
            creator = "" if is_typo else _creator_of_pods(known, audited)
            is_expected = bool(creator) or (not is_typo and _stands_alone(known, audited))
            doubtful = is_expected or audited.may_be_for_another(known, known.name)
            facts = Facts.about(wanted)
            message = f"no workload here has the labels {wanted}" + (
                f", but {creator} may create pods" if creator else ""
            )
            remark = Remark(known, message, _SELECTOR, doubtful=doubtful, expected=is_expected, facts=facts)
            if is_plain or _misspells_a_workload(known, wanted, audited):
                yield remark
            else:
                remark = audited.unless_operated(remark, known.created_in, *label_values(wanted))
                yield replace(remark, expected=remark.expected and not is_typo)


def _misspells_a_workload(service: ObjectId, wanted: LabelSelector, audited: Audited) -> bool:
    beside = [workload.name for workload in audited.without_service if workload.namespace == service.created_in]
    return any(misspelling_of(value, beside) for value in label_values(wanted))


def _is_meant_for_a_workload(service: ObjectId, wanted: LabelSelector, audited: Audited) -> bool:
    """Whether it nearly names one that has ports and no Service, or selects one in another namespace."""
    values = [service.name, *(value for _, value in wanted.match_labels)]
    for workload in audited.without_service:
        is_named = service.name.startswith(workload.name) or misspelling_of(workload.name, values)
        has_ports = any(container.ports for container in workload.containers)
        if wanted.matches(workload.labels) or (workload.namespace == service.created_in and is_named and has_ports):
            return True
    return False


def _stands_alone(service: ObjectId, audited: Audited) -> bool:
    """Whether it has a folder of its name, without a workload: the application's own repository may have that."""
    manifests = audited.found.manifests
    part = manifests[service].part
    others = {manifests[workload.id].part for workload in audited.pods.workloads}
    return bool(others) and part not in others and part.name in service.name


def _creator_of_pods(service: ObjectId, audited: Audited) -> str:
    """Names a workload beside it that may create its pods."""
    part = audited.found.manifests[service].part
    beside = (workload for workload in audited.templates if audited.found.manifests[workload.id].part == part)
    return next(
        (resource.name for resource in beside if may_create_pods(audited.inventory, resource, service.created_in)), ""
    )


def _selects_job(audited: Audited) -> Iterator[Remark]:
    for known, (_, selected) in audited.selecting.items():
        jobs = [workload for workload in selected if workload.id.kind in {"Job", "CronJob"}]
        if jobs and len(jobs) < len(selected):
            ports = audited.services[known.created_in, known.name].ports
            # A pod without the named port is no endpoint.
            for job in jobs:
                if not any(port.target_in(job) for port in ports):
                    continue
                facts = Facts.about(job.id)
                yield Remark(known, f"the pods of {job.id} get a share of its traffic", _SELECTOR, facts=facts)
    for known, spec, selected in audited.pods.under_budgets():
        if isinstance(spec.get("minAvailable"), int) and not all(workload.runs_to_completion for workload in selected):
            for job in (workload for workload in selected if workload.id.kind in {"Job", "CronJob"}):
                facts = Facts.about(job.id)
                yield Remark(known, f"the pods of {job.id} count as available replicas", _SELECTOR, facts=facts)


def _backend_missing(audited: Audited) -> Iterator[Remark]:
    for backend in backends(audited):
        if (backend.namespace, backend.name) not in audited.services and not audited.pods.named_by_operator(
            backend.namespace, backend.name
        ):
            facts = audited.absence_facts("Service", backend.name)
            message = audited.absence("Service", backend.name)
            is_expected = not facts.values and _may_be_installed_apart(backend, audited)
            remark = Remark(backend.route, message, (*backend.path, "name"), facts=facts, expected=is_expected)
            names = backend.name, re.sub("-(?:service|svc)$", "", backend.name)
            for workload in audited.without_service:
                # One that was exported from a cluster has left its Service there.
                is_exported = at(audited.objects[workload.id], "metadata", "resourceVersion")
                if (
                    workload.namespace == backend.namespace
                    and workload.name in names
                    and not (facts.values or is_exported)
                ):
                    message = f"{remark.message}, and none selects {workload.id.kind} {workload.name}"
                    fix = f"Add a Service named {backend.name} that selects its pods."
                    remark = replace(remark, message=message, breaks=True, fix=fix)
            yield remark if remark.breaks else audited.unless_operated(remark, backend.namespace, backend.name)


def _may_be_installed_apart(backend: RouteBackend, audited: Audited) -> bool:
    """Whether it may be a chart's dependency, or the route leads into another namespace, of which nothing runs here."""
    if audited.may_be_of_a_dependency(backend.route, backend.name):
        return True
    is_elsewhere = backend.namespace != backend.route.created_in
    return is_elsewhere and all(workload.namespace != backend.namespace for workload in audited.pods.workloads)


def _monitor_idle(audited: Audited) -> Iterator[Remark]:
    for known, data, selected in monitor_targets(audited):
        if selected is not None and not selected:
            what = "pod" if known.kind == "PodMonitor" else "Service"
            wanted = selector(at(data, *_SELECTOR))
            remark = Remark(known, f"no {what} here has the labels {wanted}", _SELECTOR, facts=Facts.about(wanted))
            yield audited.unless_operated(remark, known.created_in, *label_values(wanted))


def _taken(audited: Audited) -> Iterator[Remark]:
    first: dict[object, ObjectId] = {}
    for known, data in audited.of("Service"):
        for path, port in members(data, (), "spec", "ports"):
            number = port.get("nodePort")
            if number and first.setdefault(str(number), known) != known:
                facts = Facts.about(number, first[str(number)])
                yield Remark(
                    known, f"nodePort {number} is that of {first[str(number)]}", (*path, "nodePort"), facts=facts
                )
    for known, data in audited.of("Ingress"):
        annotations = labels(at(data, "metadata", "annotations"))
        controller = at(data, "spec", "ingressClassName") or annotations.get("kubernetes.io/ingress.class")
        for path, host, rule in ingress_paths(data) if not any("canary" in key for key in annotations) else ():
            route = str(controller), str(host), str(rule.get("path") or "/"), rule.get("pathType") == "Exact"
            if host and first.setdefault(route, known) != known:
                facts = Facts.about(host, route[2], first[route])
                yield Remark(
                    known, f"{host}{route[2]} is also a route of {first[route]}", path, doubtful=True, facts=facts
                )


def _governing(audited: Audited) -> Iterator[Remark]:
    for known, data in audited.of("StatefulSet"):
        name = at(data, "spec", "serviceName")
        workload = audited.workloads.get((known.created_in, known.kind, known.name))
        if name and workload and workload.replicas > 1 and (known.created_in, str(name)) not in audited.services:
            facts = audited.absence_facts("Service", name)
            yield Remark(known, audited.absence("Service", name), ("spec", "serviceName"), facts=facts)


RULES = (
    AuditRule(
        "service-without-pods",
        Severity.ERROR,
        "A Service selects no pods",
        finds="A Service's selector matches no pod template in its namespace. Pods that an operator is known to "
        "create count, as by a label in its API group's domain, and so do those that an Application or a HelmRelease "
        "may install there. It is a note if a workload beside it has the permission to create pods there, if the "
        "Service has a folder of its own without a workload, or if the labels resemble the name of an unknown "
        "operator's resource.",
        reason="The Service has no endpoints, so every connection to it is refused.",
        fix="Set spec.selector to the labels in the workload's spec.template.metadata, and keep both in one namespace.",
        check=_without_pods,
    ),
    AuditRule(
        "address-taken",
        Severity.ERROR,
        "Two objects use the same nodePort or route",
        finds="Two Services set the same `nodePort`. Two Ingresses with the same host and path are a warning.",
        reason="The API server rejects the second Service. An ingress controller rejects one of the Ingresses, or "
        "sends all requests to one of them.",
        fix="Give each Service its own nodePort, or omit the field; give each Ingress its own host or path.",
        check=_taken,
    ),
    AuditRule(
        "selects-job",
        Severity.WARNING,
        "A Service or a PDB also selects a Job's pods",
        finds="The selector of a Service or a PodDisruptionBudget matches the pods of a Job, as well as those of "
        "the application.",
        reason="While the Job runs, the Service sends requests to a pod that does not serve them, and the PDB lets "
        "a drain evict the last replica that does.",
        fix="Give the Job's pod template labels that the selector does not match.",
        check=_selects_job,
    ),
    AuditRule(
        "backend-missing",
        Severity.WARNING,
        "An Ingress routes to a Service that does not exist",
        finds="The backend of an Ingress, a Traefik IngressRoute or a Gateway API route is a Service that is not in "
        "the manifests. It is an error if the workload of that name is there, and no Service selects it. It is "
        "a note if it is in another namespace without workloads here, or if its chart lacks a dependency.",
        reason="Unless the cluster already has that Service, the ingress controller answers the route's requests "
        "with 503 or 404.",
        fix="Set the backend's name to a Service in the route's own namespace.",
        check=_backend_missing,
    ),
    AuditRule(
        "monitor-without-target",
        Severity.WARNING,
        "A ServiceMonitor or PodMonitor selects nothing",
        finds="The selector of a ServiceMonitor matches no Service, or that of a PodMonitor no pod, in the "
        "namespaces that it covers.",
        reason="Prometheus has no target, so there are no metrics, and not even an alert on `up == 0` fires.",
        fix="Match the Service's metadata.labels, not its selector; list other namespaces in namespaceSelector.",
        check=_monitor_idle,
    ),
    AuditRule(
        "headless-service-missing",
        Severity.WARNING,
        "A StatefulSet's pods have no DNS names",
        finds="A StatefulSet has several replicas, and the Service in its `serviceName` is not in the manifests.",
        reason="DNS names such as `db-0.db` come from that Service. Without them the members of a cluster cannot "
        "find each other.",
        fix="Add a Service of that name with clusterIP: None that selects the StatefulSet's pods.",
        check=_governing,
    ),
)
