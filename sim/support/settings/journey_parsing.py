"""Reads ``journeys`` from the project's settings. No message quotes a value: it may be a password."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from msgspec import Struct
from msgspec.structs import replace

from sim.errors import BadInput
from sim.support.settings.journeys import (
    ID,
    Command,
    Journey,
    Request,
    Upload,
    is_uuid,
)
from sim.support.settings.keys import is_valid, keys_of
from sim.support.settings.toml_lines import suggested

_MAX_JOURNEYS = 20
_MAX_UPLOAD_BYTES = 2**20
_NAME = re.compile(r"\w[\w .-]{0,39}")
_TOKEN = re.compile(r"[A-Za-z0-9!#$%&'*+.^_`|~-]+")
_HEADER_VALUE = re.compile(r"[ -~]*")
_BODIES = ("json", "form", "body")


class _Where(Struct, frozen=True):
    """A part of the settings, for messages."""

    file: Path
    part: str

    def at(self, key: str) -> _Where:
        return _Where(self.file, f"{self.part}: {key}")

    def error(self, what: str, next_step: str = "") -> BadInput:
        return BadInput(f"{self.file}: {self.part} {what}.", next_step=next_step or "sim docs journeys")


def parse_journeys(given: object, file: Path) -> tuple[Journey, ...]:
    """Raises BadInput."""
    where = _Where(file, "journeys")
    if not isinstance(given, list):
        raise where.error(
            "is not a list of tables", f'[[journeys]], and below it name = "order" and {_example(Journey, "write")}'
        )
    if len(given) > _MAX_JOURNEYS:
        raise where.error(f"has {len(given)} entries, and at most {_MAX_JOURNEYS} are allowed")
    journeys = tuple(_journey(entry, _Where(file, f"journey {number}")) for number, entry in enumerate(given, 1))
    names = [journey.name for journey in journeys]
    for name in names:
        if names.count(name) > 1:
            raise where.error(f"has the name {name!r} twice", "give each journey a name of its own")
    return journeys


def _journey(given: object, where: _Where) -> Journey:
    table = _table_of(Journey, given, where)
    name = table["name"]
    if not isinstance(name, str) or not _NAME.fullmatch(name):
        raise where.at("name").error("must have 1 to 40 letters, digits, spaces, dots or hyphens", 'name = "order"')
    where = _Where(where.file, f"journey {name!r}")
    if "repeats" in table and not is_valid(table["repeats"], keys_of(Journey)["repeats"].written):
        raise where.at("repeats").error('must be "allowed" or "forbidden"', 'repeats = "allowed"')
    headers = _headers(table.get("headers", {}), where.at("headers"))
    entries = _numbered(table["write"], where.at("write"))
    writes = [_request(*entry, headers, "POST" if entry is entries[-1] else "") for entry in entries]
    if not writes:
        raise where.at("write").error("has no request", _example(Journey, "write"))
    journey = Journey(
        name=name,
        headers=headers,
        setup=_setup(table.get("setup", []), where.at("setup"), headers),
        preparations=tuple(writes[:-1]),
        write=writes[-1],
        read=_request(table["read"], where.at("read"), headers) if "read" in table else None,
        allows_repeats=table.get("repeats") == "allowed",
    )
    journey = _read_by_uuid(journey)
    _check_placeholders(journey, where)
    return journey


def _read_by_uuid(journey: Journey) -> Journey:
    """The read of a write that has no {id} looks for its UUID instead."""
    written, read = _placeholders_of_write(journey), journey.read
    uuids = sorted(filter(is_uuid, written))
    if "id" in written or not uuids or read is None or read.contains:
        return journey
    asked_for = next((name for name in uuids if f"{{{name}}}" in read.url), uuids[0])
    return replace(journey, read=replace(read, contains=f"{{{asked_for}}}"))


def _placeholders_of_write(journey: Journey) -> set[str]:
    return {name for request in (*journey.preparations, journey.write) for name in request.placeholders}


def _check_placeholders(journey: Journey, where: _Where) -> None:
    """Raises BadInput unless each placeholder will have a value, and the writes can be told apart."""
    if any(name.startswith("answer") for name in journey.steps[0].placeholders):
        raise where.error("uses {answer} in its first request, before there is one")
    if any("id" in request.placeholders for request in journey.setup):
        raise where.at("setup").error("uses {id}, which only a write has", "write = [FIRST_REQUEST, SECOND_REQUEST]")
    written, read = _placeholders_of_write(journey), journey.read
    if "id" in written:
        return
    uuids = [f"{{{name}}}" for name in written if is_uuid(name)]
    if read and read.contains and ID not in read.contains:
        is_read_by_uuid = any(uuid in text for uuid in uuids for text in (*read.texts, read.contains))
        if read.uses_an_answer or is_read_by_uuid:
            return
    if uuids:
        raise where.at("write").error(
            "carries no {id}, and no read asks for its UUID", "add {id}, or a read with {uuid}"
        )
    raise where.at("write").error("carries no {id}", _example(Journey, "write"))


def _numbered(given: object, where: _Where) -> list[tuple[object, _Where]]:
    if not isinstance(given, list):
        return [(given, where)]
    return [(entry, where.at(f"request {number}")) for number, entry in enumerate(given, 1)]


def _setup(given: object, where: _Where, headers: Mapping[str, str]) -> tuple[Request | Command, ...]:
    """It gets only those of the journey's headers that need no answer: it is what brings the token."""
    constant = {name: value for name, value in headers.items() if not re.search(r"\{(?:id|answer|cookie)\b", value)}
    steps: list[Request | Command] = []
    for entry, place in _numbered(given, where):
        is_command = isinstance(entry, dict) and not keys_of(Command).keys().isdisjoint(entry)
        steps.append(_command(entry, place) if is_command else _request(entry, place, constant))
    return tuple(steps)


def _command(given: object, where: _Where) -> Command:
    table = _table_of(Command, given, where)
    words = table["command"]
    if not isinstance(words, list) or not words or not all(isinstance(word, str) for word in words):
        raise where.at("command").error("is not a list of strings", _example(Command, "command"))
    return Command(
        workload=_text(table, "workload", where), words=tuple(words), container=_text(table, "container", where)
    )


def _request(given: object, where: _Where, headers: Mapping[str, str], default_method: str = "") -> Request:
    table = _table_of(Request, given, where)
    bodies = [key for key in _BODIES if key in table]
    if "files" in table and "form" not in table:
        bodies.append("files")
    if len(bodies) > 1:
        raise where.error(f"has both {bodies[0]} and {bodies[1]}", "keep one of them")
    method = _text(table, "method", where) or default_method or ("POST" if bodies else "GET")
    if not _TOKEN.fullmatch(method):
        raise where.at("method").error("is no HTTP method", 'method = "PUT"')
    return Request(
        url=_url(_text(table, "url", where), where.at("url")),
        method=method.upper(),
        headers={**headers, **_headers(table.get("headers", {}), where.at("headers"))},
        json=_json(table.get("json"), where.at("json")),
        form=_scalars(table["form"], where.at("form")) if "form" in table else None,
        body=_text(table, "body", where) if "body" in table else None,
        files=_uploads(table.get("files", {}), where.at("files")),
        contains=_text(table, "contains", where),
    )


def _example(table: type, name: str) -> str:
    return f"{name} = {keys_of(table)[name].example}"


def _table_of(table: type, given: object, where: _Where) -> Mapping[str, Any]:
    keys = keys_of(table)
    required = [name for name, key in keys.items() if key.required]
    return _table(given, keys, required, where)


def _table(given: object, keys: Collection[str], required: Collection[str], where: _Where) -> Mapping[str, Any]:
    if not isinstance(given, dict):
        raise where.error("is not a table", f"a table with {' and '.join(required)}")
    for key in given:
        if key not in keys:
            raise where.error(f"has no key {key!r}", suggested(key, keys))
    for key in required:
        if key not in given:
            raise where.error(f"lacks {key}")
    return given


def _text(table: Mapping[str, Any], key: str, where: _Where) -> str:
    text = table.get(key, "")
    if not isinstance(text, str):
        raise where.at(key).error("is not a string", "put it in quotes")
    return text


def _url(url: str, where: _Where) -> str:
    example = 'url = "http://SERVICE.NAMESPACE/PATH"'
    try:
        parts = urlsplit(url)
        has_host = bool(parts.hostname) and parts.port != 0
    except ValueError:
        raise where.error("is not a valid URL", example) from None
    if parts.scheme not in {"http", "https"} or not has_host or "{" in parts.netloc:
        raise where.error("must begin with http:// or https://, and the name of a Service or a public host", example)
    if parts.username is not None:
        raise where.error("has a user in it", 'headers = {Authorization = "Basic …"}')
    return url


def _scalars(given: object, where: _Where) -> dict[str, str]:
    if not isinstance(given, dict) or not all(type(value) in {str, int, float} for value in given.values()):
        raise where.error("must be a table of strings and numbers", '{name = "value"}')
    return {key: str(value) for key, value in given.items()}


def _headers(given: object, where: _Where) -> dict[str, str]:
    headers = _scalars(given, where)
    for name, value in headers.items():
        if not _TOKEN.fullmatch(name) or not _HEADER_VALUE.fullmatch(value):
            raise where.at(repr(name)).error("has a character that a header cannot have")
    return {name: value.strip() for name, value in headers.items()}


def _json(given: object, where: _Where) -> object:
    try:
        json.dumps(given, allow_nan=False)
    except (TypeError, ValueError):
        raise where.error("has a date, nan or inf, which JSON does not have", "put that value in quotes") from None
    return given


def _uploads(given: object, where: _Where) -> tuple[Upload, ...]:
    if not isinstance(given, dict):
        raise where.error("is not a table", _example(Request, "files"))
    return tuple(_upload(field, entry, where.at(field)) for field, entry in given.items())


def _upload(field: str, given: object, where: _Where) -> Upload:
    if isinstance(given, str):
        given = {"name": Path(given).name, "path": given}
    table = _table(given, ("name", "content", "path"), ("name",), where)
    if ("content" in table) == ("path" in table):
        raise where.error("needs either content or path")
    name = _text(table, "name", where)
    content = _file_content(_text(table, "path", where), where) if "path" in table else _text(table, "content", where)
    return Upload(field, name, content, _content_type(name))


def _content_type(name: str) -> str:
    import mimetypes  # noqa: PLC0415 - every command reads the settings, and few of them have an upload

    return mimetypes.guess_type(name)[0] or "application/octet-stream"


def _file_content(path: str, where: _Where) -> bytes:
    """Only a file of the project is sent: the settings may be those of somebody else's repository."""
    folder = where.file.parent.resolve()
    try:
        file = (folder / path).resolve()
        if not file.is_relative_to(folder) or not file.is_file():
            raise where.error(f"is no file in or below {folder}")
        if file.stat().st_size > _MAX_UPLOAD_BYTES:
            raise where.error("is larger than 1 MiB", "use a smaller file: it is sent several times a second")
        return file.read_bytes()
    except (OSError, ValueError, RuntimeError) as error:
        raise where.error(f"cannot be read ({error})") from error
