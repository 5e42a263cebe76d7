"""Reads the links and the forms of an HTML page. Pure."""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass, field
from html.parser import HTMLParser
from urllib.parse import urljoin, urlsplit

from sim.verify.observers.journey_drafts import words

_MAX_FIELDS = 40


@dataclass(slots=True)
class Field:
    """``kind`` is the type of an input, or textarea, or select."""

    name: str
    kind: str
    value: str = ""
    is_required: bool = False


@dataclass(slots=True)
class Form:
    """A form that is sent by POST. ``page`` and ``action`` are paths with their queries."""

    page: str
    action: str
    fields: list[Field] = field(default_factory=list)

    def of_kind(self, *kinds: str) -> list[Field]:
        return [field for field in self.fields if field.kind in kinds]


@dataclass(frozen=True, slots=True)
class Page:
    links: list[str]
    forms: list[Form]


def target_on_site(reference: str, page: str, hosts: Collection[str]) -> str:
    """The path and query that a reference on ``page`` leads to; empty unless that is on one of the ``hosts``."""
    try:
        url = urlsplit(urljoin(page, reference.strip()))
        is_on_site = url.scheme in {"", "http", "https"} and (not url.netloc or url.hostname in hosts)
    except ValueError:
        return ""
    target = f"/{url.path.lstrip('/')}" + (f"?{url.query}" if url.query else "")
    return words.quote_target(target) if is_on_site else ""


def read_page(html: str, page: str, hosts: Collection[str]) -> Page:
    """The links and forms that stay on the site. ``page`` is its own path."""
    parser = _Parser(page, hosts)
    with suppress(AssertionError, ValueError):  # as the parser rejects some malformed declarations and entities
        parser.feed(html)
    return Page(list(dict.fromkeys(filter(None, parser.links))), parser.forms)


class _Parser(HTMLParser):
    def __init__(self, page: str, hosts: Collection[str]) -> None:
        super().__init__()
        self._page, self._hosts = page, hosts
        self._form: Form | None = None
        self.links: list[str] = []
        self.forms: list[Form] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        attributes = {name: value or "" for name, value in attrs}
        if tag == "a" and attributes.get("href"):
            self.links.append(target_on_site(attributes["href"], self._page, self._hosts))
        elif tag == "form":
            action = target_on_site(attributes.get("action", ""), self._page, self._hosts)
            self._form = None
            if action and attributes.get("method", "").lower() == "post":
                self._form = Form(self._page, action)
                self.forms.append(self._form)
        elif self._form and "disabled" not in attributes:
            _add_to_form(self._form, tag, attributes)

    def handle_endtag(self, tag: str) -> None:
        if tag == "form":
            self._form = None


def _add_to_form(form: Form, tag: str, attributes: dict[str, str]) -> None:
    name, value = attributes.get("name", ""), attributes.get("value", "")
    if tag == "option" and form.fields and form.fields[-1].kind == "select":
        if "selected" in attributes or not form.fields[-1].value:
            form.fields[-1].value = value
    elif tag in {"input", "textarea", "select", "button"} and name and len(form.fields) < _MAX_FIELDS:
        usual_kind = {"input": "text", "button": "submit"}.get(tag, tag)
        kind = attributes.get("type", "").lower() or usual_kind
        form.fields.append(Field(name, kind, value, is_required="required" in attributes or "checked" in attributes))
