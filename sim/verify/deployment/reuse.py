"""Brings a kept cluster up to date with the manifests. What has not changed keeps running, and no PVC is deleted."""

from __future__ import annotations

import base64
import hashlib
import json
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from sim.cluster.api import NOT_FOUND
from sim.cluster.applying import Applier
from sim.cluster.inspection.pod_status import is_ready
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.probing.own_pods import ROLE
from sim.cluster.resources import CLAIMS, NETWORK_POLICIES, PODS, Object, Resource, name_of, namespace_of, uid_of
from sim.errors import Refused
from sim.manifests.discover.model import Workload
from sim.manifests.discover.supplied import is_supplied
from sim.manifests.read.kinds import is_custom
from sim.manifests.read.updates import HOLD_DATA, immutable_changes, is_helm_hook, is_made_anew, merge_patch
from sim.support.object_id import ObjectId
from sim.support.plain import at, entries, walk
from sim.support.waiting import poll, wait_until
from sim.support.wording import some
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.rollout import revision_of
from sim.verify.cluster.view import owner_of
from sim.verify.deployment.adaptations import Adapted, mapping_at
from sim.verify.deployment.kept_claims import KeptClaims

_INPUTS = "sim.local/inputs"
_SECRETS = "sim.local/secrets"
_INVALID = "422"
_DELETION_TIMEOUT_S = 300.0


def mark_inputs(adapted: Adapted, workloads: list[Workload], earlier: Earlier) -> None:
    """Annotates each pod template with digests of its images' content, its ConfigMaps and its Secrets.

    The template then changes with them, so a new build under the same tag runs.
    """
    objects = {str(object_id): body for object_id, body in earlier.after_update(adapted.objects).items()}
    for workload in workloads:
        has_template = len(workload.path) > 1
        if workload.id not in adapted.objects or not has_template:
            continue
        template = mapping_at(adapted.objects[workload.id], *workload.path[:-1])
        digests = {_INPUTS: _digest_of_inputs(adapted, workload, template)}
        secrets, earlier_secrets = (_digest_of_secrets(each, workload, template) for each in (objects, earlier.objects))
        marks = mapping_at(earlier.objects.get(str(workload.id)), *workload.path[:-1], "metadata", "annotations")
        if _INPUTS in marks and _differs_only_in_sims_builds(adapted, workload, template, earlier):
            digests[_INPUTS] = str(marks[_INPUTS])
        # Release 0.6 has not marked the Secrets, which is no reason to replace its pods.
        if not marks or _SECRETS in marks or secrets != earlier_secrets:
            digests[_SECRETS] = secrets
        metadata = template["metadata"] = template.get("metadata") or {}
        metadata["annotations"] = {**(metadata.get("annotations") or {}), **digests}


def _digest_of_secrets(objects: Mapping[str, Object], workload: Workload, template: Object) -> str:
    """Of the keys that it reads: a database is not restarted for its application's key in the same Secret."""
    values = []
    for path, reference in walk(template):
        if path and path[-1] in {"secret", "secretRef", "secretKeyRef"} and isinstance(reference, dict):
            name = str(reference.get("secretName") or reference.get("name"))
            namespaces = {workload.namespace, workload.id.namespace}
            for secret in filter(None, (objects.get(str(ObjectId(each, "Secret", name))) for each in namespaces)):
                data = mapping_at(as_stored(secret), "data")
                values.append(data.get(str(reference["key"])) if "key" in reference else sorted(map(str, data.items())))
    return _digest(values)


def _config_maps_of(adapted: Adapted, workload: Workload, template: Object) -> dict[ObjectId, Object]:
    text = json.dumps(template, default=str)
    return {
        object_id: body
        for object_id, body in adapted.objects.items()
        if object_id.kind == "ConfigMap" and object_id.created_in == workload.namespace
        if f'"{object_id.name}"' in text
    }


def _differs_only_in_sims_builds(adapted: Adapted, workload: Workload, template: Object, earlier: Earlier) -> bool:
    """Whether it is a Job that runs no image of the user's, and whose ConfigMaps are as they were.

    A new release of sim may build the same software anew, which is no reason to run a migration again.
    """
    images = adapted.provided[workload.id].values()
    if not workload.runs_to_completion or not all(image and image.software for image in images):
        return False
    config_maps = _config_maps_of(adapted, workload, template).items()
    return all(_digest(body) == _digest(earlier.objects.get(str(object_id))) for object_id, body in config_maps)


def _digest_of_inputs(adapted: Adapted, workload: Workload, template: Object) -> str:
    config_maps = list(_config_maps_of(adapted, workload, template).values())
    images = [image.content if image else None for image in adapted.provided[workload.id].values()]
    return _digest([config_maps, images])


def _digest(value: object) -> str:
    return hashlib.sha256(json.dumps(value, default=str).encode()).hexdigest()[:16]


def as_stored(body: Object) -> Object:
    """A Secret has no ``stringData`` on the cluster, so a patch of that would remove no key."""
    texts = mapping_at(body, "stringData")
    if not texts or not all(isinstance(text, str) for text in texts.values()):
        return body
    encoded = {key: base64.b64encode(text.encode()).decode() for key, text in texts.items()}
    return {key: body[key] for key in body if key != "stringData"} | {"data": mapping_at(body, "data") | encoded}


@dataclass(slots=True)
class Earlier:
    """What has been applied to the kept cluster, by id. ``file`` has that between runs."""

    platform: Deployed
    file: Path
    objects: dict[str, Object]
    withheld: dict[ObjectId, str] = field(default_factory=dict)
    """Why sim does not apply the edits of these objects."""
    changed: dict[ObjectId, Object] = field(default_factory=dict)
    """The objects that this run has created or updated, as the API server has returned them."""
    _known: frozenset[str] = field(init=False)
    _applier: Applier = field(init=False)
    _claims: KeptClaims = field(init=False)

    def __post_init__(self) -> None:
        self._applier = Applier(self.platform.cluster.api, "sim")
        self._claims = KeptClaims(self.platform.cluster.api, self._applier)
        self._known = frozenset(self.objects)

    @classmethod
    def read(cls, platform: Deployed, file: Path) -> Earlier:
        return cls(platform, file, json.loads(file.read_bytes()) if file.is_file() else {})

    def save(self) -> None:
        self.file.write_text(json.dumps(self.objects, default=str), encoding="utf-8")

    def after_update(self, wanted: Mapping[ObjectId, Object]) -> dict[ObjectId, Object]:
        return {**wanted, **{object_id: self.objects[str(object_id)] for object_id in self.withheld}}

    def unwanted_but_kept(self, wanted: Mapping[ObjectId, Object]) -> set[str]:
        """Returns the objects that the manifests no longer have, and that stay because they hold data."""
        unwanted = self.objects.keys() - set(map(str, wanted))
        return {name for name in unwanted if self._holds_data(self.objects[name])}

    def prune(self, wanted: Mapping[ObjectId, Object]) -> None:
        """Deletes the objects that are no longer wanted, unless they hold data.

        Also deletes the policies that admit sim's relay, if those that they follow have changed.
        """
        api = self.platform.cluster.api
        wanted_by_name = {str(object_id): body for object_id, body in wanted.items()}
        kept = self.unwanted_but_kept(wanted)
        for name, previous in list(self.objects.items()):
            if previous["kind"] == NETWORK_POLICIES.kind and previous != wanted_by_name.get(name):
                for policy in api.items(NETWORK_POLICIES, namespace_of(previous) or "default", labelSelector=ROLE):
                    api.delete(NETWORK_POLICIES, namespace_of(policy), name_of(policy))
            if name in wanted_by_name or name in kept:
                continue
            if claims := self._delete(name):
                self.platform.note(f"{name} is deleted, since the manifests no longer have it. {_stay(claims)}")
        if present := sorted(name for name in kept if self._live(self.objects[name])):
            self.platform.note(
                f"the manifests no longer have {some(present)}. What holds data stays until you delete it with"
                " sim cluster kubectl"
            )

    def apply(self, object_id: ObjectId, wanted: Object, create: Callable[[], Object]) -> None:
        """Creates or updates the object, unless the cluster has it as it is wanted. Raises Refused."""
        previous = self.objects.get(str(object_id))
        live = previous and self._live(previous)
        if previous is None or not live:
            has_deleted_itself = at(wanted, "spec", "ttlSecondsAfterFinished") is not None or is_helm_hook(wanted)
            if not (previous == wanted and has_deleted_itself and object_id in self.platform.view.done_jobs):
                self.changed[object_id] = create()
        elif why := self.withheld.get(object_id) or _why_volumes_stay(previous, wanted):
            raise Refused(f"{object_id} is not updated.", _INVALID, evidence=why)
        elif object_id.kind == "Job" and has_condition(live, "Failed"):  # another object's edit may be the fix
            self.changed[object_id] = self._replace(object_id, wanted, create)
        elif previous != wanted:
            if object_id.kind == "StatefulSet" or is_custom(object_id):
                self._keep_claims_through_scaling(object_id, live, wanted)
            self.changed[object_id] = self._update(object_id, previous, wanted, create)
            if object_id.kind == "StatefulSet":
                self._delete_stuck_pods(self.changed[object_id])
        self.objects[str(object_id)] = wanted

    def make_way(self, object_id: ObjectId, wanted: Object) -> None:
        """Does what :meth:`apply` does before an update, for one that Helm makes. Raises Refused."""
        previous = self.objects[str(object_id)]
        if not (live := self._live(previous)):
            return
        if why := self.withheld.get(object_id) or _why_volumes_stay(previous, wanted):
            raise Refused(f"{object_id} is not updated.", _INVALID, evidence=why)
        fields = " and ".join(immutable_changes(object_id.kind, previous, wanted))
        if fields and not self._holds_data(previous):
            self._replace(object_id, wanted, dict, _why_replaced(fields))
        elif object_id.kind == "Job" and (previous != wanted or has_condition(live, "Failed")):
            self._replace(object_id, wanted, dict)
        elif previous != wanted and (object_id.kind == "StatefulSet" or is_custom(object_id)):
            self._keep_claims_through_scaling(object_id, live, wanted)

    def note_applied(self, object_id: ObjectId, wanted: Object) -> None:
        """Does what :meth:`apply` does after an update."""
        if self.objects.get(str(object_id)) != wanted and (live := self._live(wanted)):
            self.changed[object_id] = live
            if object_id.kind == "StatefulSet" and str(object_id) in self.objects:
                self._delete_stuck_pods(live)
        self.objects[str(object_id)] = wanted

    def is_present(self, object_id: ObjectId) -> bool:
        return bool(self._live(self.objects[str(object_id)]))

    def has_failed(self, job: ObjectId) -> bool:
        return has_condition(self._live(self.objects[str(job)]) or {}, "Failed")

    def is_seen(self, workload: Workload) -> bool:
        """Whether the view has caught up with what this run has applied."""
        applied, live = self.changed.get(workload.id), self.platform.view.controller(workload)
        if applied is None or not live or live["kind"] != applied["kind"]:
            return True
        return uid_of(live) == uid_of(applied) and live["metadata"]["generation"] >= applied["metadata"]["generation"]

    def had(self, workload: Workload) -> bool:
        """Whether an earlier run has applied it."""
        return str(workload.id) in self._known

    def _update(self, object_id: ObjectId, previous: Object, wanted: Object, create: Callable[[], Object]) -> Object:
        patch = merge_patch(as_stored(previous), as_stored(wanted))
        try:
            return self.platform.cluster.api.patch(*self._address(previous), patch)
        except Refused as error:
            if error.code not in {NOT_FOUND, _INVALID} or self._holds_data(previous):
                raise
            is_immutable = error.code == _INVALID and not is_made_anew(wanted) and not is_supplied(object_id)
        fields = " and ".join(immutable_changes(object_id.kind, previous, wanted)) or "an immutable field"
        return self._replace(object_id, wanted, create, _why_replaced(fields) if is_immutable else "")

    def _holds_data(self, body: Object) -> bool:
        """Whether its deletion would delete data that sim cannot keep."""
        if body["kind"] in HOLD_DATA:
            return True
        group = body["apiVersion"].rpartition("/")[0]
        if not is_custom(ObjectId("", body["kind"], name_of(body), group)) or not (live := self._live(body)):
            return False
        declared = {name_of(each) for each in self.objects.values() if each["kind"] == CLAIMS.kind}
        return bool(self._claims.managed_for(live, declared))

    def _keep_claims_through_scaling(self, object_id: ObjectId, live: Object, wanted: Object) -> None:
        claims = self._claims.keep_through_scaling(live, wanted)
        before, after = (at(body, "spec", "replicas") for body in (live, wanted))
        if claims and isinstance(before, int) and isinstance(after, int) and after < before:
            self.platform.note(f"{object_id} is scaled down, and sim ignores whenScaled: Delete. {_stay(claims)}")

    def _replace(self, object_id: ObjectId, wanted: Object, create: Callable[[], Object], why: str = "") -> Object:
        """Says ``why``, if there is one. Raises Refused before it deletes what runs, if the new object is invalid."""
        resource, namespace, _ = self._address(wanted)
        try:
            self.platform.cluster.api.request("POST", resource.path(namespace), wanted, parameters={"dryRun": "All"})
        except Refused as error:  # its name, its address and its share of a quota are still taken
            if error.code == _INVALID and "already allocated" not in error.evidence:
                raise
        claims = self._delete(str(object_id))  # if the new one is rejected, it is not there
        if why:
            self.platform.note(f"{object_id} is deleted and created again: {why}. {_stay(claims)}".strip())
        return create()

    def _delete_stuck_pods(self, stateful_set: Object) -> None:
        """Its controller waits for a broken pod to be Ready before it gives that pod the fix."""
        api, address = self.platform.cluster.api, self._address(stateful_set)
        live = poll(
            lambda: api.get(*address) or stateful_set,
            self.platform.recorder.clock,
            deadline_s=_DELETION_TIMEOUT_S,
            satisfied=lambda live: live["status"].get("observedGeneration", 0) >= live["metadata"]["generation"],
        )
        for pod in self.platform.view.pods_in(namespace_of(live)):
            is_own = owner_of(pod) == (live["kind"], name_of(live))
            if is_own and not is_ready(pod) and revision_of(pod) != live["status"].get("updateRevision"):
                with suppress(Refused):  # the controller has been faster
                    api.delete(PODS, namespace_of(pod), name_of(pod), {"preconditions": {"uid": uid_of(pod)}})

    def _delete(self, name: str) -> list[str]:
        """Deletes an object that was applied, and returns the PVCs that it leaves."""
        api, body = self.platform.cluster.api, self.objects[name]
        live = self._live(body)
        claims = self._claims.keep_through_deletion(live) if live else []
        del self.objects[name]
        if not live:
            return []
        address = self._address(body)
        api.delete(*address, {"propagationPolicy": "Foreground"})
        gone = f"{body['kind']} {name_of(body)} is deleted"
        clock = self.platform.recorder.clock
        wait_until(lambda: "it is there" if api.get(*address) else None, gone, clock, deadline_s=_DELETION_TIMEOUT_S)
        return claims

    def _live(self, body: Object) -> Object | None:
        return self._applier.get(body)

    def _address(self, body: Object) -> tuple[Resource, str, str]:
        served = self._applier.served(body["apiVersion"], body["kind"])
        return served.resource, (namespace_of(body) or "default") if served.namespaced else "", name_of(body)


def _why_replaced(fields: str) -> str:
    return f"a change of {fields} is rejected, in production too"


def _stay(claims: Sequence[str]) -> str:
    return f"Its PVCs stay, with their data: {some(claims)}" if claims else ""


def _why_volumes_stay(previous: Object, wanted: Object) -> str:
    """A new StatefulSet would take over the PVCs as they are."""
    templates = (entries(at(body, "spec", "volumeClaimTemplates")) for body in (previous, wanted))
    old, new = ({str(at(each, "metadata", "name")): at(each, "spec") for each in listed} for listed in templates)
    if changed := sorted(name for name in old.keys() & new.keys() if old[name] != new[name]):
        return f"the PVCs of the volumeClaimTemplate {changed[0]} exist, and cannot change. A new stack gets new ones"
    return ""
