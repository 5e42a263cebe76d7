"""Writes through an application, as ``journeys`` in the project's settings describes them.

``journey_parsing`` reads these keys: their values depend on each other, and no message may quote one.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Annotated, Any, Literal
from urllib.parse import urlsplit

from msgspec import Meta, Struct

from sim.support.settings.keys import (
    AnyTable,
    Key,
    Text,
)

TIMES = ("now", "now.date", "now.unix", "now.unix_ms")
PLACEHOLDER = re.compile(
    r"""\{(id|answer(?:\.[^\s{}."']+)*|secret\.[a-z0-9.-]+/[\w.-]+|cookie\.[\w.-]+"""
    rf"""|uuid(?:\.[\w-]+)?|{"|".join(map(re.escape, TIMES))})\}}"""
)
ID = "{id}"
SECRET = "secret."  # noqa: S105 - how such a placeholder begins
COOKIE = "cookie."
_Url = Annotated[str, Meta(pattern="^https?://")]
_Scalars = dict[str, str | float]
_Words = Annotated[list[str], Meta(min_length=1)]
_Repeats = Literal["allowed", "forbidden"]


class Upload(Struct, frozen=True):
    """``content`` is text with placeholders, or the bytes of a file."""

    field: str
    name: str
    content: str | bytes
    content_type: str


class Request(Struct, frozen=True, kw_only=True):
    """Its texts may have placeholders."""

    url: Annotated[
        str,
        Key(
            _Url,
            '"http://web.shop/orders?note={id}"',
            "Required. Its host is a Service of the manifests, or a host of one of their Ingresses or HTTPRoutes.",
            required=True,
        ),
    ]
    method: Annotated[
        str, Key(Text, '"PUT"', "Default: POST for the write and for a request with a body, and otherwise GET.")
    ] = "GET"
    headers: Annotated[
        Mapping[str, str],
        Key(_Scalars, '{Authorization = "Bearer {answer.token}"}', "Further headers. They replace sim's own."),
    ] = {}
    json: Annotated[Any, Key(Any, '{note = "{id}"}', "A body that is sent as JSON.")] = None
    form: Annotated[Mapping[str, str] | None, Key(_Scalars, '{user = "test"}', "A body that is sent as a form.")] = None
    body: Annotated[
        str | None, Key(str, '"note={id}"', "A body that is sent as it is. Give its `Content-Type` in `headers`.")
    ] = None
    files: Annotated[
        tuple[Upload, ...],
        Key(
            dict[str, str | AnyTable],
            '{invoice = {name = "{id}.txt", content = "{id}"}, photo = "photo.jpg"}',
            "Uploads, which may go with `form`. A value is a file of at most 1 MiB in or below this folder, or a"
            " table with `name` and either `content` or `path`.",
        ),
    ] = ()
    contains: Annotated[
        str,
        Key(
            Text,
            '"done"',
            "In `read`: what shows that the write has arrived, in place of its id. In another request: what its answer"
            " must have to count as a success.",
        ),
    ] = ""
    shows_by_status: bool = False
    """In ``read``: any successful answer shows the write. Only a topology's ``drill`` reads so."""

    def __str__(self) -> str:
        """Without the query, which may hold a token."""
        return f"{self.method} {urlsplit(self.url).path or '/'}"

    @property
    def texts(self) -> list[str]:
        """All that is sent, and may have placeholders."""
        uploads = [[upload.name, upload.content] for upload in self.files]
        return list(texts_in([self.url, self.headers, self.json, self.form, self.body, uploads]))

    @property
    def placeholders(self) -> set[str]:
        """Those in all that is sent, without their braces."""
        return {name for text in self.texts for name in PLACEHOLDER.findall(text)}

    @property
    def uses_an_answer(self) -> bool:
        return any(name.startswith("answer") for name in self.placeholders)


class Command(Struct, frozen=True, kw_only=True):
    """A step of the setup that runs in a pod. Its ``words`` may have placeholders."""

    workload: Annotated[
        str,
        Key(
            Text,
            '"shop/web"',
            "Required. The command runs in one of its Ready pods. The namespace is optional.",
            required=True,
        ),
    ]
    container: Annotated[str, Key(Text, '"app"', "Default: the one that `sim shell` enters.")] = ""
    words: Annotated[
        tuple[str, ...],
        Key(
            _Words,
            '["./manage.py", "loaddata", "users"]',
            "Required. The program and its arguments. No shell reads them.",
            name="command",
            required=True,
        ),
    ]

    def __str__(self) -> str:
        """Without the arguments, which may hold a password."""
        return f"{self.words[0].partition(' ')[0]} in {self.workload}"

    @property
    def placeholders(self) -> set[str]:
        return {name for word in self.words for name in PLACEHOLDER.findall(word)}


class Journey(Struct, frozen=True, kw_only=True):
    name: Annotated[str, Key(Text, '"order"', "Required. Its name in the report.", required=True)]
    headers: Annotated[
        Mapping[str, str], Key(_Scalars, '{Accept = "application/json"}', "Headers for all of its requests.")
    ] = {}
    """Each request has them among its own."""
    setup: Annotated[
        tuple[Request | Command, ...],
        Key(
            Request | Command | list[Request | Command],
            '[{url = "http://web.shop/login", form = {user = "test", password = "test"}}]',
            "Requests and commands that come first, such as a login. They are repeated if the session may have been"
            " lost.",
        ),
    ] = ()
    preparations: tuple[Request, ...] = ()
    """They are sent before each write."""
    write: Annotated[
        Request,
        Key(
            Request | list[Request],
            '{url = "http://web.shop/orders", json = {note = "{id}"}}',
            "Required. The request that carries the id. In a list it is the last, and the others prepare each write.",
            required=True,
        ),
    ]
    read: Annotated[
        Request | None,
        Key(
            Request,
            '{url = "http://web.shop/orders?note={id}"}',
            "The request that shows a write. Default: sim counts the writes where it finds them in servers and files.",
        ),
    ] = None
    allows_repeats: Annotated[
        bool,
        Key(
            _Repeats,
            '"allowed"',
            "Whether a write may take effect more than once. Default: `forbidden`.",
            name="repeats",
        ),
    ] = False

    @property
    def steps(self) -> tuple[Request | Command, ...]:
        return *self.setup, *self.preparations, self.write, *([self.read] if self.read else [])

    @property
    def requests(self) -> tuple[Request, ...]:
        return tuple(step for step in self.steps if isinstance(step, Request))

    @property
    def commands(self) -> tuple[Command, ...]:
        return tuple(step for step in self.setup if isinstance(step, Command))


def is_uuid(placeholder: str) -> bool:
    return placeholder.partition(".")[0] == "uuid"


def is_time(placeholder: str) -> bool:
    return placeholder in TIMES


def is_generated(placeholder: str) -> bool:
    """Whether sim makes its value up for each write, and takes it from no answer and no Secret."""
    return placeholder == "id" or is_uuid(placeholder) or is_time(placeholder)


def texts_in(value: object) -> Iterator[str]:
    """The strings in nested tables and lists, keys included."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, Mapping):
        yield from texts_in([*value, *value.values()])
    elif isinstance(value, list):
        for entry in value:
            yield from texts_in(entry)
