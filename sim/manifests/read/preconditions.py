"""What a chart's own checks ask for before it renders: an API of the cluster, or a value."""

from __future__ import annotations

import re
import zlib
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from sim.manifests.read.chart_values import document_of, text_of
from sim.manifests.read.manifest_set import Location
from sim.manifests.read.renderings import template_texts
from sim.support.plain import at, mapping

BUILT_IN_KINDS = (
    "apps/v1/Deployment",
    "apps/v1/StatefulSet",
    "autoscaling/v2/HorizontalPodAutoscaler",
    "batch/v1/CronJob",
    "networking.k8s.io/v1/Ingress",
    "networking.k8s.io/v1/IngressClass",
    "networking.k8s.io/v1/NetworkPolicy",
    "policy/v1/PodDisruptionBudget",
)
"""Every cluster has these. Offline, helm knows no kinds, so a chart that asks for one would use a removed version."""
_ASKED_API = re.compile(r"""APIVersions\.Has\s+"([\w.-]+/[\w/]+)\"""")
_REMOTE_REFERENCE = re.compile(r'"\$ref"\s*:\s*"https?://')
_LINES_OF_A_CHECK = 3
_VALUE_NAME = re.compile(r"(?:\.?Values\.)?([A-Za-z]\w*(?:\.\w+)*)")


def apis_asked_for(failure: Location) -> list[str]:
    """The APIs that the check at that line looks for. Offline, helm knows none that an operator adds."""
    lines = text_of(failure.file).split("\n")[max(0, failure.line - _LINES_OF_A_CHECK) : failure.line]
    return _ASKED_API.findall("\n".join(lines))


def apis_in_templates(chart: Path) -> set[str]:
    """The APIs that it or one of its dependencies looks for."""
    asked: set[str] = set()
    with suppress(OSError, EOFError, zlib.error):  # helm names an archive that is damaged
        for text in template_texts(chart):
            asked.update(_ASKED_API.findall(text.decode(errors="replace")))
    return asked


def is_api_asked_for(chart: Path, api_version: str) -> bool:
    """Whether a template looks for it. Offline, helm finds every version that Kubernetes has ever had."""
    return api_version in apis_in_templates(chart)


def value_asked_for(chart: Path, values_files: Sequence[Path], message: str) -> str:
    """The first text value that the message of a ``fail`` names, unless a values file sets it; else empty."""
    defaults = document_of(chart / "values.yaml").data
    given = [document_of(file).data for file in values_files]
    for name in _VALUE_NAME.findall(message):
        *section, key = name.split(".")
        is_text = isinstance(mapping(at(defaults, *section)).get(key, False), str | None)
        if is_text and not any(at(values, *section, key) for values in given):
            return str(name)
    return ""


def has_remote_schema(chart: Path) -> bool:
    """Whether helm would download a part of the schema for its values, or for those of an unpacked dependency."""
    return any(_REMOTE_REFERENCE.search(text_of(schema)) for schema in chart.rglob("values.schema.json"))
