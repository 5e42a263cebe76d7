"""With ``--reuse``: brings a kept cluster up to date with the manifests, and leaves running what has not changed."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from sim.backends.kubernetes.api import NOT_FOUND
from sim.backends.kubernetes.applying import Applier
from sim.backends.kubernetes.health import HEALTHY, health_of
from sim.backends.kubernetes.probing.own_pods import ROLE
from sim.backends.kubernetes.resources import NETWORK_POLICIES, Object, Resource, name_of, namespace_of, uid_of
from sim.errors import Refused
from sim.manifests.discover.model import Workload
from sim.manifests.read.updates import HOLD_DATA, merge_patch
from sim.support.waiting import wait_until
from sim.topology.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.view import is_ending
from sim.verify.deployment.adaptations import Adapted, below

_INPUTS = "sim.local/inputs"
_INVALID = "422"
_GONE_S = 300.0


def mark_inputs(adapted: Adapted, workloads: list[Workload]) -> None:
    """A pod template changes with its images' content and its ConfigMaps, so a new build under the same tag runs."""
    config_maps = {known: found for known, found in adapted.objects.items() if known.kind == "ConfigMap"}
    for workload in (each for each in workloads if each.id in adapted.objects and each.path[1:]):
        template = below(adapted.objects[workload.id], *workload.path[:-1])
        text = json.dumps(template, default=str)
        used = [
            each
            for known, each in config_maps.items()
            if known.created_in == workload.namespace and f'"{known.name}"' in text
        ]
        images = [each and each.content for each in adapted.provided[workload.id].values()]
        digest = hashlib.sha256(json.dumps([used, images], default=str).encode()).hexdigest()[:16]
        metadata = template["metadata"] = template.get("metadata") or {}
        metadata["annotations"] = {**(metadata.get("annotations") or {}), _INPUTS: digest}


@dataclass(slots=True)
class Earlier:
    """What has been applied to the kept cluster, by id. ``file`` has that between runs."""

    platform: Deployed
    file: Path
    objects: dict[str, Object]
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
        """Also the policies that admit sim's relay, if those that they follow have changed."""
        api, now = self.platform.cluster.api, {str(known): each for known, each in wanted.items()}
        for name, was in list(self.objects.items()):
            if was["kind"] == NETWORK_POLICIES.kind and was != now.get(name):
                for each in api.items(NETWORK_POLICIES, namespace_of(was) or "default", labelSelector=ROLE):
                    api.delete(NETWORK_POLICIES, namespace_of(each), name_of(each))
            if name not in now and was["kind"] not in HOLD_DATA:
                self._delete(self.objects.pop(name))

    def apply(self, known: ObjectId, wanted: Object, create: Callable[[], Object]) -> None:
        """Raises Refused."""
        was = self.objects.get(str(known))
        if was is not None and known.kind == "Secret":
            wanted = self._with_earlier_values(known, was, wanted)
        # A Job may have deleted itself.
        if was != wanted or (known.kind in {"Job", "Pod"} and not self.platform.cluster.api.get(*self._address(was))):
            self._changed[known] = create() if was is None else self._update(known, was, wanted, create)
        self.objects[str(known)] = wanted

    def has_rolled_out(self, workload: Workload) -> bool:
        """Its old pods are Ready, too."""
        view, applied = self.platform.view, self._changed.get(workload.id)
        live = view.controller(workload)
        if applied is None or not live or live["kind"] != applied["kind"]:
            return True
        is_seen = (
            uid_of(live) == uid_of(applied) and live["metadata"]["generation"] >= applied["metadata"]["generation"]
        )
        is_done = workload.runs_to_completion or health_of(live) == HEALTHY
        return is_seen and is_done and not any(map(is_ending, view.pods(workload)))

    def _with_earlier_values(self, known: ObjectId, was: Object, wanted: Object) -> Object:
        """A chart, or sim, may generate others each time, and the servers have set up their accounts already."""
        parts = [part for part in ("data", "stringData") if isinstance(wanted.get(part), dict)]
        kept = wanted | {part: {k: below(was, part).get(k, v) for k, v in wanted[part].items()} for part in parts}
        if kept != wanted:
            self.platform.note(f"{known} keeps the values that it had on this cluster; for new ones, omit --reuse")
        return kept

    def _update(self, known: ObjectId, was: Object, wanted: Object, create: Callable[[], Object]) -> Object:
        try:
            return self.platform.cluster.api.patch(*self._address(was), merge_patch(was, wanted))
        except Refused as error:
            if error.code not in {NOT_FOUND, _INVALID} or was["kind"] in HOLD_DATA:
                raise
        self._delete(was)  # a field that is immutable has changed
        del self.objects[str(known)]  # if the new one is rejected, the next run must not take it to be there
        return create()

    def _delete(self, found: Object) -> None:
        api, address = self.platform.cluster.api, self._address(found)
        api.delete(*address, {"propagationPolicy": "Foreground"})
        gone, clock = f"{found['kind']} {name_of(found)} is deleted", self.platform.recorder.clock
        wait_until(lambda: "it is there" if api.get(*address) else None, gone, clock, deadline_s=_GONE_S)

    def _address(self, found: Object) -> tuple[Resource, str, str]:
        served = self._applier.served(found["apiVersion"], found["kind"])
        return served.resource, (namespace_of(found) or "default") if served.namespaced else "", name_of(found)
