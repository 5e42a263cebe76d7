"""Prometheus' files from ServiceMonitors, Probes and PrometheusRules, with the labels that its operator gives targets.

Targets are listed in files, which Prometheus watches, so that it needs no permissions in the Kubernetes API.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.cluster.operators.objects import backends, port_name
from sim.cluster.resources import Object, name_of, namespace_of
from sim.manifests.read.values import selector
from sim.support.marked_yaml import dump_yaml

FOLDER = "/etc/prometheus/config"
CONFIGURATION, RULES = "prometheus.yaml", "rules.yaml"
"""Prometheus reads these two at its start only."""
_ALERTMANAGERS = "alertmanagers.json"
_INTERVAL = "30s"
_ENDPOINT_FIELDS = {
    "path": "metrics_path",
    "interval": "scrape_interval",
    "scheme": "scheme",
    "honorLabels": "honor_labels",
}


@dataclass(frozen=True, slots=True)
class Monitored:
    """The objects of all namespaces."""

    monitors: Sequence[Object]
    probes: Sequence[Object]
    rules: Sequence[Object]
    services: Sequence[Object]
    slices: Sequence[Object]


def prometheus_files(prometheus: Object, monitored: Monitored) -> dict[str, str]:
    """File name → text."""
    targets = {_ALERTMANAGERS: list(_alertmanagers(prometheus, monitored))}
    jobs = []
    for monitor in _select(prometheus, "serviceMonitorSelector", monitored.monitors):
        for number, endpoint in enumerate(monitor["spec"]["endpoints"]):
            file = f"{name_of(monitor)}-{number}.targets.json"
            targets[file] = list(_targets(monitor, endpoint.get("port"), monitored))
            name = f"serviceMonitor/{namespace_of(monitor)}/{name_of(monitor)}/{number}"
            jobs.append({"job_name": name, **_scrape_settings(endpoint), **_relabeling(endpoint), **_from_file(file)})
    jobs += map(_probe_job, _select(prometheus, "probeSelector", monitored.probes))
    groups = [
        # A group's name must be unique in its file; the operator writes a file for each PrometheusRule.
        {**group, "name": f"{name_of(rule)}/{group['name']}"}
        for rule in _select(prometheus, "ruleSelector", monitored.rules)
        for group in rule["spec"].get("groups", ())
    ]
    own = {"prometheus": f"{namespace_of(prometheus)}/{name_of(prometheus)}"}
    configuration = {
        "global": {"scrape_interval": _INTERVAL, "evaluation_interval": _INTERVAL, "external_labels": own},
        "rule_files": [f"{FOLDER}/{RULES}"],
        "alerting": {"alertmanagers": [_from_file(_ALERTMANAGERS)]},
        "scrape_configs": jobs,
    }
    return {
        CONFIGURATION: dump_yaml(configuration),
        RULES: dump_yaml({"groups": groups}),
        **{file: json.dumps(listed) for file, listed in targets.items()},
    }


def _select(prometheus: Object, field: str, candidates: Sequence[Object]) -> list[Object]:
    """Returns the candidates of its own namespace that the selector matches; none without a selector."""
    if field not in prometheus["spec"]:
        return []
    own = [candidate for candidate in candidates if namespace_of(candidate) == namespace_of(prometheus)]
    return _matching(prometheus["spec"][field], own)


def _matching(label_selector: Object, candidates: Sequence[Object]) -> list[Object]:
    wanted = selector(label_selector)
    found = (candidate for candidate in candidates if wanted.matches(candidate["metadata"].get("labels", {})))
    return sorted(found, key=lambda resource: (namespace_of(resource), name_of(resource)))


def _scrape_settings(endpoint: Object) -> Object:
    return {setting: endpoint[field] for field, setting in _ENDPOINT_FIELDS.items() if field in endpoint}


def _relabeling(endpoint: Object) -> Object:
    """The rules see the labels that a target ends up with, not those of Prometheus' own discovery."""
    names = {"sourceLabels": "source_labels", "targetLabel": "target_label"}

    def renamed(rule: Object) -> Object:
        return {names.get(key, key): value for key, value in rule.items()}

    rules = list(map(renamed, endpoint.get("relabelings", ())))
    return {"relabel_configs": rules} if rules else {}


def _from_file(file: str) -> Object:
    # Prometheus may miss that a volume's link was replaced, and reads the file again after this time anyway.
    return {"file_sd_configs": [{"files": [f"{FOLDER}/{file}"], "refresh_interval": "15s"}]}


def _targets(monitor: Object, port: str | None, monitored: Monitored) -> Iterator[Object]:
    where = monitor["spec"].get("namespaceSelector", {})
    namespaces = where.get("matchNames") or [namespace_of(monitor)]
    for service in _matching(monitor["spec"]["selector"], monitored.services):
        name = name_of(service)
        namespace = namespace_of(service)
        if where.get("any") or namespace in namespaces:
            for pod in backends(monitored.slices, namespace, name, port):
                labels = {"job": name, "namespace": namespace, "service": name, "pod": pod.pod, "endpoint": port}
                yield {"targets": [str(pod)], "labels": labels}


def _probe_job(probe: Object) -> Object:
    spec = probe["spec"]
    labels = {"namespace": namespace_of(probe), **({"job": spec["jobName"]} if "jobName" in spec else {})}
    return {
        "job_name": f"probe/{namespace_of(probe)}/{name_of(probe)}",
        **_scrape_settings({"path": "/probe", **spec["prober"], **spec}),
        "static_configs": [
            {"targets": spec.get("targets", {}).get("staticConfig", {}).get("static", []), "labels": labels}
        ],
        "relabel_configs": [
            {"source_labels": ["__address__"], "target_label": "__param_target"},
            {"source_labels": ["__param_target"], "target_label": "instance"},
            {"target_label": "__address__", "replacement": spec["prober"]["url"]},
        ],
    }


def _alertmanagers(prometheus: Object, monitored: Monitored) -> Iterator[Object]:
    for named in prometheus["spec"].get("alerting", {}).get("alertmanagers", ()):
        namespace = named.get("namespace", namespace_of(prometheus))
        for service in monitored.services:
            if (namespace_of(service), name_of(service)) == (namespace, named["name"]):
                pods = backends(monitored.slices, namespace, named["name"], port_name(service, named["port"]))
                yield {"targets": list(map(str, pods))}
