"""Tells a patch outside of any kustomization, as for ``kubectl patch``, from manifests that are applied."""

from __future__ import annotations

import re
from pathlib import Path

from sim.manifests.read.documents import Parsed, ParsedText
from sim.manifests.read.kinds import is_custom
from sim.manifests.workloads import WORKLOADS
from sim.support.plain import at, entries, walk

_PATCH = re.compile(r"(?:^|[-_.])patch(?:es)?(?:$|[-_.])")
_DIRECTIVE = "$patch"
_DIRECTIVE_OF_A_DOCUMENT = re.compile(r"^\$patch:", re.MULTILINE)


def is_named_like_a_patch(file: Path) -> bool:
    return bool(_PATCH.search(file.stem))


def is_patch(file: Path, text: str, parsed: ParsedText) -> bool:
    """Whether its content cannot be applied as it is, and it has a patch's directive or name."""
    if _DIRECTIVE in text and (_DIRECTIVE_OF_A_DOCUMENT.search(text) or any(map(_has_directive, parsed.objects))):
        return True
    return is_named_like_a_patch(file) and (not parsed.objects or any(map(_is_fragment, parsed.objects)))


def _has_directive(document: Parsed) -> bool:
    """In a string or in a custom resource's spec, it belongs to a patch that the object only carries."""
    if is_custom(document.id):
        return _DIRECTIVE in document.data
    return any(path[-1:] == (_DIRECTIVE,) for path, _ in walk(document.data))


def _is_fragment(document: Parsed) -> bool:
    """Whether it lacks what the API server requires of a workload or a Service."""
    kind, spec = document.id.kind, document.data.get("spec")
    if is_custom(document.id):
        return False
    if kind == "Service":
        return not any(at(spec, key) for key in ("ports", "externalName", "clusterIP"))
    if kind not in WORKLOADS:
        return False
    containers = entries(at(document.data, *WORKLOADS[kind].template, "spec", "containers"))
    lacks_selector = document.id.group == "apps" and not at(spec, "selector")
    return lacks_selector or not containers or not all(at(container, "image") for container in containers)
