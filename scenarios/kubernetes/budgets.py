"""Runs ``kubectl drain`` against the rendered disruption budget: node by node, and all nodes at once."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager

from sim.checks import operations as ops
from sim.cluster.resources import NODES, PODS, Object, name_of, namespace_of
from sim.history import Outcome
from sim.scenario import ScenarioContext

from .checks.availability import AT_ONCE, IN_TURN, NO_BUDGET
from .pods import is_ready, largest_environment, ready_pods, selector_of, small, start, wait_for_rollout
from .scratch import DEADLINE_S, scratch

OWN_PODS = "sim.local/drained-in"
REFUSAL = "would violate the pod's disruption budget"
REFUSED_FOR_S = 6.0
"""kubectl asks again after five seconds."""


@contextmanager
def cordoned(context: ScenarioContext, nodes: Iterable[str]) -> Iterator[None]:
    names = list(nodes)
    try:
        for name in names:
            context.cluster.api.patch(NODES, "", name, {"spec": {"unschedulable": True}})
        yield
    finally:
        for name in names:
            context.cluster.api.patch(NODES, "", name, {"spec": {"unschedulable": None}})


def drain(context: ScenarioContext, nodes: Sequence[str], timeout_s: float, *options: str) -> tuple[bool, str]:
    """Whether the nodes were emptied, and kubectl's complaints. The caller has them ``cordoned``."""
    usual = ("--ignore-daemonsets", "--delete-emptydir-data", f"--timeout={timeout_s:.0f}s")
    done = context.cluster.kubectl("drain", *nodes, *usual, *options)
    return done.returncode == 0, done.stderr


def drain_under_budget(context: ScenarioContext) -> None:
    with scratch(context, largest_environment(context.topology)) as place:
        budget = place.of_kind("PodDisruptionBudget")[0]
        deployment = small(context, place.named("Deployment", budget["spec"]["selector"]["matchLabels"]["app"]))
        deployment["spec"]["template"]["metadata"]["labels"][OWN_PODS] = place.namespace
        place.open([place.namespace])
        place.create([budget])
        start(place, [deployment])
        # Not waiting for the replacement between two nodes: that is the budget's work.
        with _observed(context, deployment, budget, IN_TURN) as results:
            for node in nodes_of(context, deployment):
                with cordoned(context, [node]):
                    results.append(drain(context, [node], DEADLINE_S, f"--pod-selector={OWN_PODS}={place.namespace}"))
        _drain_at_once(context, deployment, budget)
        place.delete([budget])
        _drain_at_once(context, deployment, budget, NO_BUDGET)


def _drain_at_once(context: ScenarioContext, deployment: Object, budget: Object, control: str = "") -> None:
    """With every node cordoned, no replacement can start."""
    wait_for_rollout(context, deployment)
    own = f"--pod-selector={OWN_PODS}={namespace_of(deployment)}"
    with cordoned(context, context.cluster.nodes), _observed(context, deployment, budget, AT_ONCE, control) as results:
        results.append(drain(context, nodes_of(context, deployment), DEADLINE_S if control else REFUSED_FOR_S, own))


def nodes_of(context: ScenarioContext, deployment: Object) -> list[str]:
    return sorted({pod["spec"]["nodeName"] for pod in ready_pods(context, deployment)})


@contextmanager
def _observed(
    context: ScenarioContext, deployment: Object, budget: Object, how: str, control: str = ""
) -> Iterator[list[tuple[bool, str]]]:
    """Record the drains of the block, and the fewest ready pods by replaying every change: samples could miss one."""
    api, namespace, selector = context.cluster.api, namespace_of(deployment), selector_of(deployment)
    pods, version = api.listing(PODS, namespace, labelSelector=selector)
    results: list[tuple[bool, str]] = []
    yield results
    since = {"labelSelector": selector, "watch": "true", "resourceVersion": version, "timeoutSeconds": "2"}
    ready = {name_of(pod): is_ready(pod) for pod in pods}
    counts = [sum(ready.values())]
    changes = list(map(json.loads, api.request("GET", PODS.path(namespace), parameters=since).text.splitlines()))
    for change in changes:
        if change["type"] != "ERROR":
            ready[name_of(change["object"])] = change["type"] != "DELETED" and is_ready(change["object"])
            counts.append(sum(ready.values()))
    complaints = "".join(complaint for _, complaint in results)
    context.record(
        ops.NODE_DRAIN,
        name_of(deployment),
        Outcome.INDETERMINATE if any(change["type"] == "ERROR" for change in changes) else Outcome.OK,
        control=control,
        how=how,
        min_available=budget["spec"]["minAvailable"],
        ready_before=counts[0],
        fewest_ready=min(counts),
        emptied=all(emptied for emptied, _ in results),
        refusals=complaints.count(REFUSAL),
        message=complaints[-300:],
    )
