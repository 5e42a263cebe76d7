"""Turns what a channel delivered into the text that a person reads there."""

from __future__ import annotations

import re

from inscriptis import get_text
from inscriptis.model.config import ParserConfig

from sim.services.alert_sink.messages import Format

_SLACK_LINK = re.compile(r"<([^<>|\s]+)(?:\|([^<>]*))?>")
_SLACK_ESCAPES = {"&lt;": "<", "&gt;": ">", "&amp;": "&"}
"""Slack has only these. ``&amp;`` comes last, so that unescaped text is not unescaped again."""
_BLANK_LINES = re.compile(r"\n\s*\n+")


def to_plain_text(body: str, written_in: Format) -> str:
    """Without markup; the address of a link follows its text."""
    if written_in == "html":
        laid_out = get_text(body, ParserConfig(display_links=True))
        body = "\n".join(line.strip() for line in laid_out.splitlines())
    elif written_in == "mrkdwn":
        body = _SLACK_LINK.sub(lambda link: f"{link[2]} ({link[1]})" if link[2] else link[1], body)
        for escaped, character in _SLACK_ESCAPES.items():
            body = body.replace(escaped, character)
    return _BLANK_LINES.sub("\n\n", body).strip()
