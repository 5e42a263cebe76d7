"""Fills in a request's placeholders, and encodes it. Pure."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

from urllib3 import encode_multipart_formdata

from sim.errors import RigError
from sim.load.journeys.answers import JourneyResponse
from sim.support.settings.journeys import COOKIE, PLACEHOLDER, Request

Values = Mapping[str, object]
"""A placeholder, without its braces → its value."""

_URL_SYNTAX = "/?&=%:@,;+$!*'()[]"
_BOUNDARY = "sim-journey-boundary-7c41e0b9"


class MissingFieldError(RigError):
    """No earlier answer has the field that a placeholder names."""


@dataclass(frozen=True, slots=True)
class Encoded:
    """A request as it is sent. ``target`` is its path and query."""

    target: str
    headers: Mapping[str, str]
    body: bytes


def values_of(placeholders: Iterable[str], known: Values, answers: Sequence[JourneyResponse]) -> dict[str, object]:
    """Takes each that is not ``known`` from the latest of the ``answers`` that has it. Raises MissingFieldError."""
    return {name: known[name] if name in known else _from_answers(name, answers) for name in placeholders}


def _from_answers(placeholder: str, answers: Sequence[JourneyResponse]) -> object:
    if placeholder.startswith(COOKIE):
        raise MissingFieldError(f"no answer before it has set the cookie {placeholder.removeprefix(COOKIE)}")
    _, *path = placeholder.split(".")
    for answer in reversed(answers):
        value = answer.field(path) if path else answer.whole
        if value is not None:
            return value
    raise MissingFieldError(f"no answer before it has a value for {{{placeholder}}}")


def filled(text: str, values: Values) -> str:
    return PLACEHOLDER.sub(lambda match: _as_text(values[match[1]]), text)


def encode(request: Request, values: Values) -> Encoded:
    content_type, body = _body_of(request, values)
    headers = {"Host": urlsplit(request.url).netloc, "User-Agent": "sim-verify", "Accept": "*/*", "Connection": "close"}
    if content_type:
        headers["Content-Type"] = content_type
    headers |= {name.title(): filled(value, values) for name, value in request.headers.items()}
    return Encoded(_target_of(request.url, values), headers, body)


def _as_text(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value)


def _target_of(url: str, values: Values) -> str:
    parts = urlsplit(url)
    path = filled(parts.path or "/", {name: quote(_as_text(value), safe="/") for name, value in values.items()})
    query = filled(parts.query, {name: quote(_as_text(value), safe="") for name, value in values.items()})
    return quote(f"{path}?{query}" if query else path, safe=_URL_SYNTAX)


def _body_of(request: Request, values: Values) -> tuple[str, bytes]:
    """Its content type, and its bytes."""
    form = [(filled(name, values), filled(value, values)) for name, value in (request.form or {}).items()]
    if request.files:
        fields: list[Any] = list(form)
        for upload in request.files:
            content = filled(upload.content, values) if isinstance(upload.content, str) else upload.content
            fields.append((upload.field, (filled(upload.name, values), content, upload.content_type)))
        body, content_type = encode_multipart_formdata(fields, _BOUNDARY)
        return content_type, body
    if request.form is not None:
        return "application/x-www-form-urlencoded", urlencode(form).encode()
    if request.json is not None:
        return "application/json", json.dumps(_filled_json(request.json, values)).encode()
    if request.body is not None:
        return "text/plain; charset=utf-8", filled(request.body, values).encode()
    return "", b""


def _filled_json(value: object, values: Values) -> object:
    """A string that is one placeholder and nothing else gets the type of its value, such as a number."""
    if isinstance(value, str):
        alone = PLACEHOLDER.fullmatch(value)
        return values[alone[1]] if alone else filled(value, values)
    if isinstance(value, dict):
        return {filled(key, values): _filled_json(entry, values) for key, entry in value.items()}
    if isinstance(value, list):
        return [_filled_json(entry, values) for entry in value]
    return value
