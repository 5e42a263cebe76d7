"""Drafts of journeys from documents and pages, as the lines that the user gets."""

from __future__ import annotations

import json
import tomllib
from dataclasses import asdict
from pathlib import Path
from typing import Any

import pytest

from sim.services.catalogue import SERVICE_MODULES
from sim.services.gateway.openapi import document
from sim.services.gateway.published import published_routes
from sim.support.http_messages import HttpResponse
from sim.support.settings.journey_parsing import parse_journeys
from sim.verify.events import operations as ops
from sim.verify.observers.journey_drafts.site import CrawledSite
from sim.verify.report.journey_drafts import drafts_in
from tests.unit.samples.verifications.verify_live_sample import seen


def _draft(pages: dict[str, str]) -> tuple[Any, list[str]]:
    """The journey as TOML reads it, and the paths that were requested."""
    asked = []

    def get(target: str) -> HttpResponse:
        asked.append(target)
        return HttpResponse(status=200 if target in pages else 404, body=pages.get(target, "").encode())

    draft = CrawledSite("http://web.shop", {"web.shop"}, get).draft()
    if draft is None:
        return None, asked
    text = drafts_in([seen(ops.JOURNEY_DRAFT, "Service shop/web", draft=asdict(draft))])
    assert text.replace("\n", "").isprintable()
    journeys = tomllib.loads(text)["journeys"]
    assert [journey.name for journey in parse_journeys(journeys, Path("sim.toml"))] == [draft.name]
    return journeys[0], asked


def test_the_gateways_document_gives_a_login_a_write_and_a_read() -> None:
    journey, _ = _draft({"/openapi.json": json.dumps(document(published_routes(SERVICE_MODULES), "1"))})
    assert journey["setup"][0]["url"] == "http://web.shop/api/auth/login"
    assert "{id}" in journey["write"]["json"].values()
    assert journey["read"]["headers"] == {"Authorization": "Bearer {answer.access_token}"}


def test_forms_are_read_only_on_the_site_and_their_text_stays_text() -> None:
    journey, asked = _draft(
        {
            "/": '<a href="/login"></a><a href="/logout"></a><a href="http://other.invalid/new"></a>'
            "<form method=post action='/notes {a}'><textarea name='a\"\x1b\nb'></textarea></form>",
            "/login": "<form method=post><input type=hidden name=csrf value=t0ken><input name=user>"
            "<input type=password name=pw></form>",
        }
    )
    assert journey["setup"][1]["form"] == {"csrf": "{answer.csrf}", "user": "CHANGE-ME", "pw": "CHANGE-ME"}
    assert journey["write"] == {"url": "http://web.shop/notes%20%7Ba%7D", "form": {'a"b': "{id}"}}
    assert asked[asked.index("/") :] == ["/", "/login"]


def test_an_upload_and_a_login_that_hides_all_forms_are_valid_settings() -> None:
    upload, _ = _draft({"/": "<form method=post action=/upload><input type=file name=invoice></form>"})
    assert upload["write"]["files"] == {"invoice": {"name": "{id}.txt", "content": "{id}"}}
    hidden, _ = _draft({"/": "<form method=post action=/login><input name=user><input type=password name=pw></form>"})
    assert hidden["write"] == {"url": "http://web.shop/CHANGE-ME", "form": {"CHANGE-ME": "{id}"}}


_ENDLESS = {"post": {"parameters": [{"in": "body", "schema": {"$ref": "#/loop"}}]}}


@pytest.mark.parametrize(
    "text",
    ["", "<html>", "[" * 5000, json.dumps({"swagger": "2", "paths": {"/a": _ENDLESS}, "loop": {"$ref": "#/loop"}})],
)
def test_what_has_no_write_gives_no_draft(text: str) -> None:
    assert _draft({"/openapi.json": text, "/": text})[0] is None
