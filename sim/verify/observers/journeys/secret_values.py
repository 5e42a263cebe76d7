"""Takes the values of a journey's placeholders from the manifests' Secrets. Pure."""

from __future__ import annotations

from sim.errors import RigError
from sim.manifests.discover.containers import ReferencedObjects
from sim.manifests.discover.inventory import Inventory
from sim.support.settings.journeys import SECRET, Journey
from sim.verify.observers.journeys.path import destination_of


def values_from_secrets(journey: Journey, inventory: Inventory) -> dict[str, str]:
    """The value of each ``{secret.NAME/KEY}``, from the namespace of the write's Service. Raises RigError."""
    namespace = destination_of(journey.write, inventory).service.id.created_in
    sources, values = ReferencedObjects(inventory.objects), {}
    for placeholder in {name for step in journey.steps for name in step.placeholders}:
        if placeholder.startswith(SECRET):
            name, _, key = placeholder.removeprefix(SECRET).partition("/")
            text = sources.value(namespace, "Secret", name, key).text
            if text is None:
                what = f"sim has no value for the key {key} of Secret {namespace}/{name}"
                raise RigError(what, next_step="Name a Secret that the manifests define, or that their pods use.")
            values[placeholder] = text
    return values
