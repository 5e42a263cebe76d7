"""Chooses what to read of one application, and drafts its journey. Pure but for the ``get`` that it is given."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection
from dataclasses import dataclass
from http import HTTPStatus

from sim.manifests.read.chart_values import document_in
from sim.support.http_messages import HttpResponse
from sim.support.marked_yaml import Plain
from sim.support.plain import mapping
from sim.verify.events.journey_drafts import JourneyDraft
from sim.verify.observers.journey_drafts import words
from sim.verify.observers.journey_drafts.forms import draft_from_forms, links_to_follow
from sim.verify.observers.journey_drafts.openapi import draft_from_openapi, is_openapi
from sim.verify.observers.journey_drafts.pages import Page, read_page, target_on_site

_DOCUMENT_PATHS = (
    "/openapi.json",
    "/swagger.json",
    "/v3/api-docs",  # Spring
    "/swagger/v1/swagger.json",  # ASP.NET
    "/swagger.v1.json",  # Gitea
    "/swagger/doc.json",  # swag
    "/api-json",  # NestJS
    "/api/schema/?format=json",  # Django REST framework
    "/api/openapi.json",
    "/api/v1/openapi.json",
    "/api/v3/openapi.json",
    "/openapi.yaml",
)
_MAX_LINKED_PAGES = 5
_MAX_LINK_DEPTH = 2
_MAX_REDIRECTS = 2
_MAX_PAGE_LENGTH = 2**19


@dataclass(frozen=True, slots=True)
class CrawledSite:
    """One port of a Service. ``origin`` is its URL, and ``hosts`` are the names by which its pages may call it.

    ``get`` requests a path there, and nowhere else.
    """

    origin: str
    hosts: Collection[str]
    get: Callable[[str], HttpResponse]

    def draft(self) -> JourneyDraft | None:
        return self._draft_from_document() or self._draft_from_pages()

    def _draft_from_document(self) -> JourneyDraft | None:
        for path in _DOCUMENT_PATHS:
            response = self.get(path)
            if response.status == HTTPStatus.OK and is_openapi(document := _parse(response.text, path)):
                return draft_from_openapi(mapping(document), self.origin, path)
        return None

    def _draft_from_pages(self) -> JourneyDraft | None:
        pages = {"/": self._read("/")}
        for _ in range(_MAX_LINK_DEPTH):
            links = dict.fromkeys(link for page in pages.values() for link in page.links if link not in pages)
            pages |= {link: self._read(link) for link in links_to_follow(list(links))[:_MAX_LINKED_PAGES]}
            if draft := draft_from_forms([form for page in pages.values() for form in page.forms], self.origin):
                return draft
        return None

    def _read(self, target: str) -> Page:
        for _ in range(_MAX_REDIRECTS + 1):
            response = self.get(target)
            if response.status == HTTPStatus.OK:
                return read_page(response.text[:_MAX_PAGE_LENGTH], target, self.hosts)
            locations = response.header_values("Location")
            target = target_on_site(locations[0], target, self.hosts) if locations else ""
            if not target or words.NO_WRITE.search(target):
                break
        return Page([], [])


def _parse(text: str, path: str) -> Plain:
    """None for what is no document, such as the page that some applications give for any path."""
    if path.endswith(".yaml") and not text.lstrip().startswith("<"):
        return document_in(text[:_MAX_PAGE_LENGTH]).data
    try:
        document: Plain = json.loads(text)
    except (ValueError, RecursionError):
        return None
    return document
