"""What an answer gives to the requests after it, and what marks it as an acknowledgement. Pure."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from html.parser import HTMLParser
from http import HTTPStatus

from sim.support.http_messages import HttpResponse

_LOGIN_PAGE = re.compile(
    r"/(?:(?:wp-)?log[-_]?[io]n|sign[-_]?in|sessions?/new|authorize|openid-connect/auth|oauth2/start)(?:\.\w+)?$",
    re.IGNORECASE,
)
_URL_PART = re.compile(r"([/?&=#])")


@dataclass(frozen=True)
class JourneyResponse:
    """``was_redirected``: it is that of another URL than the request's. The last two fields say what was asked."""

    response: HttpResponse
    was_redirected: bool = False
    target: str = ""
    is_https: bool = False

    @property
    def location(self) -> str:
        """The target of a redirect; empty for any other answer."""
        is_redirect = 300 <= self.response.status < 400
        return next(iter(self.response.header_values("Location")), "") if is_redirect else ""

    @property
    def asks_to_repeat(self) -> bool:
        """Whether it redirects the request itself, as to HTTPS, instead of to a page that shows its result."""
        status = self.response.status
        if status in {HTTPStatus.TEMPORARY_REDIRECT, HTTPStatus.PERMANENT_REDIRECT}:
            return True
        wants_https = status == HTTPStatus.FOUND and self.location.startswith("https:") and not self.is_https
        is_same_path = bool(self.location) and _path_of(self.location) == _path_of(self.target)
        return is_same_path and (wants_https or status == HTTPStatus.MOVED_PERMANENTLY)

    @property
    def asks_to_log_in(self) -> bool:
        return bool(_LOGIN_PAGE.search(_path_of(self.location)))

    @property
    def whole(self) -> str:
        """The value of ``{answer}``: its body, without the quotes of a JSON string."""
        return self._document if isinstance(self._document, str) else self.response.text.strip()

    def field(self, path: Sequence[str]) -> object:
        """The field of its JSON, or the value of the HTML input of that name. None if it has neither."""
        if self._document is None:
            return self._inputs.get(".".join(path))
        value = self._document
        for key in path:
            if isinstance(value, list) and key.isdecimal() and int(key) < len(value):
                value = value[int(key)]
            elif isinstance(value, dict):
                value = value.get(key)
            else:
                return None
        return value

    @cached_property
    def _document(self) -> object:
        try:
            return json.loads(self.response.body)
        except (ValueError, RecursionError):
            return None

    @cached_property
    def _inputs(self) -> dict[str, str]:
        parser = _InputParser()
        try:
            parser.feed(self.response.text)
        except AssertionError:  # its way to reject a malformed declaration
            return parser.values
        return parser.values


class _InputParser(HTMLParser):
    """Collects the first value of each named input. Some frameworks put their CSRF token into a meta element."""

    def __init__(self) -> None:
        super().__init__()
        self.values: dict[str, str] = {}

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        attributes = dict(attrs)
        name = attributes.get("name")
        if name and tag in {"input", "meta"}:
            self.values.setdefault(name, attributes.get("value" if tag == "input" else "content") or "")


@dataclass(frozen=True, slots=True)
class Acknowledgement:
    """The status and the redirect target that the writes had before any fault."""

    status: int
    target: re.Pattern[str]

    @classmethod
    def shared_by(cls, answers: Sequence[JourneyResponse]) -> Acknowledgement | None:
        """None unless the answers are alike. A part of the target that differs among them may be anything similar."""
        statuses = {answer.response.status for answer in answers}
        targets = [_URL_PART.split(_without_path_parameters(answer.location)) for answer in answers]
        if len(statuses) != 1 or len(set(map(len, targets))) != 1:
            return None
        return cls(statuses.pop(), re.compile("".join(map(_pattern_of, zip(*targets, strict=True)))))

    def matches(self, answer: JourneyResponse) -> bool:
        return answer.response.status == self.status and bool(
            self.target.fullmatch(_without_path_parameters(answer.location))
        )


def _without_path_parameters(url: str) -> str:
    """Tomcat adds ``;jsessionid=`` until it has seen its cookie."""
    path, mark, query = url.partition("?")
    return re.sub(r";[^/#]*", "", path) + mark + query


def _path_of(url: str) -> str:
    return re.sub(r"^(?:\w+:)?//[^/]*|[?#;].*", "", url).rstrip("/")


def _pattern_of(parts: Sequence[str]) -> str:
    """As narrow as the samples allow: ``/orders/new`` must not pass for ``/orders/17``."""
    if len(set(parts)) == 1:
        return re.escape(parts[0])
    if all(part.isdecimal() for part in parts):
        return r"\d+"
    return f"[^/?&=#]{{{min(map(len, parts))},}}"
