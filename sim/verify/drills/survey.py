"""What the drills are planned from. Until it has the servers' answers, ``--dry-run`` and a real run make the same."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from sim.cluster.api import KubernetesApi
from sim.cluster.drilled import Work
from sim.cluster.permissions import permissions
from sim.cluster.resources import Object, Resource, name_of, namespace_of
from sim.cluster.shared.consent import Consent
from sim.manifests.discover.clusters import ServerCluster, clusters_of
from sim.manifests.discover.connections.dependencies import dependencies
from sim.manifests.discover.containers import ReferencedObjects
from sim.manifests.discover.data_signs import signs_by_workload
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.manifests.read.values import selector
from sim.policies.objects import LabelSelector
from sim.stacks.effects import Effect
from sim.support.object_id import ObjectId
from sim.verify.cluster.view import WorkloadView
from sim.verify.observers.servers.persistence import Answers, ServerPod, servers_in

_PDBS = Resource("policy/v1", "poddisruptionbudgets", "PodDisruptionBudget")
READ_PDBS = permissions("policy", _PDBS.plural, "list")
"""Every drill needs it: only an eviction is checked against a PDB by the API server."""


@dataclass(frozen=True, slots=True)
class Pdb:
    """A PodDisruptionBudget. ``never_allows``: it requires every pod that there is to be."""

    namespace: str
    name: str
    selects: LabelSelector
    disruptions_allowed: int
    never_allows: bool

    @classmethod
    def of(cls, live: Object) -> Pdb:
        status = live.get("status") or {}
        return cls(
            namespace=namespace_of(live),
            name=name_of(live),
            selects=selector(live["spec"]["selector"]),
            disruptions_allowed=status.get("disruptionsAllowed", 0),
            never_allows=0 < status.get("expectedPods", 0) <= status.get("desiredHealthy", 0),
        )


@dataclass(frozen=True)
class Survey:
    """The workloads, servers and PDBs of a cluster, and what sim may do to them.

    ``servers`` run their own program. ``consent`` is None where sim has deployed them, and everything is allowed.
    ``needs`` has each workload that runs a program of the user's, with those that it connects to.
    ``answers`` is None until the servers have been asked about their data.
    """

    view: WorkloadView
    inventory: Inventory
    servers: Sequence[Server]
    pdbs: Sequence[Pdb]
    consent: Consent | None
    needs: Mapping[ObjectId, Collection[ObjectId]] = field(default_factory=dict)
    own_nodes: bool = True
    answers: Answers | None = None
    operators: Collection[ObjectId] = ()
    """The workloads that operate a server."""
    on_journeys: Collection[ObjectId] = ()
    """The workloads that a journey's writes may pass."""
    job_processors: Collection[ObjectId] = ()
    """The applications that may hold a journey's acknowledged writes."""
    journey_stores: Collection[ObjectId] = ()
    """The stores that only a journey's ``read`` can check, recognised or not."""
    config_maps: Sequence[Object] = ()
    """The workloads' ConfigMaps as the user's cluster has them."""
    lasting_peers: Mapping[ObjectId, Collection[str]] = field(default_factory=dict)
    """The applications that keep a connection open to peers without a ledger, with those."""

    @property
    def left_out(self) -> Mapping[Work, str]:
        return self.consent.left_out if self.consent else {}

    @cached_property
    def sources(self) -> ReferencedObjects:
        return ReferencedObjects(self.inventory.objects)

    @cached_property
    def _with_config_maps(self) -> Inventory:
        return self.inventory.with_objects(self.config_maps) if self.config_maps else self.inventory

    @cached_property
    def live_sources(self) -> ReferencedObjects:
        return ReferencedObjects(self._with_config_maps.objects)

    @cached_property
    def store_signs(self) -> Mapping[ObjectId, Sequence[str]]:
        """What makes each workload look like a store from outside."""
        return signs_by_workload(self._with_config_maps.workloads, self._with_config_maps.services)

    @cached_property
    def named(self) -> Mapping[ObjectId, Collection[ObjectId]]:
        """The workloads that each one names; servers too."""
        return dependencies(self.inventory)

    @cached_property
    def clusters(self) -> Sequence[ServerCluster]:
        return clusters_of(self.inventory)

    def allows(self, effect: Effect, workload: Workload) -> bool:
        return self.consent is None or self.consent.allows(effect, workload.namespace)

    def may_drain(self, node: str) -> bool:
        return self.consent is None or node in self.consent.nodes

    def server_of(self, workload: Workload) -> Server | None:
        return next((server for server in self.servers if server.workload.id == workload.id), None)

    def servers_in(self, pod: Object, workload: Workload) -> list[ServerPod]:
        return servers_in(pod, workload, self.inventory, self.sources)

    def clients_of(self, workload: Workload) -> list[Workload]:
        return [client for client in self.inventory.workloads if workload.id in self.needs.get(client.id, ())]

    def ready_pod_names(self, workload: Workload) -> tuple[str, ...]:
        return tuple(name_of(pod) for pod in self.view.ready_pods(workload))

    def pdbs_of(self, workload: Workload) -> list[Pdb]:
        labels = [pod["metadata"].get("labels") or {} for pod in self.view.pods(workload)]
        return [
            pdb for pdb in self.pdbs if pdb.namespace == workload.namespace and any(map(pdb.selects.matches, labels))
        ]


def read_pdbs(api: KubernetesApi, namespaces: Iterable[str]) -> list[Pdb]:
    """The PDBs of these namespaces, except those without a selector: they select no pod."""
    pdbs = (pdb for namespace in namespaces for pdb in api.items(_PDBS, namespace))
    return [Pdb.of(pdb) for pdb in pdbs if pdb["spec"].get("selector") is not None]
