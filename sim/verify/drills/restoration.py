"""Installs a drill group's workloads anew, so that no drill meets what an earlier one has broken."""

from __future__ import annotations

from dataclasses import dataclass, field

from sim.cluster.resources import CLAIMS, PODS, Object, name_of, namespace_of
from sim.errors import RigError
from sim.support.object_id import ObjectId
from sim.support.waiting import wait_until
from sim.support.wording import listed
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.shared_nodes import NodeUse
from sim.verify.cluster.shortened_delay import Delay
from sim.verify.cluster.view import CONTROLLERS
from sim.verify.context import Verification
from sim.verify.deployment.applying import AdaptedManifests
from sim.verify.deployment.placement import named_pvcs
from sim.verify.deployment.startup import Startup

_REMOVAL_TIMEOUT_S = 120.0
_RESOURCES = {**CONTROLLERS, PODS.kind: PODS}


@dataclass(slots=True)
class Restoration:
    """``platform`` has those of a group's workloads that had started. Their data goes, and their Jobs run again."""

    context: Verification
    platform: Deployed
    _delays: dict[ObjectId, Delay] = field(init=False)

    def __post_init__(self) -> None:
        provided = self.platform.provided
        self._delays = {known: delay for known, delay in self.platform.delays.copy().items() if known in provided}

    @property
    def is_possible(self) -> bool:
        """Only on a cluster that ends with this run: on any other, somebody may want the data, or to see the damage."""
        platform = self.platform
        is_disposable = platform.cluster.capabilities.controls_nodes and not platform.cluster.kept
        return is_disposable and all(
            workload.id in platform.applied and workload.id.kind in _RESOURCES for workload in platform.workloads
        )

    def reinstall(self) -> None:
        """Raises SimError unless all but the Jobs are up again."""
        platform = self.platform
        claims = self._claims()
        pvcs = [
            each for each in platform.applied if each.kind == CLAIMS.kind and (each.created_in, each.name) in claims
        ]
        objects = {each: platform.applied[each] for each in (*pvcs, *(workload.id for workload in platform.workloads))}
        with platform.nodes.used(NodeUse.UNCHANGED, platform.recorder.clock):
            self._remove(claims)
            platform.delays.update(self._delays)
            causes = Startup(self.context, platform, AdaptedManifests(platform, objects)).apply_again()
        if down := [f"{known.name} ({cause.reason})" for known, cause in causes.items() if known.kind != "Job"]:
            raise RigError(f"{listed(down)} did not start again.")

    def _claims(self) -> set[tuple[str, str]]:
        """The namespace and the name of each PVC of its pods, also of those that are missing now."""
        claims: set[tuple[str, str]] = set()
        for workload in self.platform.workloads:
            live = self.platform.view.controller(workload).get("spec", {})
            templates = map(name_of, live.get("volumeClaimTemplates", ()))
            names = {f"{name}-{workload.name}-{number}" for name in templates for number in range(workload.replicas)}
            claims |= {(workload.namespace, name) for name in names} | named_pvcs(workload)
        return claims

    def _remove(self, claims: set[tuple[str, str]]) -> None:
        platform = self.platform
        api, view = platform.cluster.api, platform.view
        for workload in platform.workloads:
            options: Object = {"propagationPolicy": "Background"}
            api.delete(_RESOURCES[workload.id.kind], workload.namespace, workload.name, options)
        for claim in claims:
            api.delete(CLAIMS, *claim)

        def leftover() -> str | None:
            pods = [pod for workload in platform.workloads for pod in view.pods(workload)]
            for pod in pods:
                if pod["metadata"].get("deletionGracePeriodSeconds", 2) > 1:
                    api.delete(PODS, namespace_of(pod), name_of(pod), {"gracePeriodSeconds": 1})
            left = pods or [found for claim in claims if (found := api.get(CLAIMS, *claim))]
            return listed(map(name_of, left)) or None

        what = "The pods and PVCs of the workloads are gone"
        wait_until(leftover, what, platform.recorder.clock, deadline_s=_REMOVAL_TIMEOUT_S, poll_s=0.5)
