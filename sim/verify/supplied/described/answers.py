"""The canned answers of a host, from the settings and from a HAR file, as its stub reads them."""

from __future__ import annotations

import base64
import binascii
import glob
import gzip
import json
import mimetypes
from collections.abc import Collection, Iterator
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

import msgspec

from sim.cluster.resources import Object
from sim.errors import BadInput
from sim.manifests.discover.embedded import secrets_inside, secrets_of_setting
from sim.support.redaction import GATE
from sim.support.settings.supply_entries import AnswerSettings
from sim.support.settings.supply_settings import ServerSettings
from sim.verify.supplied.project_files import MAX_OBJECT_BYTES, read_file, read_text

_MAX_HAR_BYTES = 2**27
_OF_THE_RECORDED_CONNECTION = frozenset(
    {"connection", "content-encoding", "content-length", "date", "keep-alive", "transfer-encoding", "alt-svc", "server"}
)
_NOT_MODIFIED = 304


class _Header(msgspec.Struct):
    name: str
    value: str


class _Content(msgspec.Struct):
    text: str | None = None
    encoding: str | None = None


class _Request(msgspec.Struct):
    method: str
    url: str
    headers: list[_Header] = []


class _Response(msgspec.Struct):
    status: int
    headers: list[_Header] = []
    content: _Content = msgspec.field(default_factory=_Content)


class _Entry(msgspec.Struct):
    request: _Request
    response: _Response


class _Log(msgspec.Struct):
    entries: list[_Entry]


class _Har(msgspec.Struct):
    log: _Log


def packed_answers(settings: ServerSettings, hosts: Collection[str]) -> tuple[bytes, int]:
    """Returns the stub's file, and the number of its answers. Raises BadInput."""
    answers = list(map(_of_settings, settings.answers or ()))
    if settings.har:
        answers += _of_har(settings.har, hosts)
    packed = gzip.compress(json.dumps(answers).encode(), mtime=0)
    if len(packed) > MAX_OBJECT_BYTES:
        raise BadInput(
            f"{settings.place}: its answers have {len(packed) // 1024} KiB when gzipped, and sim takes "
            f"{MAX_OBJECT_BYTES // 1024}.",
            next_step="record only the requests that the applications send",
        )
    return packed, len(answers)


def _of_settings(answer: AnswerSettings) -> Object:
    body, content_type = answer.body.encode(), "text/plain; charset=utf-8"
    if answer.json is not None:
        body, content_type = msgspec.json.encode(answer.json), "application/json"
    elif answer.file:
        body = read_file(answer.file, _MAX_HAR_BYTES, "file")
        content_type = mimetypes.guess_type(answer.file)[0] or "application/octet-stream"
    headers = list(answer.headers.items())
    if not any(name.lower() == "content-type" for name, _ in headers):
        headers.append(("Content-Type", content_type))
    path, _, query = answer.path.partition("?")
    return _answer(answer.method, path.replace("[", "[[]"), query, answer.status, headers, body)


def _of_har(file: Path, hosts: Collection[str]) -> Iterator[Object]:
    """A request gets the answer that was recorded for its very query, or else the first for its path."""
    entries = [entry for entry in _read_har(file) if _is_an_answer(entry.response)]
    recorded_hosts = {urlsplit(entry.request.url).hostname or "" for entry in entries}
    if len(recorded_hosts) != 1:  # with only one, it may be the provider's sandbox
        entries = [entry for entry in entries if urlsplit(entry.request.url).hostname in hosts]
    if not entries:
        raise BadInput(
            f"{file} has no answer of {' or '.join(hosts)}.",
            evidence=f"its hosts: {', '.join(sorted(recorded_hosts)) or 'none'}",
            next_step="record that host's requests, with their content",
        )
    for_any_query: dict[tuple[str, str], Object] = {}
    for entry in entries:
        answer = _of_entry(entry, file)
        for_any_query.setdefault((answer["method"], answer["path"]), answer | {"query": []})
        if answer["query"]:
            yield answer
    yield from for_any_query.values()


def _read_har(file: Path) -> list[_Entry]:
    try:
        return msgspec.json.decode(read_text(file, _MAX_HAR_BYTES, "har"), type=_Har).log.entries
    except msgspec.DecodeError as error:
        raise BadInput(f"{file} is not a HAR file.", evidence=str(error), next_step="export it again") from error


def _is_an_answer(response: _Response) -> bool:
    """A browser also records what it has blocked, upgraded or taken from its cache."""
    return response.status >= 200 and response.status != _NOT_MODIFIED


def _of_entry(entry: _Entry, file: Path) -> Object:
    request, response, url = entry.request, entry.response, urlsplit(entry.request.url)
    for header in request.headers:  # they are not needed, and stay here
        GATE.learn(_secrets_of_header(header.name, header.value))
    text = response.content.text or ""
    try:
        body = base64.b64decode(text) if response.content.encoding == "base64" else text.encode(errors="replace")
    except binascii.Error as error:
        raise BadInput(f"{file}: an answer is not in base64, as it says.", next_step="export it again") from error
    headers = [
        (header.name, line)
        for header in response.headers
        if header.name.lower() not in _OF_THE_RECORDED_CONNECTION and not header.name.startswith(":")
        for line in header.value.splitlines()
    ]
    return _answer(request.method, glob.escape(url.path or "/"), url.query, response.status, headers, body)


def _answer(  # noqa: PLR0917 - a request, and its answer
    method: str, path: str, query: str, status: int, headers: list[tuple[str, str]], body: bytes
) -> Object:
    """Also registers its secrets: the application that gets them may log them."""
    parameters = parse_qsl(query, keep_blank_values=True)
    for name, value in (*headers, *parameters):
        GATE.learn(_secrets_of_header(name, value))
    GATE.learn(secrets_inside(body.decode(errors="replace"), is_secret=True))
    encoded = base64.b64encode(body).decode()
    return {
        "method": method.upper(),
        "path": path,
        "query": parameters,
        "status": status,
        "headers": headers,
        "body": encoded,
    }


def _secrets_of_header(name: str, value: str) -> set[str]:
    if name.lower() in {"cookie", "set-cookie"}:
        pairs = value.split(";")
        return {pair.partition("=")[2].strip(' "') for pair in (pairs if name.lower() == "cookie" else pairs[:1])}
    if name.lower().endswith("authorization"):
        return {value.rpartition(" ")[2]}
    return set(secrets_of_setting(name, value))
