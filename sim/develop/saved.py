"""What later commands need to know of the manifests on a kept cluster. The file has their Secrets."""

from __future__ import annotations

import json
from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from pydantic import TypeAdapter

from sim.cluster.drilled import Provided, is_stand_in
from sim.cluster.resources import name_of, namespace_of
from sim.engine.images.recipe import short_key
from sim.errors import RigError
from sim.manifests.discover.created import Created
from sim.manifests.discover.inventory import Inventory, discover
from sim.manifests.discover.observed import Observed
from sim.manifests.discover.secrets import learn_objects
from sim.stacks.saved import cluster_state, state
from sim.support.object_id import ObjectId
from sim.support.redaction import GATE
from sim.support.whole_files import replace_file
from sim.verify.cluster.deployed import Deployed
from sim.verify.left_out import LeftOut
from sim.verify.sources import Sources

DEPLOYMENT_FILE = "deployment.json"
_Objects = Sequence[tuple[ObjectId, dict[str, Any]]]


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedDeployment:
    """Mappings by an object's id are lists of pairs, as JSON needs them."""

    objects: _Objects = field(repr=False)
    provided: Sequence[tuple[ObjectId, Mapping[str, Provided | None]]]
    created: Sequence[tuple[ObjectId, Sequence[ObjectId], Sequence[tuple[ObjectId, Any]]]] = field(
        default=(), repr=False
    )
    """Each custom resource, with the objects and the pods of its operator."""
    observed: Sequence[Observed] = field(default=(), repr=False)
    operators: Sequence[tuple[ObjectId, Sequence[ObjectId]]] = ()
    secrets: frozenset[str] = field(default=frozenset(), repr=False)
    sources: Sources | None = None
    built: Mapping[str, str] = field(default_factory=dict)
    """What ``--build`` has last made for each image."""
    failures: Mapping[str, str] = field(default_factory=dict)
    """Step 3's diagnosis of each object that did not start."""
    supply_draft: str = ""
    """The lines for ``sim.toml`` that give those what they were seen to miss."""
    unapplied: frozenset[str] = frozenset()
    """Those of the failures whose edit is not applied. Their earlier version may run well."""
    version: str = ""
    """Changes with the workloads, and so with their migrations."""
    left_out: LeftOut = field(default_factory=LeftOut)

    def with_written_logins(self, workloads: Container[str] | None = None) -> SavedDeployment:
        """Returns it without the logins that these servers, or all, were found to have in place of the manifests'."""
        observed = [
            replace(seen, credentials=None) if workloads is None or str(seen.workload) in workloads else seen
            for seen in self.observed
        ]
        return replace(self, observed=observed)

    def done_jobs(self) -> set[ObjectId]:
        return {known for known, _ in self.provided if known.kind == "Job" and str(known) not in self.failures}

    def inventory(self) -> Inventory:
        objects = dict(self.objects)
        created = tuple(
            Created(resource, {object_id: objects[object_id] for object_id in own}, dict(pods))
            for resource, own, pods in self.created
        )
        return discover(objects, created=created).with_observed(self.observed)


_SAVED = TypeAdapter(SavedDeployment)


def describe_deployment(platform: Deployed) -> SavedDeployment:
    inventory = platform.inventory
    workloads = [platform.applied.get(workload.id) for workload in platform.workloads]
    saved = SavedDeployment(
        objects=list(inventory.objects.items()),
        provided=list(platform.provided.items()),
        created=[(made.resource, list(made.objects), list(made.pods.items())) for made in inventory.created],
        observed=inventory.observed,
        operators=[(server, [operator.id for operator in own]) for server, own in platform.operators.items()],
        version=short_key([json.dumps(workloads, default=str)]),
    )
    # The gate knows more than the objects say, such as a chart's values. It also knows other deployments' secrets.
    return replace(saved, secrets=inventory.secrets | GATE.secrets_in(_SAVED.dump_json(saved).decode()))


def with_earlier_versions(saved: SavedDeployment, earlier: SavedDeployment) -> SavedDeployment:
    """Where an edit is not applied, the stack still has what it had. Nor is a new build of sim's a new version."""
    objects = {known: body for known, body in earlier.objects if str(known) in saved.unapplied}
    provided = {known: images for known, images in earlier.provided if str(known) in saved.unapplied}
    return replace(
        saved,
        objects=list((dict(saved.objects) | objects).items()),
        provided=list((dict(saved.provided) | provided).items()),
        version=earlier.version if _users_part(saved) == _users_part(earlier) else saved.version,
    )


def _users_part(saved: SavedDeployment) -> tuple[object, ...]:
    """The objects, and the content of each image that sim has not built in place of another."""
    contents = {
        (known, container): image.content
        for known, images in saved.provided
        for container, image in images.items()
        if image and not image.software
    }
    return dict(saved.objects), contents


def save_deployment(stack_id: str, saved: SavedDeployment) -> None:
    replace_file(state.folder(stack_id) / DEPLOYMENT_FILE, _SAVED.dump_json(saved), 0o600)


def load_deployment(stack_id: str) -> SavedDeployment:
    """Raises RigError."""
    file = state.folder(stack_id) / DEPLOYMENT_FILE
    try:
        saved = _SAVED.validate_json(file.read_bytes()) if file.exists() else _from_applied_objects(stack_id)
    except (OSError, ValueError) as error:  # its text may quote a Secret
        raise RigError(f"{file} cannot be read.", next_step="remove that file, then sim up PATH") from error
    GATE.learn(saved.secrets)
    learn_objects(dict(saved.objects))
    return saved


def _from_applied_objects(stack_id: str) -> SavedDeployment:
    """For a cluster that release 0.5 or an earlier one has kept."""
    applied = json.loads((state.folder(stack_id) / cluster_state.APPLIED_FILE).read_bytes())
    objects = {
        ObjectId(namespace_of(body), body["kind"], name_of(body), body["apiVersion"].rpartition("/")[0]): body
        for body in applied.values()
    }
    provided = [
        (workload.id, {each.name: None if is_stand_in(each.image) else Provided() for each in workload.containers})
        for workload in discover(objects).workloads
    ]
    return SavedDeployment(objects=list(objects.items()), provided=provided)
