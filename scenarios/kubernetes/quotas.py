"""Gives each namespace a quota of exactly what its rendered pods state, and creates them and one more.

The document asks for quotas and gives no figures, so the tree has none; this shows that it is ready for them.
"""

from __future__ import annotations

import copy
from collections.abc import Sequence

from sim.cluster.resources import QUOTAS, Object, name_of, namespace_of
from sim.manifests.read.values import amount
from sim.scenario import ScenarioContext
from sim.support.waiting import wait_until

from .admission import offer
from .checks.admission import BEYOND, NO_QUOTA, NO_RESOURCES, RENDERED
from .pods import WORKLOADS, largest_environment, pod_of
from .scratch import DEADLINE_S, Scratch, scratch

_QUOTA = "exact"


def fill_quotas(context: ScenarioContext) -> None:
    for environment in context.topology.environments:
        with scratch(context, environment) as place:
            pods = [_never_scheduled(pod_of(workload)) for workload in place.of_kind(*WORKLOADS)]
            namespaces = dict.fromkeys(map(namespace_of, pods))
            place.open(namespaces)
            for namespace in namespaces:
                own = [pod for pod in pods if namespace_of(pod) == namespace]
                controls = namespace == place.namespace and environment == largest_environment(context.topology)
                _fill(place, own, controls=controls)


def _fill(place: Scratch, pods: Sequence[Object], *, controls: bool) -> None:
    one_more, unstated = copy.deepcopy(pods[0]), copy.deepcopy(pods[0])
    one_more["metadata"]["name"] = "one-more"
    unstated["spec"]["containers"][0]["resources"] = {}
    if controls:
        offer(place, one_more, BEYOND, NO_QUOTA)
    _set_quota(place, pods)
    if controls:
        offer(place, unstated, RENDERED, NO_RESOURCES)
    for pod in pods:
        offer(place, pod, RENDERED, dry_run=False)
    offer(place, one_more, BEYOND, dry_run=False)


def _never_scheduled(pod: Object) -> Object:
    """A quota counts such a pod like any other, and no node starts it."""
    pod["spec"]["schedulingGates"] = [{"name": "sim.local/counted-only"}]
    return pod


def _set_quota(place: Scratch, pods: Sequence[Object]) -> None:
    hard = {
        f"{side}.{resource}": f"{sum(_thousandths(pod, side, resource) for pod in pods)}m"
        for side in ("requests", "limits")
        for resource in ("cpu", "memory")
    }
    api, namespace = place.context.cluster.api, namespace_of(pods[0])
    quota = api.create(QUOTAS, {"metadata": {"name": _QUOTA, "namespace": namespace}, "spec": {"hard": hard}})
    wait_until(
        lambda: None if (api.get(QUOTAS, namespace, name_of(quota)) or quota)["status"].get("used") else "no status",
        "The controller has counted a new quota",
        place.context.clock,
        deadline_s=DEADLINE_S,
        next_step="sim cluster status",
    )


def _thousandths(pod: Object, side: str, resource: str) -> int:
    """What a quota charges: all containers together, or the largest init container if that is more."""

    def stated(key: str) -> list[float]:
        return [amount(each.get("resources", {}).get(side, {}).get(resource)) or 0 for each in pod["spec"].get(key, ())]

    return round(1000 * max([sum(stated("containers")), *stated("initContainers")]))
