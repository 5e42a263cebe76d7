"""Places an edit of what a Helm chart renders: in a values file if there is a value for it, or else in the template."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

from sim.manifests.read.chart_dependencies import key_of_dependency
from sim.manifests.read.manifest_set import Location, Manifest
from sim.manifests.read.ownership import chart_of
from sim.manifests.read.repository import CHART_FILE
from sim.manifests.read.templates import conditions_around
from sim.manifests.units.finding import Unit
from sim.servers.discovered.container import FieldPath
from sim.verify.fixes import templates
from sim.verify.fixes.change import Edit, NoPatchError, Verb, value_at
from sim.verify.fixes.source_edits import SourceEdit, cached_data_of, document_at, normalised, path_as_written, uses_own
from sim.verify.fixes.yaml_editor import as_texts

DEFAULTS_FILE = "values.yaml"
_COMPUTED = "a template computes that field"
_STORAGE_FIELDS = frozenset({"volumeClaimTemplates", "persistentVolumeClaim"})
_STORAGE_SECTION = re.compile(r"persist|storage", re.IGNORECASE)


def is_rendered_by_chart(manifest: Manifest) -> bool:
    return (manifest.part / CHART_FILE).is_file()


def values_files_of(manifest: Manifest) -> tuple[Path, ...]:
    """Those that override its chart's defaults: the user's, or those that its Application or HelmRelease names."""
    return manifest.release.values if manifest.release else ()


@dataclass(frozen=True)
class ChartPlacer:
    """Translates edits of one rendered object.

    ``spares_chart``: only the unit's own values files may change, and not the chart's defaults or templates.
    """

    unit: Unit
    manifest: Manifest
    read: Callable[[Path], str]
    spares_chart: bool = False

    def switch_on(self, field: str) -> SourceEdit | None:
        """The edit of the value that makes the chart render that field; None if it has no such switch."""
        switches = [path for path in self._conditions(field) if self._is_switched_off(path)]
        if not switches and field in _STORAGE_FIELDS and not self._has_template:
            switches = self._storage_switches()
        return self._set_value(switches[0], Verb.SET, value=True) if switches else None

    def place(self, edit: Edit) -> SourceEdit:
        """Raises NoPatchError."""
        if not self._has_template:
            raise NoPatchError("it comes from a packaged chart")
        if uses_own(edit) or (self.manifest.release and self.manifest.release.name in str(edit.value)):
            raise NoPatchError("its names and labels come from a template")
        location = self.manifest.locate(*edit.path)
        if path := self._value_behind(edit, location):
            if value_at(self._values, path) not in (None, as_texts(value_at(self.manifest.data, edit.path))):
                raise NoPatchError(_COMPUTED)
            return self._set_value(path, edit.verb, edit.value)
        return self._place_in_template(edit, location)

    @property
    def _has_template(self) -> bool:
        return "templates" in self.manifest.locate().file.parts

    @cached_property
    def _prefix(self) -> FieldPath:
        """What stands before the values of the object's template: nothing, unless that is a dependency's."""
        chart = chart_of(self.manifest.locate().file)
        return (key_of_dependency(self.manifest.part, chart),) if chart and chart != self.manifest.part else ()

    @cached_property
    def _values_by_file(self) -> dict[Path, Any]:
        """The chart's values files, each before those that override it."""
        files = [self.manifest.part / DEFAULTS_FILE, *values_files_of(self.manifest)]
        return {file: self._values_in(file) for file in files if file.is_file()}

    @cached_property
    def _values(self) -> Any:
        """The values in effect, with the defaults of the dependency that has the object's template."""
        layers = list(self._values_by_file.values())
        chart = chart_of(self.manifest.locate().file)
        if self._prefix and chart and (chart / DEFAULTS_FILE).is_file():
            layers.insert(0, {self._prefix[0]: self._values_in(chart / DEFAULTS_FILE)})
        return _merged(layers)

    def _values_in(self, file: Path) -> Any:
        return cached_data_of(normalised(self.read(file)))

    def _conditions(self, field: str) -> list[FieldPath]:
        location = self.manifest.locate()
        _, template = document_at(self.read(location.file), location)
        return [(*self._prefix, *path) for path in conditions_around(template, field)]

    def _is_switched_off(self, path: FieldPath) -> bool:
        value = value_at(self._values, path)
        return value == "false" or (value is None and path[-1] == "enabled")

    def _storage_switches(self) -> list[FieldPath]:
        """The switches such as ``postgresql.primary.persistence.enabled`` of a dependency that sim cannot read."""
        return [
            path
            for path in _paths_in(self._values)
            if len(path) > 2
            and str(path[0]).lower() in self.manifest.id.name
            and _STORAGE_SECTION.search(str(path[-2]))
            and path[-1] == "enabled"
            and self._is_switched_off(path)
        ]

    def _value_behind(self, edit: Edit, location: Location) -> FieldPath | None:
        """The value that the edit's field is rendered from; None if the template has it literally."""
        text = normalised(self.read(location.file))
        is_rendered = value_at(self.manifest.data, edit.path) is not None
        if is_rendered and (path := templates.value_on_line(text.split("\n")[location.line - 1], edit.path[-1])):
            return (*self._prefix, *path)
        _, template = document_at(text, location)
        own_values = value_at(self._values, self._prefix)
        source = templates.value_behind(template, edit.path, own_values, edit.object_id.name)
        return (*self._prefix, *source[0], *source[1]) if source else None

    def _set_value(self, path: FieldPath, verb: Verb, value: Any) -> SourceEdit:
        """Edits the last file that sets the value or its section, or else the last one."""
        files = list(self._values_by_file)
        if self.spares_chart:
            files = [file for file in files if file != self.manifest.part / DEFAULTS_FILE]
        if not files:
            raise NoPatchError("it has no values file of its own")
        with_value = [file for file in files if value_at(self._values_by_file[file], path) is not None]
        with_section = [file for file in files if value_at(self._values_by_file[file], path[:-1]) is not None]
        file = (with_value or with_section or files)[-1]
        is_inherited = file not in with_value and value_at(self._values, path) is not None
        if is_inherited and verb is Verb.REMOVE:
            verb, value = Verb.SET, None  # Helm drops a value that is overridden with null
        elif is_inherited and verb is Verb.APPEND:
            raise NoPatchError("a values file replaces a list as a whole")
        return SourceEdit(file, document=0, verb=verb, path=path, value=value, is_chart_value=True)

    def _place_in_template(self, edit: Edit, location: Location) -> SourceEdit:
        if value_at(self.manifest.data, edit.path) is None:
            for path in self._conditions(str(edit.path[-1])):
                if value_at(self._values, path) in (None, "false", "", {}, []):
                    name = ".".join(map(str, path))
                    raise NoPatchError(f"the chart renders {edit.path[-1]} from its value {name}, so set that")
        if self.spares_chart:
            raise NoPatchError("the chart has no value for it")
        if not edit.suits_all and self._shares_template():
            raise NoPatchError("its template renders other objects, too")
        index, template = document_at(self.read(location.file), location)
        written = cached_data_of(templates.masked(template))
        path = path_as_written(self.manifest.data, written, edit.path, by_position=True)
        return SourceEdit(location.file, document=index, verb=edit.verb, path=path, value=edit.value, is_template=True)

    def _shares_template(self) -> bool:
        """Whether the same lines of the template render another object of this kind."""
        return any(
            sibling.locate() == self.manifest.locate()
            for sibling in self.unit.manifests.read
            if sibling.id.kind == self.manifest.id.kind and sibling is not self.manifest
        )


def _paths_in(values: Any, path: FieldPath = ()) -> Iterator[FieldPath]:
    """The path of each value that is no mapping."""
    if not isinstance(values, dict):
        yield path
        return
    for key, value in values.items():
        yield from _paths_in(value, (*path, key))


def _merged(layers: Iterable[Any]) -> Any:
    """Merges Helm values: mappings key by key, and otherwise the last layer that has a value wins."""
    merged: Any = None
    for layer in layers:
        if isinstance(merged, dict) and isinstance(layer, dict):
            merged = {key: _merged([merged.get(key), layer.get(key)]) for key in merged | layer}
        elif layer is not None:
            merged = layer
    return merged
