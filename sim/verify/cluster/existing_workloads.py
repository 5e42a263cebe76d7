"""On a shared cluster sim deploys nothing: it finds the manifests' workloads there, as they are now."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass

from sim.cluster.api import KubernetesApi
from sim.cluster.resources import SECRETS, Object, namespace_of
from sim.manifests.discover.inventory import Inventory, discover
from sim.manifests.discover.model import Workload
from sim.manifests.read.autoscalers import AUTOSCALERS
from sim.support.object_id import ObjectId
from sim.verify.cluster.pod_sources import source_references
from sim.verify.cluster.view import WorkloadView

_INJECTORS = ("vault.hashicorp.com/", "vault.security.banzaicloud.io/", "openbao.org/")


@dataclass(frozen=True, slots=True)
class FoundWorkloads:
    """The manifests' workloads in the cluster.

    ``inventory`` has them with the specs that the cluster has. ``absent``: those that it does not have.
    """

    inventory: Inventory
    present: tuple[ObjectId, ...]
    absent: tuple[ObjectId, ...]


def find_workloads(
    inventory: Inventory, view: WorkloadView, namespaces: Collection[str], note: Callable[[str], None]
) -> FoundWorkloads:
    """Looks the workloads up in the cluster, and notes those that run other images there.

    Jobs are left out: one that has finished may have been cleaned up.
    """
    present, absent = [], []
    for workload in inventory.workloads:
        if workload.namespace not in namespaces or workload.runs_to_completion:
            continue
        if view.controller(workload) or view.pods(workload):
            present.append(workload)
        else:
            absent.append(workload.id)
    as_they_run = _with_live_specs(inventory, view, present)
    running = {workload.id: workload for workload in as_they_run.workloads}
    for workload in present:
        live_images = _images(running[workload.id])
        if live_images != _images(workload):
            note(f"{workload.name} runs {', '.join(live_images)} in this cluster, and the manifests say otherwise")
    return FoundWorkloads(
        inventory=as_they_run, present=tuple(workload.id for workload in present), absent=tuple(absent)
    )


def _with_live_specs(inventory: Inventory, view: WorkloadView, workloads: Collection[Workload]) -> Inventory:
    """The inventory with the cluster's specs, and without HPAs: the replicas that count are those they have set."""
    objects = {object_id: body for object_id, body in inventory.objects.items() if object_id.kind not in AUTOSCALERS}
    for workload in workloads:
        if (live := view.controller(workload)) and live["kind"] == workload.id.kind:
            objects[workload.id] = {**objects[workload.id], "spec": live["spec"]}
    return discover(objects, inventory.locator)


def _images(workload: Workload) -> list[str]:
    return [container.image for container in workload.containers]


def secrets_of(api: KubernetesApi, pods: Collection[Object]) -> list[Object]:
    """Reads the Secrets that these pods use, and no other."""
    names = sorted({(namespace_of(pod), name) for pod in pods for name in _secret_names(pod)})
    return [secret for key in names if (secret := api.get(SECRETS, *key))]


def has_unread_secrets(pod: Object, read: Collection[tuple[str, str]]) -> bool:
    """Whether the pod uses a secret that is not among ``read``, or an injected one."""
    return has_injected_secrets(pod) or any((namespace_of(pod), name) not in read for name in _secret_names(pod))


def has_injected_secrets(pod: Object) -> bool:
    """Whether secrets reach the pod past the API server: from the Secrets Store CSI driver, or by an injector."""
    annotations = pod["metadata"].get("annotations") or {}
    volumes = pod["spec"].get("volumes") or ()
    from_driver = any("secrets-store" in (volume.get("csi") or {}).get("driver", "") for volume in volumes)
    return from_driver or any(key.startswith(_INJECTORS) for key in annotations)


def _secret_names(pod: Object) -> Iterator[str]:
    sources = (reference.source for reference in source_references("", pod["spec"]))
    return (source.name for source in sources if source.kind == "Secret")
