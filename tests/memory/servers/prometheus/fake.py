"""Prometheus in memory: targets and rules come from its own files, a target's health from the server behind it."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from sim.servers.exposition import samples
from sim.servers.protocols.monitoring_protocol import Courses, ScrapeTarget
from sim.services.alert_sink.restarts import METRIC as RESTARTS
from sim.support.quantities import parse_duration_s
from sim.topology.plan.model import ServerSpec
from tests.memory.servers.documents import read_yaml
from tests.memory.servers.model import Model
from tests.memory.servers.processes import FakeProcesses
from tests.memory.servers.prometheus.fake_promql import Evaluator
from tests.memory.servers.scrape import Scrape, process_page

MOST_RESTARTS = 2
"""With more, a pod is in a crash loop."""

# (target host and port, path, parameter) → the metrics page; None when the target does not answer.
Scraper = Callable[[str, str, str], str | None]


@dataclass(slots=True)
class FakeTarget:
    """``host`` is the scraped address, ``parameter`` the ``?target=`` of a probing exporter.

    With ``honors_labels``, labels of the same name are the metric's; else those are renamed to ``exported_NAME``.
    """

    labels: Mapping[str, str]
    host: str
    parameter: str
    path: str
    interval_s: float
    honors_labels: bool

    def labelled(self, name: str, own: Mapping[str, str]) -> Mapping[str, str]:
        renamed = {
            label if self.honors_labels or label not in self.labels else f"exported_{label}": value
            for label, value in own.items()
        }
        return {"__name__": name, **self.labels, **renamed}


@dataclass(slots=True)
class FakePrometheusState:
    version: str
    retention_s: float
    targets: list[FakeTarget]
    rules: dict[str, dict[str, Any]]
    alertmanagers: list[str]
    withheld: set[str] = field(default_factory=set)


def boot(spec: ServerSpec) -> FakePrometheusState:
    """Read flags, ``prometheus.yml`` and its rule files as Prometheus does."""
    files = {file.path: file.content for file in spec.files}
    configuration: dict[str, Any] = next(
        (read_yaml(text) for path, text in files.items() if path.endswith("prometheus.yml")), {}
    )
    retention = next((a.partition("=")[2] for a in spec.command if "retention.time=" in a), "15d")
    rules: dict[str, dict[str, Any]] = {}
    for path in configuration.get("rule_files", ()):
        for group in read_yaml(files.get(path, "groups: []"))["groups"]:
            for rule in group["rules"]:
                rules[rule["alert"]] = {
                    "expr": rule["expr"],
                    "for_s": parse_duration_s(rule.get("for", "0s")),
                    "severity": rule["labels"]["severity"],
                    "state": "inactive",
                    "health": "ok",
                }
    alerting = configuration.get("alerting", {}).get("alertmanagers", ())
    alertmanagers = [t for manager in alerting for config in manager["static_configs"] for t in config["targets"]]
    targets = [target for job in configuration.get("scrape_configs", ()) for target in _targets(job)]
    return FakePrometheusState(spec.image.version, parse_duration_s(retention), targets, rules, alertmanagers)


def _targets(job: Mapping[str, Any]) -> list[FakeTarget]:
    listed = [address for config in job["static_configs"] for address in config["targets"]]
    found = []
    for address in listed:
        labels = _relabelled(address, job.get("relabel_configs", ()))
        shown = {name: value for name, value in labels.items() if not name.startswith("__")}
        found.append(
            FakeTarget(
                labels={"instance": labels["__address__"], **shown, "job": job["job_name"]},
                host=labels["__address__"],
                parameter=labels.get("__param_target", ""),
                path=job["metrics_path"],
                interval_s=parse_duration_s(job["scrape_interval"]),
                honors_labels=job.get("honor_labels", False),
            )
        )
    return found


def _relabelled(address: str, rules: Sequence[Mapping[str, Any]]) -> Mapping[str, str]:
    labels = {"__address__": address}
    for rule in rules:
        source = ";".join(labels.get(name, "") for name in rule.get("source_labels", ()))
        if found := re.fullmatch(rule.get("regex", "(.*)"), source):
            labels[rule["target_label"]] = rule.get("replacement", found[1])
    return labels


class FakeMetricsServer:
    """The client of one in-memory Prometheus."""

    def __init__(
        self,
        spec: ServerSpec,
        state: FakePrometheusState,
        processes: FakeProcesses,
        scrape: Scraper,
        evaluate: Callable[[str, Mapping[str, Any]], str],
    ) -> None:
        self.name = spec.name
        self._state = state
        self._processes = processes
        self._scrape = scrape
        self._evaluate = evaluate

    def _reached(self) -> FakePrometheusState:
        self._processes.require(self.name)
        return self._state

    def version(self) -> str:
        return self._reached().version

    def retention_s(self) -> float:
        return self._reached().retention_s

    def targets(self) -> tuple[ScrapeTarget, ...]:
        return tuple(
            ScrapeTarget(
                target.labels["job"],
                target.labels["instance"],
                "down" if self._page(target) is None else "up",
                target.interval_s,
                target.path,
            )
            for target in self._reached().targets
        )

    def _page(self, target: FakeTarget) -> str | None:
        return self._scrape(target.host, target.path, target.parameter)

    def rules(self) -> Mapping[str, Mapping[str, Any]]:
        return {n: {**rule, "state": self._evaluate(n, rule)} for n, rule in self._reached().rules.items()}

    def active_alerts(self) -> tuple[Mapping[str, str], ...]:
        return tuple(
            {**labels, "alertname": name, "alertstate": rule["state"]}
            for name, rule in self.rules().items()
            if rule["state"] != "inactive"
            for labels in self._alert_labels(rule["expr"])
        )

    def alertmanagers(self) -> tuple[str, ...]:
        return tuple(sorted(self._reached().alertmanagers))

    def metrics(self) -> frozenset[str]:
        pages = [self._page(target) or "" for target in self._reached().targets]
        found = {sample.name for page in pages for sample in samples(page)}
        return frozenset({"up", *found} - self._state.withheld)

    def query(self, expression: str) -> tuple[tuple[Mapping[str, str], float], ...]:
        """Raises RigError for what is not modelled."""
        self._reached()
        return Evaluator(self._select, self._processes.clock.now_s()).query(expression)

    def query_range(self, expression: str, from_s: float, to_s: float, step_s: float) -> Courses:  # noqa: ARG002
        """The current values alone: a model keeps no history."""
        return [(labels, [(to_s, value)]) for labels, value in self.query(expression)]

    def _alert_labels(self, expression: str) -> Sequence[Mapping[str, str]]:
        """An alert on restarts has the labels of each pod that restarts often; others are modelled without labels."""
        counted = self._select(RESTARTS) if RESTARTS in expression else ()
        return [labels for labels, restarts in counted if restarts > MOST_RESTARTS] or [{}]

    def _select(self, metric: str) -> Iterator[tuple[Mapping[str, str], float]]:
        if metric == "ALERTS":
            yield from (({**labels, "__name__": metric}, 1.0) for labels in self.active_alerts())
            return
        for target in self._reached().targets:
            page = self._page(target)
            if metric == "up":
                yield target.labelled(metric, {}), float(page is not None)
            elif metric not in self._state.withheld:
                for sample in samples(page or "", metric):
                    if sample.name == metric:
                        yield target.labelled(metric, sample.labels), sample.value


def page(scrape: Scrape) -> str:
    return process_page(scrape) + "prometheus_tsdb_head_series 20000\n"


MODEL = Model(metrics=page)
