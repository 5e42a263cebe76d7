"""With ``--reuse``: brings a kept cluster up to date with the manifests, and leaves running what has not changed."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from sim.backends.kubernetes.api import NOT_FOUND
from sim.backends.kubernetes.applying import Applier
from sim.backends.kubernetes.inspection.health import HEALTHY, health_of
from sim.backends.kubernetes.probing.own_pods import ROLE
from sim.backends.kubernetes.resources import NETWORK_POLICIES, Object, Resource, name_of, namespace_of, uid_of
from sim.errors import Refused
from sim.manifests.discover.model import Workload
from sim.manifests.read.updates import HOLD_DATA, merge_patch
from sim.support.waiting import wait_until
from sim.topology.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.view import is_ending
from sim.verify.deployment.adaptations import Adapted, mapping_at

_INPUTS = "sim.local/inputs"
_INVALID = "422"
_DELETION_TIMEOUT_S = 300.0


def mark_inputs(adapted: Adapted, workloads: list[Workload]) -> None:
    """Annotates each pod template with a digest of its images' content and its ConfigMaps.

    The template then changes with them, so a new build under the same tag runs.
    """
    for workload in workloads:
        has_template = len(workload.path) > 1
        if workload.id not in adapted.objects or not has_template:
            continue
        template = mapping_at(adapted.objects[workload.id], *workload.path[:-1])
        digest = _digest_of_inputs(adapted, workload, template)
        metadata = template["metadata"] = template.get("metadata") or {}
        metadata["annotations"] = {**(metadata.get("annotations") or {}), _INPUTS: digest}


def _digest_of_inputs(adapted: Adapted, workload: Workload, template: Object) -> str:
    text = json.dumps(template, default=str)
    config_maps = [
        body
        for object_id, body in adapted.objects.items()
        if object_id.kind == "ConfigMap" and object_id.created_in == workload.namespace
        if f'"{object_id.name}"' in text
    ]
    images = [image.content if image else None for image in adapted.provided[workload.id].values()]
    return hashlib.sha256(json.dumps([config_maps, images], default=str).encode()).hexdigest()[:16]


@dataclass(slots=True)
class Earlier:
    """What has been applied to the kept cluster, by id. ``file`` has that between runs."""

    platform: Deployed
    file: Path
    objects: dict[str, Object]
    is_written: Callable[[ObjectId, str, str], bool] = lambda _secret, _part, _key: False
    """Whether a Secret's value is the user's own, and is applied when it changes."""
    _changed: dict[ObjectId, Object] = field(default_factory=dict)
    _applier: Applier = field(init=False)

    def __post_init__(self) -> None:
        self._applier = Applier(self.platform.cluster.api, "sim")

    @classmethod
    def read(cls, platform: Deployed, file: Path) -> Earlier:
        return cls(platform, file, json.loads(file.read_bytes()) if file.is_file() else {})

    def save(self) -> None:
        self.file.write_text(json.dumps(self.objects, default=str), encoding="utf-8")

    def prune(self, wanted: Mapping[ObjectId, Object]) -> None:
        """Deletes the objects that are no longer wanted, unless they hold data.

        Also deletes the policies that admit sim's relay, if those that they follow have changed.
        """
        api = self.platform.cluster.api
        wanted_by_name = {str(object_id): body for object_id, body in wanted.items()}
        for name, previous in list(self.objects.items()):
            if previous["kind"] == NETWORK_POLICIES.kind and previous != wanted_by_name.get(name):
                for policy in api.items(NETWORK_POLICIES, namespace_of(previous) or "default", labelSelector=ROLE):
                    api.delete(NETWORK_POLICIES, namespace_of(policy), name_of(policy))
            if name not in wanted_by_name and previous["kind"] not in HOLD_DATA:
                self._delete(self.objects.pop(name))

    def apply(self, object_id: ObjectId, wanted: Object, create: Callable[[], Object]) -> None:
        """Creates or updates the object, unless the cluster has it as it is wanted. Raises Refused."""
        previous = self.objects.get(str(object_id))
        if previous is not None and object_id.kind == "Secret":
            wanted = self._with_earlier_values(object_id, previous, wanted)
        if previous is None:
            self._changed[object_id] = create()
        elif previous != wanted or self._has_vanished(object_id, previous):
            self._changed[object_id] = self._update(object_id, previous, wanted, create)
        self.objects[str(object_id)] = wanted

    def _has_vanished(self, object_id: ObjectId, body: Object) -> bool:
        """Whether it is a Job or a pod that is gone. A Job may have deleted itself."""
        return object_id.kind in {"Job", "Pod"} and not self.platform.cluster.api.get(*self._address(body))

    def has_rolled_out(self, workload: Workload) -> bool:
        """Whether the changed workload has replaced its pods. Readiness does not tell: its old pods are Ready, too."""
        view = self.platform.view
        applied = self._changed.get(workload.id)
        live = view.controller(workload)
        if applied is None or not live or live["kind"] != applied["kind"]:
            return True
        is_seen = (
            uid_of(live) == uid_of(applied) and live["metadata"]["generation"] >= applied["metadata"]["generation"]
        )
        is_done = workload.runs_to_completion or health_of(live) == HEALTHY
        return is_seen and is_done and not any(map(is_ending, view.pods(workload)))

    def _with_earlier_values(self, object_id: ObjectId, previous: Object, wanted: Object) -> Object:
        """The Secret with the values that it has on the cluster.

        A chart, or sim, may generate others each time, and the servers have set up their accounts already.
        """

        def value_of(part: str, key: str) -> object:
            new = wanted[part][key]
            old = mapping_at(previous, part).get(key, new)
            return new if old != new and self.is_written(object_id, part, key) else old

        parts = [part for part in ("data", "stringData") if isinstance(wanted.get(part), dict)]
        kept = wanted | {part: {key: value_of(part, key) for key in wanted[part]} for part in parts}
        if kept != wanted:
            self.platform.note(f"{object_id} keeps the values that it had on this cluster; new ones need a new cluster")
        return kept

    def _update(self, object_id: ObjectId, previous: Object, wanted: Object, create: Callable[[], Object]) -> Object:
        try:
            return self.platform.cluster.api.patch(*self._address(previous), merge_patch(previous, wanted))
        except Refused as error:
            if error.code not in {NOT_FOUND, _INVALID} or previous["kind"] in HOLD_DATA:
                raise
        self._delete(previous)  # a field that is immutable has changed
        del self.objects[str(object_id)]  # if the new one is rejected, the next run must not take it to be there
        return create()

    def _delete(self, body: Object) -> None:
        api = self.platform.cluster.api
        address = self._address(body)
        api.delete(*address, {"propagationPolicy": "Foreground"})
        gone = f"{body['kind']} {name_of(body)} is deleted"
        clock = self.platform.recorder.clock
        wait_until(lambda: "it is there" if api.get(*address) else None, gone, clock, deadline_s=_DELETION_TIMEOUT_S)

    def _address(self, body: Object) -> tuple[Resource, str, str]:
        served = self._applier.served(body["apiVersion"], body["kind"])
        return served.resource, (namespace_of(body) or "default") if served.namespaced else "", name_of(body)
