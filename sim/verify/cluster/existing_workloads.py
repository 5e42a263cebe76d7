"""On a shared cluster sim deploys nothing: it finds the manifests' workloads there, as they are now."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass

from sim.backends.kubernetes.api import KubernetesApi
from sim.backends.kubernetes.resources import SECRETS, Object, namespace_of
from sim.manifests.discover.inventory import Inventory, discover
from sim.manifests.discover.model import Workload
from sim.topology.object_id import ObjectId
from sim.verify.cluster.view import View


@dataclass(frozen=True, slots=True)
class Found:
    """``inventory`` has the workloads with the specs that the cluster has. ``absent``: those that it does not have."""

    inventory: Inventory
    present: tuple[ObjectId, ...]
    absent: tuple[ObjectId, ...]


def find_workloads(inventory: Inventory, view: View, namespaces: Collection[str], note: Callable[[str], None]) -> Found:
    """Jobs are left out: one that has finished may have been cleaned up."""
    wanted = [each for each in inventory.workloads if each.namespace in namespaces and not each.runs_to_completion]
    present = [each for each in wanted if view.controller(each) or view.pods(each)]
    objects = dict(inventory.objects)
    for workload in present:
        if (live := view.controller(workload)) and live["kind"] == workload.id.kind:
            objects[workload.id] = {**objects[workload.id], "spec": live["spec"]}
    as_they_run = discover(
        {known: each for known, each in objects.items() if known.kind != _AUTOSCALER}, inventory.locator
    )
    running = {each.id: each for each in as_they_run.workloads}
    for workload in present:
        if (there := _images(running[workload.id])) != _images(workload):
            note(f"{workload.name} runs {', '.join(there)} in this cluster, and the manifests say otherwise")
    return Found(
        as_they_run, tuple(each.id for each in present), tuple(each.id for each in wanted if each not in present)
    )


_AUTOSCALER = "HorizontalPodAutoscaler"
"""The replicas that count are those that it has set."""


def _images(workload: Workload) -> list[str]:
    return [each.image for each in workload.containers]


def secrets_of(api: KubernetesApi, pods: Collection[Object]) -> list[Object]:
    """Those that these pods use, and no other."""
    names = sorted({(namespace_of(pod), name) for pod in pods for name in _secret_names(pod["spec"])})
    return [secret for key in names if (secret := api.get(SECRETS, *key))]


def has_unread_secrets(pod: Object, read: Collection[tuple[str, str]]) -> bool:
    """Also those that reach it past the API server: from the Secrets Store CSI driver, or by an injector."""
    annotations, volumes = pod["metadata"].get("annotations") or {}, pod["spec"].get("volumes", ())
    from_outside = any("secrets-store" in (each.get("csi") or {}).get("driver", "") for each in volumes)
    from_outside |= any(key.startswith(_INJECTORS) for key in annotations)
    return from_outside or any((namespace_of(pod), name) not in read for name in _secret_names(pod["spec"]))


_INJECTORS = ("vault.hashicorp.com/", "vault.security.banzaicloud.io/", "openbao.org/")


def _secret_names(value: object) -> Iterator[str]:
    if isinstance(value, list):
        for each in value:
            yield from _secret_names(each)
    elif isinstance(value, dict):
        for key, inner in value.items():
            if key in {"secret", "secretRef", "secretKeyRef"} and isinstance(inner, dict):
                yield str(inner.get("name") or inner.get("secretName"))
            yield from _secret_names(inner)
