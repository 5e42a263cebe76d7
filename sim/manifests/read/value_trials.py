"""Renders a chart again with some of its values changed, to see what they do."""

from __future__ import annotations

import base64
import copy
import json
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any

from sim.manifests.read.documents import Parsed, parse_without_learning
from sim.manifests.read.files import document_texts
from sim.manifests.read.manifest_set import ChartOnTrial, FieldPath
from sim.manifests.read.renderings import disable_checks
from sim.manifests.read.templates import SOURCE

_VALUES_TEMPLATE = "simValues: {{ toJson .Values | b64enc | quote }}\n"
_PRINTED_VALUES = re.compile(r'^simValues: "([\w+/=]+)"$', re.MULTILINE)
_SUBCHART = re.compile(r"charts/([^/]+)/")


@dataclass(frozen=True, slots=True)
class Rendering:
    """What helm has printed. Only the documents that are asked for are parsed."""

    text: str = field(repr=False)
    parse: Callable[[str], Sequence[Parsed]]

    def of_kind(self, kind: str) -> list[Parsed]:
        objects: list[Parsed] = []
        for document in document_texts(self.text):
            if kind in document:
                objects += (parsed for parsed in self.parse(document) if parsed.id.kind == kind)
        return objects


@dataclass(frozen=True, slots=True)
class ValueTrials:
    """``values`` are those in effect, as Helm has merged them: a subchart's are under its name or alias."""

    values: Mapping[str, Any] = field(repr=False)
    unchanged: Rendering
    chart: ChartOnTrial

    @classmethod
    def of(cls, chart: ChartOnTrial) -> ValueTrials | None:
        """None if the copy could not be rendered."""
        encoded = _PRINTED_VALUES.search(chart.printed)
        if encoded is None:
            return None
        parse = cache(lambda document: parse_without_learning(document).objects)
        return cls(json.loads(base64.b64decode(encoded[1])), Rendering(chart.printed, parse), chart)

    def with_changes(self, changes: Mapping[FieldPath, Any]) -> Rendering | None:
        """None if the chart rejects them. Raises BadInput."""
        values = copy.deepcopy(self.values)
        for path, value in changes.items():
            _put(values, path, value)
        printed = self.chart.render(values)
        return Rendering(printed, self.unchanged.parse) if printed else None


def prepare_copy(chart: Path) -> None:
    """Lets a copy of a chart print its values, and accept changed ones."""
    disable_checks(chart)
    (chart / "templates").mkdir(exist_ok=True)
    (chart / "templates" / "sim-values.yaml").write_text(_VALUES_TEMPLATE, encoding="utf-8")


def subcharts_of(rendered: Parsed) -> tuple[str, ...]:
    """The keys before the values of the object's template. Helm names a subchart's folder by its alias."""
    source = SOURCE.search(rendered.text)
    return tuple(_SUBCHART.findall(source["template"].partition("templates/")[0])) if source else ()


def _put(values: Any, path: FieldPath, value: Any) -> None:
    """Adds the mappings on the way. Does nothing where an earlier change has replaced a list."""
    holder = values
    for key, next_key in zip(path, (*path[1:], None), strict=True):
        if isinstance(holder, list) != isinstance(key, int):
            return
        if next_key is None:
            holder[key] = value
            return
        inner = holder[key] if isinstance(key, int) else holder.get(key)
        if not isinstance(inner, dict | list):
            holder[key] = {}
        holder = holder[key]
