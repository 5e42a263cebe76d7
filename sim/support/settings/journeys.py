"""Writes through an application, as ``journeys`` in the project's settings describes them."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import urlsplit

from sim.support.settings.keys import TEXT, Key, Schema, table_of

PLACEHOLDER = re.compile(r"""\{(id|answer(?:\.[^\s{}."']+)*|secret\.[a-z0-9.-]+/[\w.-]+|cookie\.[\w.-]+)\}""")
ID = "{id}"
SECRET = "secret."  # noqa: S105 - how such a placeholder begins
COOKIE = "cookie."
_SCALARS: Schema = {"type": "object", "additionalProperties": {"type": ["string", "number"]}}

REQUEST_KEYS: Mapping[str, Key] = {
    "url": Key(
        {"type": "string", "pattern": "^https?://"},
        '"http://web.shop/orders?note={id}"',
        "Required. Its host is a Service of the manifests, or a host of one of their Ingresses.",
    ),
    "method": Key(TEXT, '"PUT"', "Default: POST for the write and for a request with a body, and otherwise GET."),
    "headers": Key(_SCALARS, '{Authorization = "Bearer {answer.token}"}', "Further headers. They replace sim's own."),
    "json": Key({}, '{note = "{id}"}', "A body that is sent as JSON."),
    "form": Key(_SCALARS, '{user = "test"}', "A body that is sent as a form."),
    "body": Key(
        {"type": "string"}, '"note={id}"', "A body that is sent as it is. Give its `Content-Type` in `headers`."
    ),
    "files": Key(
        {"type": "object", "additionalProperties": {"type": ["string", "object"]}},
        '{invoice = {name = "{id}.txt", content = "{id}"}, photo = "photo.jpg"}',
        "Uploads, which may go with `form`. A value is a file of at most 1 MiB in or below this folder, or a table with"
        " `name` and either `content` or `path`.",
    ),
    "contains": Key(
        TEXT,
        '"done"',
        "In `read`: what shows that the write has arrived, in place of its id. In another request: what its answer"
        " must have to count as a success.",
    ),
}
COMMAND_KEYS: Mapping[str, Key] = {
    "workload": Key(
        TEXT, '"shop/web"', "Required. The command runs in one of its Ready pods. The namespace is optional."
    ),
    "container": Key(TEXT, '"app"', "Default: the first that is no known sidecar."),
    "command": Key(
        {"type": "array", "items": {"type": "string"}, "minItems": 1},
        '["./manage.py", "loaddata", "users"]',
        "Required. The program and its arguments. No shell reads them.",
    ),
}
_COMMAND: Schema = {**table_of(COMMAND_KEYS), "required": ["workload", "command"]}
_REQUEST: Schema = {**table_of(REQUEST_KEYS), "required": ["url"]}
_REQUESTS: Schema = {**_REQUEST, "type": ["object", "array"], "items": _REQUEST}
JOURNEY_KEYS: Mapping[str, Key] = {
    "name": Key(TEXT, '"order"', "Required. Its name in the report."),
    "headers": Key(_SCALARS, '{Accept = "application/json"}', "Headers for all of its requests."),
    "setup": Key(
        {"anyOf": [_REQUEST, _COMMAND, {"type": "array", "items": {"anyOf": [_REQUEST, _COMMAND]}}]},
        '[{url = "http://web.shop/login", form = {user = "test", password = "test"}}]',
        "Requests and commands that come first, such as a login. They are repeated if the session may have been lost.",
    ),
    "write": Key(
        _REQUESTS,
        '{url = "http://web.shop/orders", json = {note = "{id}"}}',
        "Required. The request that carries the id. In a list it is the last, and the others prepare each write.",
    ),
    "read": Key(
        _REQUEST,
        '{url = "http://web.shop/orders?note={id}"}',
        "The request that shows a write. Default: sim counts the writes where it finds them in servers and files.",
    ),
    "repeats": Key(
        {"enum": ["allowed", "forbidden"]},
        '"allowed"',
        "Whether a write may take effect more than once. Default: `forbidden`.",
    ),
}
JOURNEYS_SCHEMA: Schema = {"type": "array", "items": {**table_of(JOURNEY_KEYS), "required": ["name", "write"]}}


@dataclass(frozen=True, slots=True)
class Upload:
    """``content`` is text with placeholders, or the bytes of a file."""

    field: str
    name: str
    content: str | bytes
    content_type: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    """Its texts may have placeholders."""

    url: str
    method: str = "GET"
    headers: Mapping[str, str] = field(default_factory=dict)
    json: Any = None
    form: Mapping[str, str] | None = None
    body: str | None = None
    files: tuple[Upload, ...] = ()
    contains: str = ""

    def __str__(self) -> str:
        """Without the query, which may hold a token."""
        return f"{self.method} {urlsplit(self.url).path or '/'}"

    @property
    def placeholders(self) -> set[str]:
        """Those in all that is sent, without their braces."""
        uploads = [[upload.name, upload.content] for upload in self.files]
        texts = texts_in([self.url, self.headers, self.json, self.form, self.body, uploads])
        return {name for text in texts for name in PLACEHOLDER.findall(text)}

    @property
    def uses_an_answer(self) -> bool:
        return any(name.startswith("answer") for name in self.placeholders)


@dataclass(frozen=True, slots=True, kw_only=True)
class Command:
    """A step of the setup that runs in a pod. Its ``words`` may have placeholders."""

    workload: str
    words: tuple[str, ...]
    container: str = ""

    def __str__(self) -> str:
        """Without the arguments, which may hold a password."""
        return f"{self.words[0].partition(' ')[0]} in {self.workload}"

    @property
    def placeholders(self) -> set[str]:
        return {name for word in self.words for name in PLACEHOLDER.findall(word)}


@dataclass(frozen=True, slots=True, kw_only=True)
class Journey:
    name: str
    setup: tuple[Request | Command, ...] = ()
    preparations: tuple[Request, ...] = ()
    """They are sent before each write."""
    write: Request
    read: Request | None = None
    allows_repeats: bool = False

    @property
    def steps(self) -> tuple[Request | Command, ...]:
        return *self.setup, *self.preparations, self.write, *([self.read] if self.read else [])

    @property
    def requests(self) -> tuple[Request, ...]:
        return tuple(step for step in self.steps if isinstance(step, Request))

    @property
    def commands(self) -> tuple[Command, ...]:
        return tuple(step for step in self.setup if isinstance(step, Command))


def texts_in(value: object) -> Iterator[str]:
    """The strings in nested tables and lists, keys included."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, Mapping):
        yield from texts_in([*value, *value.values()])
    elif isinstance(value, list):
        for entry in value:
            yield from texts_in(entry)
