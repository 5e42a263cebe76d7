"""A report as one self-contained page, without scripts. The template engine escapes all text."""

from __future__ import annotations

import json
import re
from functools import cache
from pathlib import Path

from jinja2 import Environment, FileSystemLoader, StrictUndefined, Template
from markupsafe import Markup

from sim import __version__
from sim.checks.verify.acceptance import FILE
from sim.report.printable import one_line, printable
from sim.report.summary import duration_text
from sim.report.verify.groups import Group, grouped, split_findings, what_differs
from sim.report.verify.model import Report
from sim.report.verify.words import LABELS, SYMBOLS, replacement_rows, single_points, some
from sim.verdict import Status

_TEMPLATES = Path(__file__).parent / "templates"


@cache
def _template() -> Template:
    environment = Environment(
        loader=FileSystemLoader(_TEMPLATES),
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        finalize=lambda value: printable(value) if type(value) is str else value,
    )
    environment.filters |= {"line": one_line, "duration": duration_text, "some": some, "coded": _coded}
    environment.globals |= {"labels": LABELS, "symbols": SYMBOLS, "what_differs": what_differs, "entry": _entry}
    return environment.get_template("verify.html.j2")


def render_page(report: Report) -> str:
    findings, differences = split_findings(report.failures)
    passed = [each for each in report.results if each.status is Status.PASS]
    return _template().render(
        report=report,
        css=Markup((_TEMPLATES / "verify.css").read_text(encoding="utf-8")),  # noqa: S704 - our own file
        findings=findings,
        differences=differences,
        undecided=grouped(report.undecided),
        better=grouped(report.against.changes.better if report.against else ()),
        accepted=grouped(report.accepted),
        beyond=grouped(report.beyond),
        passed=grouped(passed),
        replaced=replacement_rows(report),
        single_points=single_points(report),
        accepted_file=FILE,
        version=__version__,
    )


def _coded(text: str) -> Markup:
    """What stands between backticks is set as code."""
    parts = re.split(r"`([^`]+)`", printable(text))
    return Markup().join(Markup("<code>{}</code>").format(part) if at % 2 else part for at, part in enumerate(parts))


def _entry(group: Group) -> str:
    """What accepts the group's first finding."""
    first = group.results[0]
    fields = {"subject": first.subject, "aspect": first.aspect}
    lines = [f"  {key}: {json.dumps(text, ensure_ascii=False)}" for key, text in fields.items() if text]
    return "\n".join([f"- rule: {group.rule.name}", *lines, "  reason: why this is all right"])
