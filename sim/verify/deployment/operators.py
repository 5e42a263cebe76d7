"""What an operator would create in the user's cluster, and sim's own therefore lacks. Pure."""

from __future__ import annotations

import re

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import HostReference, Workload
from sim.manifests.pods import Pods
from sim.manifests.read.manifest_set import in_cluster
from sim.manifests.read.placeholders import MADE_UP

_NOT_FOUND = re.compile(
    r'(?:secret|configmap|persistentvolumeclaim|serviceaccount)s? "([^"]+)" not found', re.IGNORECASE
)


def made_by_operators(inventory: Inventory, workload: Workload, message: str) -> dict[str, object]:
    """For a workload that did not start: the missing object that Kubernetes' ``message`` names, and its variables."""
    pods = Pods(inventory.objects, inventory.workloads, inventory.beyond)
    missing = (name for name in _NOT_FOUND.findall(message) if pods.named_by_operator(workload.namespace, name))
    hosts = (each for each in inventory.hosts if each.workload.id == workload.id and is_operators_host(pods, each))
    return {
        "operators_object": next(missing, ""),
        "operators_hosts": [each.variable for each in hosts],
        "has_made_up_values": _has_made_up_values(inventory, workload),
    }


def _has_made_up_values(inventory: Inventory, workload: Workload) -> bool:
    values = [
        one for each in workload.containers for one in (*each.variables.values(), *each.files.values(), *each.words)
    ]
    guessed = {in_cluster(each) for each in inventory.beyond.guessed}
    from_generated = any(in_cluster(each.source) in guessed for each in values if each.source)
    return (
        workload.id in inventory.beyond.guessed
        or from_generated
        or any(MADE_UP.search(each.text or "") for each in values)
    )


def is_operators_host(pods: Pods, host: HostReference) -> bool:
    """Also a Service of the manifests that selects an operator's pods."""
    if host.service is not None:
        return not host.targets and pods.named_by_operator(host.service.id.created_in, host.service.id.name)
    labels = host.host.removesuffix(".cluster.local").removesuffix(".svc").split(".")
    name, namespace = labels[-2:] if len(labels) > 1 else (labels[0], host.workload.namespace)
    return host.in_cluster and pods.named_by_operator(namespace, name)
