"""A release on a cluster that stays. Helm upgrades it only after a change, and leaves all deleting to sim."""

from __future__ import annotations

import copy
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.cluster.resources import Object
from sim.errors import Refused
from sim.history import Outcome
from sim.manifests.read.updates import helm_runs, is_helm_hook
from sim.support.object_id import ObjectId
from sim.verify.deployment.adaptations import ensure_mapping
from sim.verify.deployment.applying import AdaptedManifests, without_ttl
from sim.verify.deployment.helm.merging import Rendered
from sim.verify.deployment.helm.process import INSTALL, UPGRADE
from sim.verify.deployment.helm.releases import ChartRelease, Revisions
from sim.verify.deployment.reuse import Earlier, as_stored
from sim.verify.events.start import HelmEnded

_KEEP = {"helm.sh/resource-policy": "keep"}
_RUN_ONCE = frozenset({"Job", "Pod"})


@dataclass(slots=True)
class KeptRelease:
    release: ChartRelease
    manifests: AdaptedManifests
    earlier: Earlier
    _renamed: dict[ObjectId, Object] = field(default_factory=dict)
    """The objects of sim's rendering that Helm has given another name."""

    @classmethod
    def of(cls, release: ChartRelease, manifests: AdaptedManifests) -> KeptRelease | None:
        return cls(release, manifests, manifests.earlier) if manifests.earlier else None

    def command_for(self, offered: Collection[ObjectId]) -> str:
        """``install`` or ``upgrade``; empty if Helm has nothing to do.

        What sim has applied itself stays sim's: an installation's hooks must not run over the data that is there.
        """
        revisions = Revisions.of(self.release, self.manifests.platform.cluster.api)
        if not revisions.is_installed and any(str(object_id) in self.earlier.objects for object_id in offered):
            if revisions.records:
                self._record_earlier_failure(offered)
            return ""
        revisions.forget_unfinished()
        if not revisions.is_installed:
            return INSTALL
        if not revisions.is_latest_deployed or any(map(self._is_outdated, offered)):
            return UPGRADE
        self._leave_as_they_are([each for each in offered if self._is_helms(each)])
        return ""

    def _record_earlier_failure(self, offered: Collection[ObjectId]) -> None:
        ended = HelmEnded(
            target=str(min(offered)),
            outcome=Outcome.INDETERMINATE,
            release=self.release.name,
            command=INSTALL,
            failed_earlier=True,
        )
        self.manifests.platform.recorder.record(ended)

    def _is_helms(self, object_id: ObjectId) -> bool:
        """Not a hook of an installation that is new, which no upgrade would run; nor one that Helm would replace."""
        wanted = self.manifests.objects[object_id]
        if not is_helm_hook(wanted):
            return True
        if str(object_id) not in self.earlier.objects:
            return not helm_runs(wanted, INSTALL) or helm_runs(wanted, UPGRADE)
        return object_id.kind in _RUN_ONCE or not self.earlier.is_present(object_id)

    def _is_outdated(self, object_id: ObjectId) -> bool:
        wanted, previous = self.manifests.objects[object_id], self.earlier.objects.get(str(object_id))
        if is_helm_hook(wanted):
            is_of_both = helm_runs(wanted, INSTALL) and helm_runs(wanted, UPGRADE)
            return is_of_both and previous != wanted and self._is_helms(object_id)
        if previous != wanted or object_id in self.earlier.withheld:
            return True
        if not self.earlier.is_present(object_id):
            return not self._has_deleted_itself(object_id)
        return object_id.kind == "Job" and self.earlier.has_failed(object_id)

    def without_what_stays(self, offered: Collection[ObjectId]) -> set[ObjectId]:
        """Those that an upgrade gets."""
        helms = set(filter(self._is_helms, offered))
        objects = self.manifests.objects
        idle = {each for each in helms if is_helm_hook(objects[each]) and not helm_runs(objects[each], UPGRADE)}
        idle |= set(filter(self._has_deleted_itself, helms))
        self._leave_as_they_are(idle)
        return helms - idle

    def _has_deleted_itself(self, object_id: ObjectId) -> bool:
        """Helm would run such a Job again, although it has not changed."""
        wanted = self.manifests.objects[object_id]
        is_unchanged = wanted == self.earlier.objects.get(str(object_id)) and not is_helm_hook(wanted)
        is_done = object_id in self.manifests.platform.view.done_jobs
        return is_unchanged and is_done and without_ttl(wanted) != wanted and not self.earlier.is_present(object_id)

    def _leave_as_they_are(self, objects: Collection[ObjectId]) -> None:
        platform = self.manifests.platform
        self.manifests.applied_s |= dict.fromkeys(objects, platform.recorder.clock.now_s())
        platform.view.done_jobs.update(object_id for object_id in objects if object_id.kind in _RUN_ONCE)
        never_applied = {object_id for object_id in objects if str(object_id) not in self.earlier.objects}
        platform.provided = {known: each for known, each in platform.provided.items() if known not in never_applied}

    def made_safe(self, answers: Sequence[Rendered], wanted: Mapping[ObjectId, Object]) -> list[Rendered]:
        """``wanted``: the objects as they were before Helm had rendered them."""
        safe = []
        for answer in answers:
            if answer.origin and answer.origin in wanted and answer.origin != answer.id:
                self._renamed[answer.origin] = wanted[answer.origin]
            body = copy.deepcopy(as_stored(self._body_for(answer, wanted)))
            ensure_mapping(body, "metadata", "annotations").update(_KEEP)
            safe.append(replace(answer, body=body))
        return safe

    def _body_for(self, answer: Rendered, wanted: Mapping[ObjectId, Object]) -> Object:
        """What the user has not changed stays: a new revision in a label would restart pods that hold data."""
        previous = self.earlier.objects.get(str(answer.id))
        if previous is None:
            return answer.body
        platform = self.manifests.platform
        body = previous if previous == wanted.get(answer.id) else answer.body
        try:
            self.earlier.make_way(answer.id, body)
        except Refused as error:
            self.manifests.record_rejection(answer.id, error)
            return previous
        self.manifests.objects = platform.applied = {**platform.applied, answer.id: body}
        return body

    def note_applied(self, objects: Collection[ObjectId]) -> None:
        for object_id in set(objects) - self.manifests.rejected:
            self.earlier.note_applied(object_id, self.manifests.objects[object_id])
        self.earlier.objects |= {str(object_id): body for object_id, body in self._renamed.items()}

    def note_failed_upgrade(self, ended: HelmEnded, objects: Collection[ObjectId]) -> None:
        """After a hook that comes first, the stack keeps its old version, as production would."""
        if ended.awaited and not ended.hook.startswith("pre-"):
            self.note_applied(objects)
            return
        why = f"its hook {ended.target} has failed" if ended.awaited else ended.message
        error = Refused("Helm has failed.", "", evidence=f"helm upgrade {self.release.name}: {why}")
        for object_id in objects:
            wanted = self.manifests.objects[object_id]
            if wanted != self.earlier.objects.get(str(object_id)) and not is_helm_hook(wanted):
                self.manifests.record_rejection(object_id, error)
        platform = self.manifests.platform
        not_run = {each for each in objects if is_helm_hook(self.manifests.objects[each]) and str(each) != ended.target}
        platform.view.done_jobs |= not_run
