"""The one writer of HTML: every report is a template that becomes one self-contained page."""

from __future__ import annotations

import re
from functools import cache
from pathlib import Path

from jinja2 import Environment, FileSystemLoader, StrictUndefined
from markupsafe import Markup

from sim.report.printable import one_line, printable
from sim.report.run.key_number import key_number
from sim.report.summary import (
    duration_text,
    effect_of_cause,
    has_fidelity,
    number_text,
    word,
)
from sim.support.wording import some

TEMPLATES = Path(__file__).parent / "templates"
SHARED_STYLESHEET = "charts.css"
"""The colours and the charts. It comes before a page's own."""


def write_page(template: str, stylesheet: str = "report.css", /, **values: object) -> str:
    sheets = ((TEMPLATES / name).read_text(encoding="utf-8") for name in (SHARED_STYLESHEET, stylesheet))
    css = Markup("".join(sheets))  # noqa: S704 - our own files
    return page_environment().get_template(template).render(css=css, **values)


@cache
def page_environment() -> Environment:
    """The template environment. Every inserted value is escaped and made printable."""
    environment = Environment(
        loader=FileSystemLoader(TEMPLATES),
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        finalize=_fit,
    )
    environment.filters.update(
        anchor=anchor, line=one_line, key_number=key_number, number=number_text, short=_short_digest, word=word
    )
    environment.filters.update(
        effect=effect_of_cause, has_fidelity=has_fidelity, duration=duration_text, some=some, coded=_coded
    )
    return environment


def _fit(value: object) -> object:
    """Makes every inserted string printable, so that no template can forget it."""
    return printable(value) if type(value) is str else value


def anchor(name: str) -> str:
    return re.sub(r"[^a-zA-Z0-9]+", "-", name).strip("-").lower()


def _short_digest(digest: str) -> str:
    return digest.removeprefix("sha256:")[:12]


def _coded(text: str) -> Markup:
    """What stands between backticks is set as code."""
    parts = re.split(r"`([^`]+)`", printable(text))
    return Markup().join(Markup("<code>{}</code>").format(part) if at % 2 else part for at, part in enumerate(parts))
