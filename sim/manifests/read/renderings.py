"""Finds the fields that a chart fills differently each time it is rendered."""

from __future__ import annotations

import gzip
import json
import re
import tarfile
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Protocol
from zlib import error as zlib_error

from sim.errors import BadInput
from sim.manifests.read.chart_dependencies import Chart, with_dependencies
from sim.manifests.read.documents import parse_objects
from sim.manifests.read.manifest_set import FieldPath
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.plain import mapping

_MAX_UNPACKED_BYTES = 32 * 2**20
_IN_AN_ACTION = rb"\{\{(?!-?\s*/\*)[^}]{0,2000}?(?<![\w.$\"-])"
_RANDOM = re.compile(
    _IN_AN_ACTION + rb"(?:rand[A-Z]\w*|uuidv4|shuffle|gen(?:CA|Private|S\w*igned)\w*|htpasswd|bcrypt|encryptAES)\b"
)
_CLOCK = re.compile(_IN_AN_ACTION + rb"(?:now|ago)\b")
_LOOKUP = re.compile(rb"(?<![\w.$\"-])lookup(?=\s+[\"$(.])")
_FAIL = re.compile(rb"(" + _IN_AN_ACTION + rb")fail(?=[\s)}])")
_KEPT_VALUE = "a2VwdA=="
"""Any text will do that is valid in a Secret: only whether it stays the same is of interest."""
_UNREADABLE = (BadInput, OSError, EOFError, tarfile.TarError, zlib_error)

_Differences = dict[ObjectId, list[FieldPath]]


class Render(Protocol):
    def __call__(self, folder: Path, *, is_upgrade: bool) -> str:
        """What helm prints for the chart in that folder; empty if it fails. Raises BadInput."""
        ...


@dataclass(frozen=True, kw_only=True)
class Renderings:
    """Renders a chart again when it is first asked, and only if its templates or ``values`` can give another result.

    ``first`` is what helm printed. ``supplied`` gives the chart with its dependencies. ``can_look_up``: the tool that
    deploys it upgrades a release, and lets its templates read the cluster.
    """

    first: str = field(repr=False)
    supplied: Callable[[], AbstractContextManager[Chart]]
    render: Render
    values: Sequence[str] = field(repr=False)
    can_look_up: bool
    rendered_epoch_s: float = field(default_factory=time.time)

    def changing_fields(self, object_id: ObjectId) -> Sequence[FieldPath]:
        """Returns the fields that differ between renderings. Empty, too, if the chart cannot be rendered again."""
        return self._differences.get(object_id, ())

    def random_fields(self, object_id: ObjectId) -> Sequence[FieldPath]:
        """Returns the fields that differ between two installations."""
        return self._between_installations[0].get(object_id, ())

    @cached_property
    def _between_installations(self) -> tuple[_Differences, bool]:
        """And whether the chart reads the clock."""
        with suppress(*_UNREADABLE), self.supplied() as chart:
            texts = [*template_texts(chart.folder), *(text.encode(errors="replace") for text in self.values)]
            reads_clock = any(map(_CLOCK.search, texts))
            if reads_clock:
                _await_next_second(self.rendered_epoch_s)
            if reads_clock or any(map(_RANDOM.search, texts)):
                return _differences(self.first, self.render(chart.folder, is_upgrade=False)), reads_clock
        return {}, False

    @cached_property
    def _differences(self) -> _Differences:
        differences, reads_clock = self._between_installations
        if not (self.can_look_up and _reach_pods(differences)):
            return differences
        with suppress(*_UNREADABLE), self.supplied() as chart:
            return self._between_upgrades(chart.folder, reads_clock=reads_clock)
        return {}

    def _between_upgrades(self, folder: Path, *, reads_clock: bool) -> _Differences:
        """The differences that remain when ``lookup`` finds each key of the first rendering."""
        with with_dependencies(folder, (), None, always_copies=True) as copy:
            _unpack_subcharts(copy.folder)
            _answer_lookups(copy.folder, _found_object(self.first))
            earlier = self.render(copy.folder, is_upgrade=True)
            if reads_clock:
                _await_next_second(time.time())
            return _differences(earlier, self.render(copy.folder, is_upgrade=True))


def _await_next_second(after_epoch_s: float) -> None:
    time.sleep(max(0.0, int(after_epoch_s) + 1 - time.time()))


def _templates(folder: Path) -> list[Path]:
    """Lists its templates, those of its subcharts too, and the values, which may be templates themselves."""
    own = [folder / "values.yaml", *folder.glob("templates/**/*")]
    subcharts = (subchart for subchart in folder.glob("charts/*") if subchart.is_dir() and not subchart.is_symlink())
    return [*filter(Path.is_file, own), *(file for subchart in subcharts for file in _templates(subchart))]


def template_texts(folder: Path) -> Iterator[bytes]:
    """Those of its subcharts too, packed or not."""
    yield from (file.read_bytes() for file in _templates(folder))
    for archive in folder.glob("charts/**/*.tgz"):
        with gzip.open(archive) as unpacked:  # a tar file has its members' texts as they are
            yield unpacked.read(_MAX_UNPACKED_BYTES)


def _unpack_subcharts(folder: Path) -> None:
    """Unpacks only regular files, and only below the archive's own folder."""
    for archive in list(folder.glob("charts/**/*.tgz")):
        with tarfile.open(archive) as packed:
            unpacked_bytes = 0
            for member in packed:
                unpacked_bytes += member.size
                name = Path(member.name)
                if unpacked_bytes > _MAX_UNPACKED_BYTES or name.is_absolute() or ".." in name.parts:
                    raise tarfile.TarError(member.name)
                if member.isfile() and (content := packed.extractfile(member)):
                    (archive.parent / name).parent.mkdir(parents=True, exist_ok=True)
                    (archive.parent / name).write_bytes(content.read())
        archive.unlink()


def _found_object(rendered: str) -> Mapping[str, object]:
    """One object that stands for all that the chart may look up."""
    holders = (parsed.data for parsed in parse_objects(rendered).objects if parsed.id.kind in {"Secret", "ConfigMap"})
    keys: list[str] = []
    for holder in holders:
        keys += [*mapping(holder.get("data")), *mapping(holder.get("stringData"))]
    metadata: dict[str, object] = {"annotations": {}, "labels": {}}
    return {"data": dict.fromkeys(keys, _KEPT_VALUE), "metadata": metadata, "spec": {}, "status": {}, "items": []}


def disable_checks(folder: Path) -> None:
    """Lets a copy of a chart accept any values: ``fail`` does nothing, and its notes, which have no object, go."""
    with suppress(*_UNREADABLE):
        _unpack_subcharts(folder)
    for file in _templates(folder):
        text = file.read_bytes()
        if file.name == "NOTES.txt":
            file.unlink()
        elif b"fail" in text:
            file.unlink()  # it may be read-only
            file.write_bytes(_FAIL.sub(rb'\1and ""', text))


def _answer_lookups(folder: Path, found: Mapping[str, object]) -> None:
    """Replaces each ``lookup`` in a copy of a chart. ``or`` returns its first argument, and ignores those of lookup."""
    answer = f"or (fromJson {json.dumps(json.dumps(found))})".encode()
    for file in _templates(folder):
        text = file.read_bytes()
        if _LOOKUP.search(text):
            file.unlink()  # it may be read-only
            file.write_bytes(_LOOKUP.sub(lambda _: answer, text))


def _differences(first: str, second: str) -> _Differences:
    """Returns the differing fields of the objects that both renderings have."""
    earlier = {parsed.id: parsed.data for parsed in parse_objects(first).objects}
    later = (parsed for parsed in parse_objects(second).objects if parsed.id in earlier)
    return {parsed.id: list(_differing_fields(earlier[parsed.id], parsed.data, ())) for parsed in later}


def _differing_fields(first: Plain, second: Plain, path: FieldPath) -> Iterator[FieldPath]:
    if first == second:
        return
    if isinstance(first, dict) and isinstance(second, dict) and first.keys() == second.keys():
        for key in first:
            yield from _differing_fields(first[key], second[key], (*path, key))
    elif isinstance(first, list) and isinstance(second, list) and len(first) == len(second):
        for index, pair in enumerate(zip(first, second, strict=True)):
            yield from _differing_fields(*pair, (*path, index))
    else:
        yield path


def in_pod_template(fields: Iterable[FieldPath]) -> list[FieldPath]:
    return [path for path in fields if path[:2] == ("spec", "template")]


def _reach_pods(differences: _Differences) -> bool:
    return any(map(in_pod_template, differences.values()))
