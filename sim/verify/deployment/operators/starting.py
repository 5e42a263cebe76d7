"""Starts the manifests' own operators, and then the custom resources of all that run."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sim.cluster.resources import DEPLOYMENTS, name_of, namespace_of
from sim.manifests.discover.model import Workload
from sim.manifests.pods import may_lead_to_pods
from sim.support.object_id import ObjectId
from sim.verify.context import Verification
from sim.verify.deployment.applying import AdaptedManifests
from sim.verify.deployment.operators.choice import own_operators
from sim.verify.deployment.operators.operands import Operands, record_not_operated
from sim.verify.deployment.operators.preparation import Installed


@dataclass(frozen=True, slots=True)
class Operators:
    """``own``: by API group, those of the manifests whose images are there."""

    context: Verification
    manifests: AdaptedManifests
    installed: Installed
    own: Mapping[str, Sequence[Workload]]

    @property
    def resources(self) -> list[ObjectId]:
        """Those that wait for :meth:`start`. The workloads that sim knows without their operator are none."""
        groups = {*self.installed.running, *self.own}
        workloads = {workload.id for workload in self.context.inventory.workloads}
        return [each for each in self.manifests.objects if each.group in groups and each not in workloads]

    def start(self) -> dict[ObjectId, float]:
        """Adds the workloads that they create to the platform, and returns when each was Ready. Raises SimError."""
        manifests, platform = self.manifests, self.manifests.platform
        # An operator of the manifests may need one of these, such as the Certificate of its webhook.
        manifests.apply(resource for resource in self.resources if resource.group not in self.own)
        why_not = self.installed.why_not | self._start_own()
        manifests.apply(each for each in self.resources if each.group in self.own and each.group not in why_not)
        for resource in (object_id for object_id in manifests.objects if object_id.group in why_not):
            if resource not in platform.provided:
                record_not_operated(platform, resource, why_not[resource.group])
        applied = [each for each in self.resources if each in manifests.applied_s and each not in manifests.rejected]
        operands = Operands(self.context, platform)
        operands.wait_and_adopt(list(filter(may_lead_to_pods, applied)))
        for workload in platform.workloads:
            if workload.created_for:
                manifests.applied_s[workload.id] = manifests.applied_s[workload.created_for]
                platform.operators[workload.id] = self._operators_of(workload.created_for.group)
        return operands.ready_s

    def _start_own(self) -> dict[str, str]:
        """Returns, by API group, why the manifests' operator does not run."""
        manifests, platform = self.manifests, self.manifests.platform
        real = {workload.id: workload for group in self.own for workload in self._with_its_parts(group)}
        manifests.apply(real.keys() - manifests.applied_s.keys())
        accepted = [workload for workload in real.values() if workload.id not in manifests.rejected]
        causes = platform.wait_for(accepted, platform.view.is_complete, "starting the operators")
        why_not = {}
        for group, operators in own_operators(self.context.inventory).items():
            if group not in self.own:
                why_not[group] = f"the image of its operator {operators[0].name} is not available"
            elif not any(map(platform.view.is_complete, self.own[group])):
                first = self.own[group][0]
                reason = f" ({causes[first.id].reason})" if first.id in causes else ""
                why_not[group] = f"its operator {first.name} did not become Ready{reason}"
        return why_not

    def _with_its_parts(self, group: str) -> list[Workload]:
        """The operator, with the webhook of its release and what makes that webhook's certificate."""
        operators = self.own[group]
        products = {(each.namespace, each.labels.get("app.kubernetes.io/instance")) for each in operators}
        return [
            *operators,
            *(
                workload
                for workload in self.manifests.platform.workloads
                if (workload.namespace, workload.labels.get("app.kubernetes.io/instance", "")) in products
                if any(word in workload.name for word in ("webhook", "injector", "admission"))
            ),
        ]

    def _operators_of(self, group: str) -> Sequence[Workload]:
        if group in self.own:
            return self.own[group]
        deployments = (body for body in self.installed.running[group].objects if body["kind"] == DEPLOYMENTS.kind)
        ids = (ObjectId(namespace_of(body), DEPLOYMENTS.kind, name_of(body), "apps") for body in deployments)
        return [Workload(deployment, 1, {}, (), {}, ()) for deployment in ids]
