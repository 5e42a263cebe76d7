"""Container labels of a rendered Compose project, from which `sim run --compose` learns what each container runs."""

from __future__ import annotations

import json

from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity

ENVIRONMENT_LABEL = "sim.environment"
IMAGE_LABEL = "sim.resolved-image"


def image_label(image: ResolvedImage) -> str:
    """The image's metadata as JSON, except reference and digest, which the engine reports."""
    known = {
        "component": image.component,
        "documented": image.documented,
        "software": image.software,
        "version": image.version,
        "fidelity": image.fidelity.value,
        "reason": image.reason,
    }
    return json.dumps(known)


def labelled_image(label: str, reference: str, digest: str) -> ResolvedImage:
    known = json.loads(label)
    return ResolvedImage(**{**known, "fidelity": Fidelity(known["fidelity"])}, reference=reference, digest=digest)
