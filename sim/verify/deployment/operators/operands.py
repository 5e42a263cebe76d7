"""Waits for what operators create from the custom resources, and adds it to the workloads."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from sim.cluster.applying import Applier
from sim.cluster.drilled import Provided
from sim.cluster.resources import CONFIG_MAPS, SECRETS, SERVICES
from sim.history import Outcome
from sim.manifests.discover.created import Created
from sim.manifests.discover.model import Workload
from sim.manifests.discover.operated import operator_of
from sim.result import Replacement
from sim.support.object_id import ObjectId
from sim.support.waiting_text import waiting_text
from sim.verdict import Fidelity
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.not_ready import NotReadyCause, cause_of
from sim.verify.context import Verification
from sim.verify.deployment.image_supply import obtain_late
from sim.verify.deployment.operators.owned import Owned, owned_among
from sim.verify.events.start import NotOperated

_POLL_S = 0.5
_SETTLING_PERIOD_S = 3.0
"""An operator creates one pod after the other, and its status follows a change of the spec with a delay."""
_FIRST_POD_TIMEOUT_S = 10.0
"""Unless it is a known server, a resource that has got no pod by then only configures something."""
_CONFIRMATION_PERIOD_S = 30.0
"""For how long a definite cause must stay. A kubelet repeats a pull after 10 s and 20 s."""
_PROGRESS_TIMEOUT_S = 180.0
_MAX_WAIT_S = 1800.0


@dataclass(slots=True)
class _Wait:
    """The wait for one resource. Its times count for less on a busy machine. ``fewest_pods``: 0 if not known."""

    resource: ObjectId
    fewest_pods: int
    arrived: set[str] = field(default_factory=set)
    stalled_s: float = 0.0
    ready_s: float = 0.0
    failing_s: float = 0.0
    needs_no_pods: bool = False

    def note(self, owned: Owned, cause: NotReadyCause, passed_s: float) -> None:
        self.stalled_s = self.stalled_s + passed_s if owned.progress <= self.arrived else 0.0
        self.arrived |= owned.progress
        self.ready_s = self.ready_s + passed_s if owned.is_ready(max(self.fewest_pods, 1)) else 0.0
        self.failing_s = self.failing_s + passed_s if cause.seen_at_s else 0.0
        expects_pods = self.fewest_pods or owned.pods or owned.controllers
        if self.needs_no_pods and expects_pods:
            self.stalled_s = 0.0
        self.needs_no_pods = not expects_pods and self.stalled_s >= _FIRST_POD_TIMEOUT_S


@dataclass(slots=True)
class Operands:
    """The pods and Services of the custom resources whose operator runs."""

    context: Verification
    platform: Deployed
    ready_s: dict[ObjectId, float] = field(default_factory=dict)
    """When each workload was found Ready."""
    _images: dict[str, Provided | None] = field(default_factory=dict)
    _why_no_image: dict[str, str] = field(default_factory=dict)

    def wait_and_adopt(self, resources: Collection[ObjectId]) -> None:
        """Records why a resource is not adopted, unless it needs no pods. Raises SimError."""
        platform, clock = self.platform, self.platform.recorder.clock
        replicas = {server.workload.id: server.workload.replicas for server in platform.inventory.operated}
        waits = [_Wait(resource, replicas.get(resource, 0)) for resource in resources]
        applier, began_s = Applier(platform.cluster.api, "sim"), clock.now_s()
        while not all(wait.needs_no_pods for wait in waits):  # one may get its pods only after another
            patience, waited_s = platform.patience(), clock.now_s() - began_s
            left_s = (_PROGRESS_TIMEOUT_S - min(wait.stalled_s for wait in waits)) * patience
            names = [wait.resource.name for wait in waits if not wait.needs_no_pods]
            platform.say(waiting_text("operators", names, "to be ready", waited_s=waited_s, left_s=left_s))
            clock.sleep_s(_POLL_S)
            is_late = waited_s > _MAX_WAIT_S
            waits = [wait for wait in waits if not self._is_decided(wait, applier, _POLL_S / patience, is_late=is_late)]

    def _is_decided(self, wait: _Wait, applier: Applier, passed_s: float, *, is_late: bool) -> bool:
        platform, resource = self.platform, wait.resource
        served = applier.served(platform.applied[resource]["apiVersion"], resource.kind)
        live = (
            platform.cluster.api.get(served.resource, resource.created_in, resource.name) if served.namespaced else None
        )
        if live is None:
            return True
        owned = Owned.read(platform.view, resource, live)
        cause = cause_of({}, owned.all_pods, platform.view.warnings(resource.created_in))
        wait.note(owned, cause, passed_s)
        if wait.needs_no_pods:
            return False
        if why := self._get_images(owned):
            record_not_operated(platform, resource, why)
        elif wait.ready_s >= _SETTLING_PERIOD_S:
            self._adopt(resource, owned)
        elif is_late or wait.failing_s >= _CONFIRMATION_PERIOD_S or wait.stalled_s >= _PROGRESS_TIMEOUT_S:
            self._record_not_ready(resource, owned, cause)
        else:
            return False
        return True

    def _get_images(self, owned: Owned) -> str:
        """Gets those that its pods name. Returns why one is not available; empty if all are."""
        if new := sorted(owned.images - self._images.keys()):
            self._why_no_image |= obtain_late(self.context, new)
            self._images |= {image: self.platform.cluster.image_for(image) for image in new}
        for image in sorted(owned.images):
            if self._images[image] is None:
                return f"its pods need the image {image}, and {self._why_no_image[image] or 'it is not available'}"
        return ""

    def _adopt(self, resource: ObjectId, owned: Owned) -> None:
        platform = self.platform
        objects = {
            controller: body for controller, body in owned.controllers.items() if controller in owned.lasting_pods
        }
        for kind in (SERVICES, CONFIG_MAPS):
            listed = platform.cluster.api.items(kind, resource.created_in)
            objects |= owned_among(listed, owned.live)
        platform.inventory = platform.inventory.with_created([Created(resource, objects, owned.lasting_pods)])
        self._read_secrets(resource, owned)
        workloads = [workload for workload in platform.inventory.workloads if workload.created_for == resource]
        platform.provided = {
            **platform.provided,
            **{
                workload.id: {container.name: self._provided(container.image) for container in workload.containers}
                for workload in workloads
            },
        }
        self.ready_s |= {workload.id: platform.recorder.clock.now_s() for workload in workloads}
        self._note_replacements(workloads)

    def _provided(self, image: str) -> Provided | None:
        """A template may name by its digest what its pods have by a tag."""
        return self._images.get(image) or self.platform.cluster.image_for(image)

    def _read_secrets(self, resource: ObjectId, owned: Owned) -> None:
        """Adds those that it owns or takes accounts from to the inventory, and so to what the gate knows."""
        platform, state, operator = self.platform, self.context.state, operator_of(resource)
        listed = platform.cluster.api.items(SECRETS, resource.created_in)
        names = {secret.name for secret in owned_among(listed, owned.live)}
        if operator:
            names |= {account.secret for account in operator.accounts(resource.name, owned.live.get("spec"))}
        platform.inventory = platform.inventory.with_objects(
            each for each in listed if each["metadata"]["name"] in names
        )
        state.deployed_inventories[:] = [platform.inventory]

    def _note_replacements(self, workloads: Sequence[Workload]) -> None:
        for workload in workloads:
            for image in dict.fromkeys(container.image for container in workload.containers):
                provided = self._provided(image)
                if provided and provided.fidelity is not Fidelity.DOCUMENTED:
                    used = f"{provided.software} {provided.version}"
                    replacement = Replacement(str(workload.id), image, used, provided.fidelity, provided.reason)
                    self.context.state.replacements.append(replacement)

    def _record_not_ready(self, resource: ObjectId, owned: Owned, cause: NotReadyCause) -> None:
        platform = self.platform
        self._read_secrets(resource, owned)
        pods = Workload(resource, len(owned.all_pods), {}, (), {}, ())
        of_pod = f"{cause.reason}: {cause.message}" if cause.pod else ""
        platform.recorder.record(
            NotOperated(
                target=str(resource),
                outcome=Outcome.FAILED,
                message=of_pod if owned.all_pods else "no pod has it or one of its controllers as an owner",
                evidence=owned.status,
                log=platform.log(pods, cause.pod, cause.container, previous=cause.previous),
            )
        )


def record_not_operated(platform: Deployed, resource: ObjectId, why: str) -> None:
    """For a resource whose operator, or an image of whose pods, is not available."""
    platform.recorder.record(NotOperated(target=str(resource), outcome=Outcome.INDETERMINATE, message=why))
