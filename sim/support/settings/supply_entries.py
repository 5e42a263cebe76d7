"""The small tables below ``supply``: where a Secret's values come from, and a canned answer."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated, Any

from msgspec import Meta

from sim.support.settings.keys import Key, Text, is_valid, read_fields
from sim.support.settings.toml_lines import KeyPath

OBJECT_KEY = r"^[-._a-zA-Z0-9]{1,253}$"
_ObjectKey = Annotated[str, Meta(pattern=OBJECT_KEY)]
_Method = Annotated[str, Meta(pattern=r"^[A-Za-z]+$")]
_PathPattern = Annotated[str, Meta(pattern=r"^[/*]\S*$")]
_Status = Annotated[int, Meta(ge=200, le=599)]
_HeaderName = Annotated[str, Meta(pattern=r"^[A-Za-z0-9_-]+\Z")]
_HeaderValue = Annotated[str, Meta(pattern=r"^[ -~]*\Z")]
_BODIES = ("json", "body", "file")


def project_path(given: object, where: KeyPath) -> Path:
    """Only a path of the project: the settings may be those of a repository that the user has just cloned."""
    if not isinstance(given, str) or not given.strip() or "\0" in given:
        raise where.error("is not a file's name")
    folder = where.file.parent.resolve()
    if not (folder / given).resolve().is_relative_to(folder):
        raise where.error(f"is outside of {folder}", "copy the file there")
    return folder / given


def project_paths(given: Mapping[str, str], where: KeyPath) -> dict[str, Path]:
    return {name: project_path(path, where.at(name)) for name, path in given.items()}


def quoted_values(given: object, where: KeyPath) -> dict[str, str]:
    """A table of keys or variables. No message quotes a value."""
    values = where.table(given)
    for key, value in values.items():
        if not is_valid(key, _ObjectKey):
            raise where.at(key).error("is not a valid key of a Secret", "letters, digits, -, _ and . only")
        if not isinstance(value, str):
            raise where.at(key).error("is not a string", "put the value in quotes, and a key with dots too")
    return values


@dataclass(frozen=True, slots=True, kw_only=True)
class SourceSettings:
    """``place`` is the entry's file and line."""

    place: str = field(default="", compare=False)
    compose: Annotated[
        str,
        Key(
            Text,
            '"web"',
            "A Compose service, whose variables it gets, unless the manifests set them. In place of a `.env` that no"
            " `env_file` here names, sim reads its example, such as `.env.example`.",
        ),
    ] = ""
    env_file: Annotated[
        Path | None,
        Key(
            Text,
            '".env.example"',
            "A file of variables, which override those. In a pod with a sidecar, `localhost` stays.",
            parse=project_path,
        ),
    ] = None
    files: Annotated[
        Mapping[str, Path],
        Key(
            dict[_ObjectKey, Text],
            '{"app.yaml" = "config/dev.yaml"}',
            "A file for each key, unchanged.",
            convert=project_paths,
        ),
    ] = field(default_factory=dict)


def parse_sources(given: object, where: KeyPath) -> dict[str, SourceSettings]:
    """Raises BadInput."""
    sources = {}
    for name, entry in where.table(given).items():
        place = where.at(name)
        if not (fields := read_fields(SourceSettings, entry, place)):
            raise place.error("is empty", 'env_file = ".env.example", compose = "SERVICE", or files')
        sources[name] = SourceSettings(place=place.place, **fields)
    return sources


def _any_value(given: object, _where: KeyPath) -> object:
    return given


def _text(given: object, where: KeyPath) -> str:
    if not isinstance(given, str):
        raise where.error("is not a string", "put it in quotes, or use json")
    return given


def _headers(given: object, where: KeyPath) -> dict[str, str]:
    headers = where.table(given)
    for name, value in headers.items():
        if not (is_valid(name, _HeaderName) and is_valid(value, _HeaderValue)):
            raise where.at(name).error("is not a valid header", "one line of ASCII, in quotes")
    return headers


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class AnswerSettings:
    """What a host outside answers to some requests. It may hold a token."""

    method: Annotated[str, Key(_Method, '"POST"', "The request's method. Default: any.")] = ""
    path: Annotated[
        str, Key(_PathPattern, '"/v1/charges/*"', "With `*` for any text, and a query if that matters. Default: any.")
    ] = "*"
    status: Annotated[int, Key(_Status, "201", "The answer's status. Default: 200.")] = 200
    json: Annotated[Any, Key(Any, "{paid = true}", "The body, as JSON.", parse=_any_value)] = None
    body: Annotated[str, Key(str, '"OK"', "The body, as text.", parse=_text)] = ""
    file: Annotated[Path | None, Key(Text, '"mocks/rates.xml"', "The body, from a file.", parse=project_path)] = None
    headers: Annotated[
        Mapping[str, str],
        Key(dict[str, str], '{Location = "/v1/charges/1"}', "Further headers of the answer.", parse=_headers),
    ] = field(default_factory=dict)


def parse_answers(given: object, where: KeyPath) -> tuple[AnswerSettings, ...]:
    """Raises BadInput."""
    if not isinstance(given, list):
        raise where.error("is not a list", 'answers = [{path = "/status", json = {ok = true}}]')
    answers = []
    for number, entry in enumerate(given):
        fields = read_fields(AnswerSettings, entry, where.at(number))
        if len(bodies := [name for name in _BODIES if name in fields]) > 1:
            raise where.at(number).error(f"has both {bodies[0]} and {bodies[1]}", "keep one of them")
        answers.append(AnswerSettings(**fields))
    return tuple(answers)
