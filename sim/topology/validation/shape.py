"""Validates a document against the model; converts each pydantic error to a sentence with its position in the file."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Any, get_args

from pydantic import ValidationError
from pydantic_core import ErrorDetails

from sim.support.marked_yaml import MarkedDocument, Plain, Position
from sim.support.problems import Path, Problem, near, shown, suggest
from sim.support.unit_spellings import NO_UNIT, advice
from sim.topology.fields import Frozen
from sim.topology.model import Topology

_PATTERNS = {
    r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$": "lower-case letters, digits and inner dashes",
    r"^[a-z][a-z0-9_]*$": "lower-case letters, digits and underscores, a letter first",
    r"^[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$": "letters, digits, and dashes, dots or underscores between them",
    r"^/[A-Za-z0-9._~/-]*$": "a path such as /api",
    r"^/[!-~]*$": "a path such as /up, without spaces",
    r"^[a-z0-9]([-_.a-z0-9]*[a-z0-9])?$": "a host name in lower case",
    r"^[A-Za-z_][A-Za-z0-9_.]*$": "the name of a variable, such as APP_KEY",
    r"^[A-Za-z0-9*][-A-Za-z0-9_.:*]*$": "letters, digits, dashes, dots, colons and underscores, or * for any text",
    r"^\d{1,2}$": 'a section number in quotes, such as "5"',
}
# By pydantic's error type; the placeholders are filled from the error's context.
_EXPECTED = {
    "bool_type": "true or false",
    "dict_type": "a mapping of keys to values",
    "float_type": "a number",
    "greater_than": "more than {gt}",
    "greater_than_equal": "at least {ge}",
    "int_from_float": "a whole number",
    "int_parsing": "a whole number",
    "int_type": "a whole number",
    "less_than_equal": "at most {le}",
    "literal_error": "{expected}",
    "model_attributes_type": "a mapping of keys to values",
    "model_type": "a mapping of keys to values",
    "string_too_long": "at most {max_length} characters",
    "string_type": "text",
    "too_short": "at least one entry",
    "tuple_type": "a list",
}
_NUMBERS = frozenset({"int_type", "float_type"})


def fit_model(document: MarkedDocument) -> Topology | list[Problem]:
    """The topology, or all errors in the document's structure."""
    try:
        return Topology.model_validate_json(
            json.dumps(_without_nothing(document.data)), strict=True, by_alias=True, by_name=False
        )
    except ValidationError as error:
        return _problems(error, document)


def _without_nothing(data: Plain) -> Plain:
    """Remove optional keys without a value, which count as omitted."""
    if not isinstance(data, dict):
        return data
    optional = {f.alias or name for name, f in Topology.model_fields.items() if not f.is_required()}
    return {key: value for key, value in data.items() if value is not None or key not in optional}


def _problems(error: ValidationError, document: MarkedDocument) -> list[Problem]:
    details = error.errors(include_url=False)
    # A misspelt key causes two errors, one for an unknown and one for a missing key. Report only the first.
    misspelt = {
        (*detail["loc"][:-1], near(str(detail["loc"][-1]), _known_keys(detail["loc"][:-1])))
        for detail in details
        if detail["type"] == "extra_forbidden"
    }
    # pydantic also reports a list with invalid entries as too short. Omit that error.
    within = {detail["loc"][:length] for detail in details for length in range(len(detail["loc"]))}
    return [
        _problem(detail, document)
        for detail in details
        if not (detail["type"] == "missing" and detail["loc"] in misspelt)
        and not (detail["type"] == "too_short" and detail["loc"] in within)
    ]


def _problem(detail: ErrorDetails, document: MarkedDocument) -> Problem:
    path: Path = detail["loc"]
    kind = detail["type"]
    if path[-1:] == ("[key]",):
        path = path[:-1]
        position = document.position(path)
        name = str(path[-1])
        return Problem(position.key, path, f"unknown key {shown(name)}: {_expectation(detail)}{_guess(name, detail)}")
    position = document.position(path)
    if kind == "missing":
        return Problem(document.position(path[:-1]).key, path[:-1], f"the key '{path[-1]}' is missing")
    if kind == "extra_forbidden":
        name = str(path[-1])
        return Problem(position.key, path, f"unknown key {shown(name)}{suggest(name, _known_keys(path[:-1]))}")
    if path == ("schema",):
        quotes = "; remove the quotes" if position.written == "'1'" else ""
        return Problem(position.value, path, f"this version reads schema 1, found {position.written}{quotes}")
    return Problem(position.value, path, _sentence(detail, position))


def _sentence(detail: ErrorDetails, position: Position) -> str:
    message = _expectation(detail)
    if detail["type"] == "literal_error":
        return f"{message}, found {position.written}{_guess(position.written, detail)}"
    if detail["type"] == "string_type" and position.written not in {"a mapping", "a list", "nothing"}:
        return f"{message}, found {position.written}; put it in quotes"
    if detail["type"] in _NUMBERS:
        return f"{message}, found {position.written}{_number_advice(detail, position)}"
    if detail["type"] == "value_error" and not message.startswith("expected"):
        return message
    return f"{message}, found {position.written}"


def _number_advice(detail: ErrorDetails, position: Position) -> str:
    text = str(detail["input"])
    if not isinstance(detail["input"], str):
        return ""
    if position.quoted and re.fullmatch(r"[0-9]+(\.[0-9]+)?", text):
        return "; remove the quotes"
    whole = detail["type"] == "int_type"
    meant = advice(text, {"": "", "%": ""} if whole else NO_UNIT)
    return f"; {meant}" if meant and not (whole and "." in meant) else ""


def _expectation(detail: ErrorDetails) -> str:
    kind: str = detail["type"]
    context: Mapping[str, Any] = detail.get("ctx", {})
    if kind == "value_error":
        return str(context["error"])
    if kind == "string_pattern_mismatch":
        pattern = str(context["pattern"])
        return f"expected {_PATTERNS.get(pattern, f'text of the form {pattern}')}"
    return f"expected {_EXPECTED.get(kind, 'another value').format_map(context)}"


def _guess(written: str, detail: ErrorDetails) -> str:
    """The suggestion for a misspelt literal, from pydantic's list of valid ones (``'a', 'b' or 'c'``)."""
    guess = near(written.strip("'"), re.findall(r"'([^']*)'", str(detail.get("ctx", {}).get("expected"))))
    return f"; did you mean '{guess}'?" if guess else ""


def _known_keys(path: Path) -> tuple[str, ...]:
    """The valid keys at ``path``, as spelt in the file."""
    annotation: Any = Topology
    for part in path:
        model = _model(annotation)
        if model is not None:
            annotation = next((f.annotation for n, f in model.model_fields.items() if (f.alias or n) == part), None)
        else:  # entry of a list or mapping: its type is the last argument that is not an ellipsis
            annotation = next((a for a in reversed(get_args(annotation)) if a is not ...), None)
    model = _model(annotation)
    return tuple(f.alias or n for n, f in model.model_fields.items()) if model else ()


def _model(annotation: Any) -> type[Frozen] | None:
    """``annotation`` itself, or the model in ``Model | None``."""
    for candidate in (annotation, *(a for a in get_args(annotation) if type(None) in get_args(annotation))):
        if isinstance(candidate, type) and issubclass(candidate, Frozen):
            return candidate
    return None
