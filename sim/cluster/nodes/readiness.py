"""Whether sim's own cluster can be used."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime

from sim.cluster.api import KubernetesApi
from sim.cluster.drilled import STAND_IN
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.nodes.power import is_off
from sim.cluster.nodes.system_objects import METRICS_API
from sim.cluster.resources import API_SERVICES, NODES, PODS, SERVICE_ACCOUNTS, Object, name_of
from sim.errors import Refused
from sim.topology.plan.cluster import DNS_POD

_NOT_USABLE = frozenset({"node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"})


def cluster_unready(api: KubernetesApi, nodes: Iterable[str]) -> str | None:
    """What is missing until a pod can be created, is scheduled, and finds names."""
    found = {name_of(node): node for node in api.items(NODES)}
    powered = [name for name in nodes if not is_off(found.get(name))]
    if waiting := [name for name in powered if name not in found or not _usable(found[name])]:
        return f"not Ready: {', '.join(waiting)}"
    if api.get(SERVICE_ACCOUNTS, DNS_POD.namespace, "default") is None:
        return "the controller manager has not created the default ServiceAccounts"
    serving = {name_of(pod) for pod in api.items(PODS, DNS_POD.namespace) if has_condition(pod, "Ready")}
    if waiting := [name for name in powered if f"coredns-{name}" not in serving]:
        return f"no DNS on {', '.join(waiting)}"
    return _stand_in_unready(api)


def metrics_unready(api: KubernetesApi) -> str | None:
    answers = has_condition(api.get(API_SERVICES, "", METRICS_API) or {}, "Available")
    return None if answers else "metrics-server does not answer"


def not_back(nodes: Iterable[Object], started_at: Mapping[str, str]) -> str | None:
    """Which of the nodes have not reported that they are ready since their containers were ``started_at``."""
    waiting = []
    for node in nodes:
        if started := started_at.get(name_of(node)):
            since = datetime.fromisoformat(started).replace(microsecond=0)  # the API has whole seconds
            ready = (each for each in node["status"].get("conditions", ()) if each["type"] == "Ready")
            reports = (each["lastHeartbeatTime"] for each in ready if each["status"] == "True")
            if not any(datetime.fromisoformat(report) >= since for report in reports):
                waiting.append(name_of(node))
    return f"not back: {', '.join(waiting)}" if waiting else None


def _usable(node: Object) -> bool:
    return has_condition(node, "Ready") and _NOT_USABLE.isdisjoint(
        taint["key"] for taint in node["spec"].get("taints", ())
    )


def _stand_in_unready(api: KubernetesApi) -> str | None:
    pod = {"metadata": {"generateName": "sim-"}, "spec": {"containers": [{"name": "any", "image": STAND_IN}]}}
    try:
        admitted = api.request("POST", PODS.path(DNS_POD.namespace), pod, parameters={"dryRun": "All"}).json()
    except Refused as error:
        return error.evidence if "sim-stand-in" in error.evidence else None  # else it is a policy of the user's
    return (
        None if "command" in admitted["spec"]["containers"][0] else f"the admission policy of {STAND_IN} is not active"
    )
