"""The PVCs that ``--deploy`` would create, itself or through a controller. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from sim.cluster.ephemeral.storage import Claim
from sim.cluster.resources import Object
from sim.manifests.discover.inventory import Inventory
from sim.servers.discovered.operand import Operand
from sim.servers.stores import OPERANDS
from sim.support.object_id import ObjectId
from sim.support.plain import at
from sim.verify.deployment.adaptations import Supply, adapt, claim_templates_in, ephemeral_claims_in, mappings_in
from sim.verify.deployment.confinement import why_not_applied


def requested_claims(inventory: Inventory, namespaces: Collection[str], storage_class: str) -> list[Claim]:
    """Those in the namespaces that sim creates. ``storage_class``: that of ``--storage-class``, or empty."""
    objects = adapt(inventory, Supply({}, storage_class=storage_class)).objects
    return [
        Claim(object_id.created_in, name, str(at(claim, "spec", "storageClassName") or ""))
        for object_id, body in objects.items()
        if not why_not_applied(object_id, namespaces)
        for name, claim in _named_claims(object_id, body)
    ]


def _named_claims(object_id: ObjectId, body: Object) -> Iterator[tuple[str, Object]]:
    """The object's PVCs or their templates, each with a pattern for the names that they get."""
    if object_id.kind == "PersistentVolumeClaim":
        yield object_id.name, body
    stateful_set, templates = object_id.name, claim_templates_in(body)
    if operand := OPERANDS.get(object_id.kind):
        stateful_set += operand.stateful_set_suffix
        templates = templates or _operators_templates(operand, object_id.name, body)
    for template in templates:
        yield f"{at(template, 'metadata', 'name')}-{stateful_set}-[0-9]*", template
    for volume, template in ephemeral_claims_in(body).items():
        yield f"{object_id.name}*-{volume}", template


def _operators_templates(operand: Operand, name: str, body: Object) -> list[Object]:
    """The PVC templates that the operator writes unless an override replaces them."""
    _, templates = operand.templates(name, body.get("spec"))
    spec = {"storageClassName": at(body, "spec", operand.storage_field, "storageClassName")}
    return [template | {"spec": spec} for template in mappings_in(templates)]
