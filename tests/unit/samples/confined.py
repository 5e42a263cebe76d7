"""Manifests as ``--deploy`` applies them to the namespace ``shop``."""

from __future__ import annotations

from sim.cluster.drilled import Provided
from sim.cluster.ephemeral import egress
from sim.manifests.discover.inventory import Inventory
from sim.verify.deployment.adaptations import Adapted, Supply, adapt
from sim.verify.deployment.confinement import Confinement, confine, namespaces_for
from tests.unit.samples.verifications.verify_live_sample import Object, inventory_of, known, made

RUN = "sim-deploy-000000"


def adapted_for_deploy(inventory: Inventory, storage_class: str = "") -> Adapted:
    images = {container.image: Provided() for workload in inventory.workloads for container in workload.containers}
    return adapt(inventory, Supply(images, storage_class=storage_class))


def confined_inventory(inventory: Inventory, storage_class: str = "") -> Adapted:
    adapted = adapted_for_deploy(inventory, storage_class)
    checks = {name: {"name": egress.CHECK} for name in namespaces_for(inventory, existing={"kube-system"})}
    confine(adapted, inventory, Confinement(RUN, checks, "python"))
    return adapted


def confined(*objects: Object) -> Adapted:
    return confined_inventory(inventory_of(*objects))


def applied(manifest: Object, *others: Object) -> Object:
    return confined(manifest, *others).objects[known(manifest)]


def rabbitmq_cluster(**spec: object) -> Object:
    return made("RabbitmqCluster", "broker", "rabbitmq.com/v1beta1", spec={"image": "rabbitmq:4.3", **spec})
