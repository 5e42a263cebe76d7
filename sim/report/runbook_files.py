"""Writes the sections of a runbook or a debrief as Markdown for a repository, and as HTML for a browser."""

from __future__ import annotations

from collections.abc import Iterable

from markupsafe import Markup, escape

from sim.report.printable import markdown_text, one_line
from sim.report.runbook_sections import RunbookSection

MARKDOWN_FILE, HTML_FILE = "runbook.md", "runbook.html"


def as_markdown(title: str, sections: Iterable[RunbookSection]) -> str:
    parts = [f"# {markdown_text(title)}", ""]
    for section in sections:
        parts += [f"## {section.title}", ""]
        parts += [f"- {markdown_text(line)}" for line in section.lines]
        if section.commands:
            parts += ["", "```sh", *map(one_line, section.commands), "```"]
        parts.append("")
    return "\n".join(parts)


def as_html(title: str, sections: Iterable[RunbookSection], *, has_report: bool = True) -> str:
    body = Markup()
    for section in sections:
        body += Markup("<h2>{}</h2><ul>").format(section.title)
        body += Markup().join(Markup("<li>{}</li>").format(line) for line in section.lines) + Markup("</ul>")
        if section.commands:
            body += Markup("<pre>{}</pre>").format("\n".join(section.commands))
    if has_report:
        body += Markup("<p><a href='index.html'>The run's whole report</a></p>")
    return (
        "<!doctype html>\n<html lang='en'><meta charset='utf-8'>"
        "<meta name='viewport' content='width=device-width, initial-scale=1'>"
        f"<title>{escape(title)}</title><style>{_STYLE}</style><main><h1>{escape(title)}</h1>{body}"
        "</main></html>\n"
    )


_STYLE = (
    "body{font:16px/1.5 system-ui,sans-serif;margin:0;color:#1b1f24;background:#fff}main{max-width:52rem;margin:auto;"
    "padding:1.5rem}h1{font-size:1.5rem}h2{font-size:1.1rem;margin-top:2rem;border-bottom:1px solid #d0d7de}"
    "li{margin:.25rem 0;overflow-wrap:anywhere}"
    "pre{background:#f6f8fa;padding:1rem;white-space:pre-wrap;overflow-wrap:anywhere}"
    "@media(prefers-color-scheme:dark){body{color:#e6edf3;background:#0d1117}pre{background:#161b22}a{color:#58a6ff}}"
)
