"""An API server's answers to a dry run, as plain data; and its words, split into causes with their fields."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from sim.facts import Facts, Problem
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.values import mapping
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.plain import walk
from sim.support.problems import spell_path


class Asked(StrEnum):
    OBJECT = "object"
    POD = "pod"
    """One pod of a workload, or a claim from its template."""


@dataclass(frozen=True, slots=True)
class AdmissionAnswer:
    """An API server's refusal of one object, or its warning, in the server's own ``words``."""

    subject: ObjectId
    words: str
    asked: Asked = Asked.OBJECT


@dataclass(frozen=True, slots=True)
class ServerAnswers:
    """The result of a dry run.

    ``unchecked`` has the objects that the server could not judge, with the reason. It accepted all not named.
    """

    version: str
    refusals: Sequence[AdmissionAnswer] = ()
    warnings: Sequence[AdmissionAnswer] = ()
    unchecked: Mapping[ObjectId, str] = field(default_factory=dict)

    @property
    def gaps(self) -> str:
        """Describes the ``unchecked`` objects in words."""
        by_reason: Mapping[str, Counter[str]] = {why: Counter() for why in self.unchecked.values()}
        for known, why in self.unchecked.items():
            by_reason[why][known.kind] += 1
        parts = []
        for why, kinds in by_reason.items():
            more = f" and {len(kinds) - _LISTED} more kinds" if len(kinds) > _LISTED else ""
            parts.append(f"{', '.join(f'{count} {kind}' for kind, count in kinds.most_common(_LISTED))}{more} ({why})")
        return f"the API server could not validate {'; '.join(parts)}"


_FIELD = r"[A-Za-z][\w.\[\]/*-]*"
_ERROR_TYPE = "Invalid value|Required value|Unsupported value|Forbidden|Not found|Duplicate value|Too long|Too many"
_NEXT_CAUSE = re.compile(rf", (?={_FIELD}: (?:{_ERROR_TYPE})|unknown field |duplicate field )")
_PREAMBLE = re.compile(
    r'^(?:\S+ (?:"[^"]*" )?is (?:invalid|forbidden): |\w+ in version "\w+" cannot be handled as a \w+: )'
    r"(?:strict decoding error: |json: )?"
)
_NAMED_FIELD = re.compile(rf'^({_FIELD}): |^(?:unknown|duplicate) field "([^"]+)"')
# A whole struct may hold the passwords of a pod's environment, and is too long to read.
_STRUCT = re.compile(r"Invalid value: (?:[\w.\[\]*]*[{\[].*[}\]]|null)(?=: )")
_WRONG_TYPE = re.compile(r"cannot unmarshal (\w+)(?: \S+)? into Go struct field \w*\.(\S+) of type (\S+)")
_JSON_TYPES: Mapping[str, tuple[type, ...]] = {
    "number": (int, float),
    "bool": (bool,),
    "string": (str,),
    "array": (list,),
    "object": (dict,),
}
_QUANTITY = re.compile(r"[+-]?(?:\d+\.?\d*|\.\d+)(?:[KMGTPE]i|[numkMGTPE]|[eE][+-]?\d+)?")
_QUANTITIES = frozenset(
    {"limits", "requests", "hard", "capacity", "default", "defaultRequest", "min", "max", "overhead"}
)
_QUANTITY_FIELDS = frozenset({"sizeLimit", "averageValue", "divisor"})
_BASE64 = re.compile(r"(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?")
_SHOWN = 400
_LISTED = 6


def causes(words: str, data: Plain) -> Iterator[tuple[str, FieldPath, Facts]]:
    """Yields each cause in a message about ``data``, and its field.

    Where the server names none, the field is looked for.
    """
    words = _PREAMBLE.sub("", words.partition("\n")[0])
    for cause in _NEXT_CAUSE.split(words[1:].removesuffix("]") if words.startswith("[") else words):
        named = _NAMED_FIELD.match(cause)
        text = _STRUCT.sub("Invalid value", cause)
        text = text if len(text) <= _SHOWN else f"{text[:_SHOWN]}…"
        if named:
            problem = Problem.FIELD_MISSING if text.startswith(f"{named[1]}: Required value") else None
            facts = Facts(field=named[1] or "", problem=problem, quotes=(text,))
            yield text, _resolve_path(named[1] or named[2], data), facts
        elif searched := list(_find_refused_fields(text, data)):
            for message, path, values in searched:
                yield message, path, Facts(field=spell_path(path), values=values)
        else:
            yield text, (), Facts(quotes=(text,))


def _find_refused_fields(cause: str, data: Plain) -> Iterator[tuple[str, FieldPath, tuple[str, ...]]]:
    """The decoder stops at the first value that it cannot take, and does not say which entry of a list that is."""
    wrong_type = _WRONG_TYPE.search(cause)
    for path, value in walk(data):
        keys = [part for part in path if isinstance(part, str)]
        if wrong_type and type(value) in _JSON_TYPES.get(wrong_type[1], ()):
            named = [part for part in wrong_type[2].split(".") if not part[:1].isupper()]  # without embedded structs
            if keys == named or (keys[:-1] == named and not isinstance(value, dict | list | str)):
                yield (
                    f"{spell_path(path)}: expected {wrong_type[3]}, found {wrong_type[1]}",
                    path,
                    wrong_type.group(3, 1),
                )
        elif not isinstance(value, str) or len(keys) < 2:
            continue
        elif "quantit" in cause and (keys[-2] in _QUANTITIES or keys[-1] in _QUANTITY_FIELDS):
            if not _QUANTITY.fullmatch(value.strip()):
                yield f"{spell_path(path)}: '{value}' is not a quantity such as 250m, 512Mi or 2G", path, (value,)
        elif "base64" in cause and keys[0] in {"data", "binaryData"} and not _BASE64.fullmatch(value.replace("\n", "")):
            yield f"{spell_path(path)}: not base64", path, ()


def _resolve_path(written: str, data: Plain) -> FieldPath:
    """The path of ``spec.ports[0].name`` in ``data``. A key may have dots of its own, in brackets or not."""
    path: list[str | int] = []
    rest = written.replace("[", ".").replace("]", "") + "."
    while rest:
        first = rest.partition(".")[0]
        key = next((key for key in mapping(data) if rest.startswith(f"{key}.")), None)
        if isinstance(data, list) and first.isdecimal() and int(first) < len(data):
            path.append(int(first))
            data, rest = data[int(first)], rest[len(first) + 1 :]
        elif key is not None:
            path.append(key)
            data, rest = mapping(data)[key], rest[len(key) + 1 :]
        else:
            break
    return tuple(path)
