"""Gives the rendered monitoring objects to the real Prometheus Operator, and asks the servers that it starts."""

from __future__ import annotations

import copy
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any, Final

from sim.checks import operations as ops
from sim.cluster.resources import Object, name_of
from sim.errors import Refused, Unreachable
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.servers.web import http_get
from sim.support.waiting import poll
from sim.topology.model import Topology
from sim.topology.requirements import Requirement, alert

from .checks import monitoring as checks
from .manifests import sender
from .monitored import CLOSED_PORT_MONITOR, Monitored, monitoring_objects, start_monitored
from .pods import largest_environment
from .scratch import DEADLINE_S, scratch

_OPERATOR: Final = "prometheus-operator"
_POLL_S = 3.0


def offer_objects(context: ScenarioContext) -> None:
    with context.cluster.real_controller(_OPERATOR) as is_real:
        for environment in context.topology.environments if is_real else ():
            with scratch(context, environment) as place:
                send = sender(place)
                place.create(place.of_kind("Namespace"))
                for found in monitoring_objects(place):
                    send(found)
                if environment == largest_environment(context.topology):
                    monitor = copy.deepcopy(place.of_kind("ServiceMonitor")[0])
                    monitor["spec"]["endpoints"][0]["intervall"] = "30s"
                    send(monitor, checks.MISSPELT)
                    groups = [{"name": "broken", "rules": [{"alert": "Broken", "expr": "rate(up"}]}]
                    send(place.of_kind("PrometheusRule")[0] | {"spec": {"groups": groups}}, checks.BAD_EXPRESSION)


def scrape_and_alert(context: ScenarioContext) -> None:
    with context.cluster.real_controller(_OPERATOR) as is_real:
        if not is_real:
            return
        with scratch(context, largest_environment(context.topology)) as place:
            place.open(map(name_of, place.of_kind("Namespace")))
            accepted = list(map(sender(place), monitoring_objects(place)))
            if all(accepted):
                monitored = start_monitored(place)
                _see_targets(context, monitored)
                _see_alert(context, monitored)


def _ask(context: ScenarioContext, pod: Object, path: str) -> Any:
    port = next(each for each in pod["spec"]["containers"][0]["ports"] if each["name"] == "web")
    answer = http_get(context.cluster.endpoint(pod["status"]["podIP"], port["containerPort"]), path)
    if answer.status != 200:
        raise Refused(f"{name_of(pod)} refused {path}.", str(answer.status), evidence=answer.text[:300])
    return answer.json()


def _see_targets(context: ScenarioContext, monitored: Monitored) -> None:
    began_s = context.clock.now_s()
    targets = poll(
        lambda: [each for pod in monitored.prometheuses for each in _targets(context, pod, monitored.expected)],
        context.clock,
        deadline_s=DEADLINE_S,
        satisfied=lambda found: all(each["health"] == ("down" if each["control"] else "up") for each in found),
        retry=(Refused, Unreachable),
        poll_s=_POLL_S,
    )
    waited_s = context.clock.now_s() - began_s
    for each in targets:
        context.record(ops.SCRAPED_TARGET, each.pop("name"), Outcome.OK, waited_s=waited_s, **each)


def _targets(context: ScenarioContext, prometheus: Object, expected: Mapping[str, Sequence[str]]) -> Iterator[Object]:
    active = _ask(context, prometheus, "/api/v1/targets")["data"]["activeTargets"]
    for monitor, names in expected.items():
        # The operator names a pool KIND/NAMESPACE/NAME/ENDPOINT.
        own = [each for each in active if each["scrapePool"].split("/")[2] == monitor]
        for name in names:
            found: Object = next((each for each in own if name in each["labels"].values()), {})
            yield {
                "name": name,
                "monitor": monitor,
                "prometheus": name_of(prometheus),
                "health": found.get("health", checks.MISSING),
                "error": found.get("lastError", ""),
                "control": checks.CLOSED_PORT if monitor == CLOSED_PORT_MONITOR else "",
            }


def _see_alert(context: ScenarioContext, monitored: Monitored) -> None:
    def states(instance: str) -> dict[str, dict[str, str]]:
        def is_it(found: Object) -> bool:
            return (found["labels"]["alertname"], found["labels"].get("instance")) == (checks.ALERT, instance)

        def state(pod: Object) -> str:
            return ",".join(
                {each["state"] for each in _ask(context, pod, "/api/v1/alerts")["data"]["alerts"] if is_it(each)}
            )

        def receivers(pod: Object) -> str:
            alerts = filter(is_it, _ask(context, pod, "/api/v2/alerts"))
            return ",".join(sorted({receiver["name"] for each in alerts for receiver in each["receivers"]}))

        return {
            "states": {name_of(pod): state(pod) for pod in monitored.prometheuses},
            "receivers": {name_of(pod): receivers(pod) for pod in monitored.alertmanagers},
        }

    began_s = context.clock.now_s()
    absent: Mapping[str, Any] = poll(
        partial(states, monitored.absent_database),
        context.clock,
        deadline_s=checks.rule_of(context.topology).for_s + DEADLINE_S,
        satisfied=lambda found: set(found["states"].values()) == {"firing"} and all(found["receivers"].values()),
        retry=(Refused, Unreachable),
        poll_s=_POLL_S,
    )
    record = partial(context.record, ops.ROUTED_ALERT, waited_s=context.clock.now_s() - began_s)
    record(monitored.absent_database, Outcome.OK, running=False, **absent)
    running: Mapping[str, Any] = states(monitored.running_database)
    record(monitored.running_database, Outcome.OK, running=True, **running)


def _scrapes_services_and_databases(topology: Topology) -> bool:
    targets = {job.target for job in topology.monitoring.prometheus.scrape_jobs}
    return len(topology.databases) > 1 and targets >= {"microservices", "databases"}


_scenario = partial(
    Scenario,
    section="9",
    needs=(),
    essential=False,
    cluster="bare",
    product_claim=True,
    stand_ins=(_OPERATOR,),
    skips_stand_ins=True,
)
SCENARIOS = (
    _scenario(
        name="kubernetes/prometheus-operator",
        claim="The Prometheus Operator's CRDs and admission webhooks accept the monitoring objects of every overlay.",
        run=offer_objects,
        judge=checks.judge_objects,
        expected_duration_s=40.0,
        source="Prometheus Operator documentation, Admission webhook",
    ),
    _scenario(
        name="kubernetes/monitoring",
        claim="Under the NetworkPolicies, ServiceMonitors become targets that are up, and alerts reach Alertmanager.",
        run=scrape_and_alert,
        judge=checks.judge_monitoring,
        requires=(
            alert(checks.ALERT),
            Requirement("scrape jobs for the services and two databases", _scrapes_services_and_databases),
        ),
        expected_duration_s=240.0,
        source="Prometheus Operator documentation, API reference",
    ),
)
