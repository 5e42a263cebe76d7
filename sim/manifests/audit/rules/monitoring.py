"""Finds monitors that Prometheus does not pick up, or whose targets network policies keep it from."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, Data, members
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.audit.rules.services import monitor_targets
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import labels, mapping, selector
from sim.support.object_id import ObjectId
from sim.support.plain import at

_SELECTORS = {
    "ServiceMonitor": "serviceMonitorSelector",
    "PodMonitor": "podMonitorSelector",
    "PrometheusRule": "ruleSelector",
}
_POD_LABELS = {"app.kubernetes.io/name": "prometheus"}
_API_PORTS = (443, 6443, 8443)


@dataclass(frozen=True, slots=True)
class _Prometheus:
    """One Prometheus of the manifests.

    ``known`` is its resource, or the GitOps object whose values for kube-prometheus-stack describe it.
    """

    known: ObjectId
    namespace: str
    spec: Data


def _servers(audited: Audited) -> list[_Prometheus]:
    found = [
        _Prometheus(known, known.created_in, mapping(data.get("spec"))) for known, data in audited.of("Prometheus")
    ]
    for known, _, keys, spec in audited.settings:
        if keys[-1] == "prometheusSpec":
            own = mapping(audited.objects[known].get("spec"))
            namespace = at(own, "destination", "namespace") or own.get("targetNamespace") or known.created_in
            found.append(_Prometheus(known, str(namespace), spec))
    return found


def _not_selected(audited: Audited) -> Iterator[Remark]:
    servers = _servers(audited)
    for kind, key in _SELECTORS.items():
        wanted = [selector(server.spec.get(key)) for server in servers]
        for known, data in audited.of(kind) if servers else ():
            if not any(selector.matches(labels(at(data, "metadata", "labels"))) for selector in wanted):
                facts = Facts.about(servers[0].known, wanted[0])
                yield Remark(
                    known, f"the {key} of {servers[0].known} asks for {wanted[0]}", ("metadata", "labels"), facts=facts
                )


def _scrape_targets(audited: Audited) -> Iterator[tuple[ObjectId, tuple[str | int, ...], Workload, int]]:
    """Yields each monitor's endpoint, with each workload and port that it leads to."""
    for known, data, selected in monitor_targets(audited):
        key = "podMetricsEndpoints" if known.kind == "PodMonitor" else "endpoints"
        for path, endpoint in members(data, (), "spec", key):
            for service in selected or ():
                yield from ((known, path, *found) for found in _ports(audited, service, endpoint.get("port")))


def _ports(audited: Audited, selected: ObjectId, name: object) -> Iterator[tuple[Workload, int]]:
    if service := audited.services.get((selected.created_in, selected.name)) if selected.kind == "Service" else None:
        found = (
            (workload, port.target_in(workload))
            for workload in service.workloads
            for port in service.ports
            if port.name == name
        )
        yield from ((workload, port) for workload, port in found if port)
    elif workload := audited.workloads.get((selected.created_in, selected.kind, selected.name)):
        yield from (
            (workload, port)
            for container in workload.containers
            for port, own in container.ports.items()
            if own == name
        )


def _blocked_scrapes(audited: Audited) -> Iterator[Remark]:
    isolation = audited.isolation
    servers = _servers(audited) if isolation.policies else []
    for server in servers:
        if not any(isolation.may_send(server.namespace, _POD_LABELS, port) for port in _API_PORTS):
            yield Remark(server.known, "no egress rule lets Prometheus reach the API server, so it finds no target")
    namespaces = [server.namespace for server in servers]
    for known, path, workload, port in _scrape_targets(audited) if isolation.policies else ():
        if not isolation.may_admit(workload, port, namespaces):
            facts = Facts.about("ingress", workload.id, port)
            remark = Remark(known, f"no policy lets Prometheus in to port {port} of {workload.id}", path, facts=facts)
            yield audited.unless_generated(remark, workload.id)
        elif namespaces and not any(
            isolation.may_send(namespace, _POD_LABELS, port, workload) for namespace in namespaces
        ):
            facts = Facts.about("egress", port)
            yield Remark(known, f"no egress rule lets Prometheus out to port {port}", path, facts=facts)


RULES = (
    AuditRule(
        "monitor-not-selected",
        Severity.WARNING,
        "Prometheus does not select a monitor or its rules",
        finds="A ServiceMonitor, PodMonitor or PrometheusRule lacks the labels that Prometheus selects. The "
        "selectors are read from a Prometheus resource, or from a GitOps object's values for kube-prometheus-stack.",
        reason="The operator ignores the object without any message, so nothing is scraped or its alerts never fire.",
        fix="Add the labels that the selector requires to its metadata.labels; for kube-prometheus-stack, release: "
        "RELEASE.",
        check=_not_selected,
    ),
    AuditRule(
        "monitor-blocked",
        Severity.WARNING,
        "NetworkPolicies block Prometheus",
        finds="NetworkPolicies do not let Prometheus connect to the metrics port of a monitored pod, or to the API "
        "server.",
        reason="The target is down for Prometheus, or is never discovered. Alerts on its metrics cannot fire.",
        fix="Allow ingress from Prometheus' namespace on the container's port, and its egress there and to the API "
        "server.",
        check=_blocked_scrapes,
    ),
)
