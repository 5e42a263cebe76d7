"""A journey's passwords and tokens: takes them from Secrets, and keeps them out of the report. Pure."""

from __future__ import annotations

import base64
import html
import re
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from urllib.parse import parse_qsl, urlsplit

from sim.support.http_messages import HttpResponse
from sim.support.redaction import GATE, MARK, without_values
from sim.support.settings.journeys import PLACEHOLDER, Journey, Request, texts_in

CONFIDENTIAL_NAME = re.compile(
    r"pass|pwd|secret|token|key|auth|cookie|session|csrf|nonce|credential|jwt", re.IGNORECASE
)
_ASSIGNMENT = re.compile(r"""([\w-]+)["']?\s*[=:>]\s*["']?(?=([^\s&"'<,}]+))""")
_MARKUP = re.compile(r"<(script|style)\b.*?</\1>|<[^<>]*>", re.DOTALL | re.IGNORECASE)
_TOKEN_LIKE = re.compile(r"(?=[\w+=-]*\d)[\w+=-]{16,}")
_SCANNED_CHARACTERS = 20_000
_QUOTED_CHARACTERS = 200


def secrets_of(journey: Journey) -> set[str]:
    """The values that the settings give under a name such as ``password`` or ``Authorization``."""
    values = {value for request in journey.requests for value in _confidential_values(request)}
    return {value for value in values if value and not PLACEHOLDER.search(value)}


def _confidential_values(request: Request) -> Iterator[str]:
    query = dict(parse_qsl(urlsplit(request.url).query))
    in_body = dict(_ASSIGNMENT.findall(request.body or ""))
    for table in (query, request.form, request.json, in_body):
        yield from _values_under_confidential_names(table)
    for value in _values_under_confidential_names(request.headers):
        scheme, _, credentials = value.rpartition(" ")
        yield credentials
        if scheme.lower() == "basic":
            with suppress(ValueError):
                yield base64.b64decode(credentials).decode().partition(":")[2]


def _values_under_confidential_names(node: object) -> Iterator[str]:
    if isinstance(node, list):
        for entry in node:
            yield from _values_under_confidential_names(entry)
    elif isinstance(node, Mapping):
        for name, value in node.items():
            if isinstance(value, str | int) and not isinstance(value, bool) and CONFIDENTIAL_NAME.search(name):
                yield str(value)
            else:
                yield from _values_under_confidential_names(value)


def quoted_error(response: HttpResponse, journey: Journey, secrets: Collection[str]) -> str:
    """The beginning of an error's body, as plain text.

    It may repeat the request, and sim cannot tell a password in a plain body or a command. So none of those words stay.
    """
    arguments = [word for command in journey.commands for word in command.words[1:]]
    plain_bodies = texts_in([*(request.body for request in journey.requests), *arguments])
    words = {word for body in plain_bodies for word in re.split(r"""[\s<>"'&=:,{}]+""", body)}
    text = without_values(GATE.redact(response.text[:_SCANNED_CHARACTERS]), {*secrets, *words})
    text = without_values(GATE.redact(html.unescape(_MARKUP.sub(" ", text))), {*secrets, *words})
    text = _TOKEN_LIKE.sub(MARK, text)
    printable = "".join(character if character.isprintable() else " " for character in text)
    return " ".join(printable.split())[:_QUOTED_CHARACTERS]
