"""What an operator would create in the user's cluster, and sim's own therefore lacks. Pure."""

from __future__ import annotations

import re
from dataclasses import dataclass

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import HostReference, Workload
from sim.manifests.pods import Pods
from sim.manifests.read.manifest_set import in_cluster
from sim.manifests.read.placeholders import MADE_UP

_KINDS = {kind.lower(): kind for kind in ("Secret", "ConfigMap", "PersistentVolumeClaim", "ServiceAccount")}
_NOT_FOUND = re.compile(rf'({"|".join(_KINDS)})s? "([^"]+)" not found', re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class MadeByOperators:
    """What a workload lacks without its operators. ``Start`` explains the fields."""

    operators_object: str = ""
    operators_hosts: tuple[str, ...] = ()
    has_made_up_values: bool = False


def made_by_operators(inventory: Inventory, workload: Workload, message: str) -> MadeByOperators:
    """For a workload that did not start: the missing object that Kubernetes' ``message`` names, and its variables."""
    pods = Pods(inventory.objects, inventory.workloads, inventory.beyond)
    not_found = ((_KINDS[kind.lower()], name) for kind, name in _NOT_FOUND.findall(message))
    missing = (name for kind, name in not_found if pods.named_by_operator(workload.namespace, name, kind))
    hosts = (host for host in inventory.hosts if host.workload.id == workload.id and is_operators_host(pods, host))
    return MadeByOperators(
        operators_object=next(missing, ""),
        operators_hosts=tuple(host.variable for host in hosts),
        has_made_up_values=has_made_up_values(inventory, workload),
    )


def has_made_up_values(inventory: Inventory, workload: Workload) -> bool:
    """Whether sim has guessed the workload, an object that it reads, or one of its values."""
    if workload.id in inventory.beyond.guessed:
        return True
    values = [
        value
        for container in workload.containers
        for value in (*container.variables.values(), *container.files.values(), *container.words)
    ]
    guessed = {in_cluster(object_id) for object_id in inventory.beyond.guessed}
    from_generated = any(in_cluster(value.source) in guessed for value in values if value.source)
    return from_generated or any(MADE_UP.search(value.text or "") for value in values)


def is_operators_host(pods: Pods, host: HostReference) -> bool:
    """Whether an operator would create the host, or the pods that its Service in the manifests selects."""
    if host.service is not None:
        return not host.targets and _may_be_operated(pods, host.service.id.created_in, host.service.id.name)
    labels = host.host.removesuffix(".cluster.local").removesuffix(".svc").split(".")
    name, namespace = labels[-2:] if len(labels) > 1 else (labels[0], host.workload.namespace)
    return host.in_cluster and _may_be_operated(pods, namespace, name)


def _may_be_operated(pods: Pods, namespace: str, name: str) -> bool:
    """A resemblance is enough here: it makes a failure UNKNOWN, and never a pass."""
    return pods.named_by_operator(namespace, name) or pods.resource_resembling(namespace, name) is not None
