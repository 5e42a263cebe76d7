"""Finds the values of a chart that set a field, or that switch something on.

Names and contents only suggest a value. It counts once the chart, rendered with that value changed, shows the effect.
So it does not matter how a template gets to it, nor whether sim can read that template.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from itertools import count
from typing import Any

from sim.manifests.read.documents import Parsed
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.templates import conditions_around, values_read_by
from sim.manifests.read.value_trials import Rendering, ValueTrials, subcharts_of
from sim.support.plain import walk
from sim.verify.fixes.change import value_at

_MARK = re.compile(r"-?simq\d+z")
_WORD = re.compile(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])")
_SWITCH = re.compile(r"enable|create|install", re.IGNORECASE)
_MOST_CANDIDATES = 6
_MOST_SWITCHES = 2
_MOST_NAMES = 3
_MOST_LEAVES = 12
"""A larger block has too many values for any one of them to be the answer."""
_NUMBER_STEP = 7
"""A marked number stays small, because a template may loop over it. It is no neighbour of another, such as n + 1."""


@dataclass(frozen=True, slots=True, eq=False)
class Subject:
    """An object of the unchanged rendering. ``template`` is empty for one of a packed subchart."""

    rendered: Parsed
    template: str

    @property
    def prefix(self) -> FieldPath:
        return subcharts_of(self.rendered)

    @property
    def words(self) -> set[str]:
        """Those that its values may be called by, with initials such as ``pdb``. Too many are called ``pod``."""
        known = self.rendered.id
        initials = "".join(filter(str.isupper, known.kind))
        return _words(known.kind, known.name, initials) - {"pod"}

    def data_in(self, rendering: Rendering) -> Any:
        """None if that rendering lacks it. A marked value may be part of its name."""
        known = self.rendered.id
        for parsed in rendering.of_kind(known.kind):
            if (_MARK.sub("", parsed.id.name), _MARK.sub("", parsed.id.namespace)) == (known.name, known.namespace):
                return parsed.data
        return None

    def field_in(self, rendering: Rendering, path: FieldPath) -> Any:
        """The entries of a list are matched by their names, since a changed value may add one before them."""
        before: Any = self.rendered.data
        after = self.data_in(rendering)
        for key in path:
            before = value_at(before, (key,))
            name = value_at(before, ("name",))
            is_moved = name and isinstance(after, list) and _name_of(value_at(after, (key,))) != name
            after = (
                next((entry for entry in after if _name_of(entry) == name), None)
                if is_moved
                else value_at(after, (key,))
            )
        if self.rendered.id.kind == "Secret" and path[:1] == ("data",):
            return _decoded(after)
        return after


@dataclass(frozen=True, slots=True)
class Field:
    subject: Subject
    path: FieldPath


@dataclass(frozen=True, slots=True)
class _Mark:
    """``value`` takes the place of a chart's value. Then ``sign`` is in each field that it sets."""

    value: Any
    sign: str

    def is_in(self, rendered: Any) -> bool:
        return _has_word(str(rendered), self.sign)


@dataclass
class ValueSearch:
    """For one release. Once ``renderings_left`` is 0, it finds nothing more. Its methods raise BadInput."""

    trials: ValueTrials
    renderings_left: int
    _flipped: dict[FieldPath, Rendering | None] = field(default_factory=dict)

    def sources_of(self, fields: Iterable[Field]) -> dict[Field, list[FieldPath]]:
        """The values that set each field. One rendering serves all, since each candidate gets a mark of its own."""
        blocks, parts = {}, {}
        candidates: list[FieldPath] = []
        for wanted in fields:
            blocks[wanted], parts[wanted] = self._blocks_for(wanted), self._parts_of(wanted)
            candidates += (*blocks[wanted], *parts[wanted])
        marks = self._marks(dict.fromkeys(candidates))
        renderings = list(self._marked_renderings(marks)) if marks else []
        sources = {}
        for wanted, own_blocks in blocks.items():
            before = wanted.subject.field_in(self.trials.unchanged, wanted.path)
            after = [wanted.subject.field_in(rendering, wanted.path) for rendering in renderings]
            shown = {path for path, mark in marks.items() if mark.is_in(after) and not mark.is_in(before)}
            whole = [path for path in own_blocks if path in shown]
            sources[wanted] = whole[:1] or _few([path for path in parts[wanted] if path in shown], wanted)
        return sources

    def switch_of_field(self, wanted: Field) -> FieldPath | None:
        """The switch that adds a missing field, or that sets one which is true or false."""
        subject, key = wanted.subject, str(wanted.path[-1])
        before = subject.field_in(self.trials.unchanged, wanted.path)
        if before is not None and not isinstance(before, bool):
            return None
        tested = [(*subject.prefix, *path) for path in conditions_around(subject.template, key)]
        candidates = [
            path
            for path in self._switches(subject, wanted.path, is_on=bool(before))
            if path in tested or _is_called(path, key) or (_is_called(path[:-1], key) and _SWITCH.match(str(path[-1])))
        ]
        return self._first(candidates, lambda flipped: subject.field_in(flipped, wanted.path) not in (None, before))

    def switch_of_object(self, subject: Subject) -> FieldPath | None:
        """The switch without which the chart does not render it."""
        known = subject.rendered.id
        switches = self._switches(subject, (), is_on=True)
        tested = ((*subject.prefix, *path) for path in conditions_around(subject.template, "kind"))
        candidates = [path for path in tested if path in switches]
        if not subject.template:
            own = (path for path in switches if _SWITCH.match(str(path[-1])))
            candidates = [path for path in own if subject.words & _words(*path[len(subject.prefix) :])]
        count_before = len(self.trials.unchanged.of_kind(known.kind))

        def is_gone(flipped: Rendering) -> bool:
            return subject.data_in(flipped) is None and len(flipped.of_kind(known.kind)) < count_before

        return self._first(candidates, is_gone)

    def switch_that_adds(
        self, subject: Subject, called: re.Pattern[str], amount: Callable[[Subject, Rendering], int]
    ) -> FieldPath | None:
        """The switch with such a name that raises the ``amount`` of something that the object has."""
        switches = self._switches(subject, (), is_on=False)
        named = [path for path in switches if called.search("/".join(map(str, path[-2:])))]
        named.sort(key=lambda path: not _SWITCH.match(str(path[-1])))
        before = amount(subject, self.trials.unchanged)
        return self._first(named, lambda flipped: amount(subject, flipped) > before)

    @cached_property
    def _values(self) -> dict[FieldPath, Any]:
        """Each value at any depth, without the copies of ``global`` that Helm gives to subcharts."""
        return {path: value for path, value in walk(dict(self.trials.values)) if path and "global" not in path[1:]}

    def _values_for(self, subject: Subject) -> dict[FieldPath, Any]:
        """Those that its template can read, with those that it names although they have no default."""
        prefix = subject.prefix
        named: dict[FieldPath, Any] = {(*prefix, *path): None for path in values_read_by(subject.template)}
        visible = {
            path: value for path, value in self._values.items() if path[: len(prefix)] == prefix or path[0] == "global"
        }
        return {path: None for path in named if "global" not in path[1:]} | visible

    def _switches(self, subject: Subject, field_path: FieldPath, *, is_on: bool) -> list[FieldPath]:
        switches = []
        for path, value in self._values_for(subject).items():
            is_unset = value is None and bool(_SWITCH.match(str(path[-1])))
            if path == _outside_lists(path) and (value is is_on or (is_unset and not is_on)):
                switches.append(path)
        return _likeliest_first(switches, Field(subject, field_path))

    def _blocks_for(self, wanted: Field) -> list[FieldPath]:
        """The candidates for all of the field: values called like it, or the same place in one called like a parent."""
        rendered = value_at(wanted.subject.rendered.data, wanted.path)
        candidates = []
        for path, value in self._values_for(wanted.subject).items():
            if isinstance(value, bool) or path != _outside_lists(path):
                continue
            if value and isinstance(value, dict | list) and value == rendered:
                candidates.append(path)
            for depth, key in enumerate(wanted.path, 1):
                rest = wanted.path[depth:]
                # An empty customLivenessProbe would replace the probe that another value has set.
                is_in_use = path[-1] == key or value or rendered is None
                has_room = not rest or (isinstance(value, dict | None) and rest == _outside_lists(rest))
                if is_in_use and has_room and _is_called(path, str(key)) and len(rest) <= _MOST_NAMES:
                    candidates.append((*path, *rest))
        return _likeliest_first(dict.fromkeys(candidates), wanted)[:_MOST_CANDIDATES]

    def _parts_of(self, wanted: Field) -> list[FieldPath]:
        """The candidates whose content is in the field."""
        rendered = wanted.subject.field_in(self.trials.unchanged, wanted.path)
        leaves = [str(leaf) for _, leaf in walk(rendered) if _is_scalar(leaf)]
        if len(leaves) > _MOST_LEAVES:
            return []
        values = self._values_for(wanted.subject)
        candidates = []
        for leaf in leaves:
            contained = [path for path, value in values.items() if _is_scalar(value) and _is_part_of(leaf, str(value))]
            candidates += _likeliest_first(contained, wanted)[:_MOST_CANDIDATES]
        if wanted.path[-1] == "image":  # an empty tag stands for the chart's appVersion
            candidates += [(*path[:-1], "tag") for path in candidates if (*path[:-1], "tag") in values]
        return list(dict.fromkeys(candidates))

    def _marks(self, paths: Iterable[FieldPath]) -> dict[FieldPath, _Mark]:
        marks = {}
        taken = {value for value in self._values.values() if isinstance(value, int)}
        for index, path in enumerate(paths):
            value, sign = value_at(self.trials.values, path), f"simq{index}z"
            if isinstance(value, bool):
                continue
            if isinstance(value, int):
                numbers = count(value + _NUMBER_STEP, _NUMBER_STEP)
                number = next(number for number in numbers if taken.isdisjoint((number - 1, number, number + 1)))
                taken.add(number)
                marks[path] = _Mark(number, str(number))
            elif isinstance(value, dict):
                marks[path] = _Mark(value | {sign: sign}, sign)
            elif isinstance(value, list):
                is_of_texts = bool(value) and isinstance(value[0], str)
                marks[path] = _Mark([*value, sign if is_of_texts else {"name": sign}], sign)
            else:
                marks[path] = _Mark(f"{value}-{sign}" if value else sign, sign)  # a version stays one
        return marks

    def _marked_renderings(self, marks: Mapping[FieldPath, _Mark]) -> Iterator[Rendering]:
        """If the chart rejects a mark, the others are tried without it, by halves."""
        batches = [list(marks)]
        while batches and self.renderings_left:
            batch = batches.pop(0)
            # A block's mark has its old content, so it must not come after those of its parts.
            if rendering := self._render({path: marks[path].value for path in sorted(batch, key=len)}):
                yield rendering
            elif half := len(batch) // 2:
                batches += (batch[:half], batch[half:])

    def _first(self, switches: Sequence[FieldPath], has_effect: Callable[[Rendering], bool]) -> FieldPath | None:
        """A switch cannot be marked, so each takes a rendering."""
        for path in switches[:_MOST_SWITCHES]:
            if path not in self._flipped:
                self._flipped[path] = self._render({path: not value_at(self.trials.values, path)})
            if (flipped := self._flipped[path]) and has_effect(flipped):
                return path
        return None

    def _render(self, changes: Mapping[FieldPath, Any]) -> Rendering | None:
        if not self.renderings_left:
            return None
        self.renderings_left -= 1
        return self.trials.with_changes(changes)


def _few(paths: Sequence[FieldPath], wanted: Field) -> list[FieldPath]:
    """Many values are named by the section that is called like the field, and without one not at all."""
    names = list(dict.fromkeys(map(_outside_lists, paths)))
    if len(names) > 1 and isinstance(value_at(wanted.subject.rendered.data, wanted.path), dict):
        for name in names:
            for depth in range(len(name) - 1, 0, -1):
                if _is_called(name[:depth], str(wanted.path[-1])):
                    return [_shared_start([other for other in names if other[:depth] == name[:depth]])]
    return names if len(names) <= _MOST_NAMES else []


def _shared_start(paths: Sequence[FieldPath]) -> FieldPath:
    start = paths[0]
    while any(path[: len(start)] != start for path in paths):
        start = start[:-1]
    return start


def _likeliest_first(paths: Iterable[FieldPath], wanted: Field) -> list[FieldPath]:
    """By the words that they share with the field and its object, and then by how few others they have."""
    words = wanted.subject.words | _words(*wanted.path)
    own_words = _words(*wanted.path[-1:])
    prefix_length = len(wanted.subject.prefix)

    def rank(path: FieldPath) -> tuple[bool, int, int]:
        of_value = _words(*path[prefix_length:])
        return own_words.isdisjoint(of_value), -len(words & of_value), len(of_value - words)

    return sorted(paths, key=rank)


def _words(*names: object) -> set[str]:
    """In the singular, so that ``replicas`` shares one with ``replicaCount``."""
    return {word.lower().removesuffix("s") for word in _WORD.findall(" ".join(map(str, names)))}


def _is_called(path: FieldPath, key: str) -> bool:
    """Whether a value has the name of that field, as ``updateStrategy`` or ``lifecycleHooks`` do."""
    if not path or key == "spec":
        return False
    name, wanted = str(path[-1]).lower(), key.lower()
    usual_names = {f"{wanted}hooks", f"{wanted.removesuffix('s')}count", wanted.removesuffix("probe")}
    return name.endswith(wanted) or name in usual_names


def _outside_lists(path: FieldPath) -> FieldPath:
    """The path up to its first list, which a values file can replace only as a whole."""
    indexes = (depth for depth, key in enumerate(path) if isinstance(key, int))
    return path[: next(indexes, len(path))]


def _is_scalar(value: object) -> bool:
    return isinstance(value, str | int | float) and not isinstance(value, bool) and value != ""


def _is_part_of(rendered: str, value: str) -> bool:
    """Of a file or a script, only a value that is all of it counts."""
    if "\n" in rendered.strip():
        return rendered.strip() == value.strip()
    return value in rendered and _has_word(rendered, value)


def _has_word(text: str, word: str) -> bool:
    return bool(re.search(rf"(?<![A-Za-z0-9]){re.escape(word)}(?![A-Za-z0-9])", text))


def _name_of(entry: Any) -> str:
    return _MARK.sub("", str(value_at(entry, ("name",))))


def _decoded(data: Any) -> Any:
    """A Secret's data, or one value of it."""
    if isinstance(data, dict):
        return {key: _decoded(value) for key, value in data.items()}
    with suppress(ValueError, TypeError):
        return base64.b64decode(data).decode()
    return data
