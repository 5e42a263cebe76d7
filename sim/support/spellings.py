"""The forms in which a secret may stand in a text: as it is, escaped, or in base64."""

from __future__ import annotations

import html
import json
import re
from binascii import b2a_base64
from urllib.parse import quote

_MIN_BYTES_INSIDE_BASE64 = 8
_MAX_LENGTH_IN_URL = 8192
_NEEDS_NO_ESCAPE = re.compile(r"[A-Za-z0-9_+/=.:@ -]*")
_NEEDS_NO_URL_ESCAPE = re.compile(r"[A-Za-z0-9_.-]*")


def spellings(secret: str) -> set[str]:
    """All of its forms."""
    if is_binary(secret):
        return {secret}
    raw = secret.encode("utf-8", "replace")
    forms = escaped_spellings(secret) | _base64_spellings(raw)
    if len(raw) <= _MAX_LENGTH_IN_URL and not _NEEDS_NO_URL_ESCAPE.fullmatch(secret):
        in_url = quote(raw, safe="")
        forms |= {in_url, in_url.replace("%20", "+"), in_url.replace("%2F", "/")}
    return forms


def is_binary(secret: str) -> bool:
    """Whether it is a keystore or the like, whose bytes were lost when it was decoded as text."""
    return "\0" in secret and "\N{REPLACEMENT CHARACTER}" in secret


def escaped_spellings(secret: str) -> set[str]:
    """The secret itself, and what JSON, HTML, Python and a shell make of it."""
    if _NEEDS_NO_ESCAPE.fullmatch(secret):
        return {secret}
    in_html = html.escape(secret)
    in_json = json.dumps(secret, ensure_ascii=False)[1:-1]
    return {
        secret,
        in_html,
        in_html.replace("&#x27;", "&#39;").replace("&quot;", "&#34;"),  # Jinja's and Go's
        in_json,
        in_json.replace("&", r"\u0026").replace("<", r"\u003c").replace(">", r"\u003e"),  # Go's
        json.dumps(secret)[1:-1],
        repr(secret)[1:-1],
        secret.replace("'", "'\"'\"'"),
    }


def _base64_spellings(raw: bytes) -> set[str]:
    """Alone, and after other text as in ``Authorization: Basic``: there, the letters that it alone decides."""
    forms = {_base64(raw)}
    if len(raw) >= _MIN_BYTES_INSIDE_BASE64:
        for bytes_before, first_own_letter in ((0, 0), (1, 2), (2, 3)):
            encoded = _base64(b"\0" * bytes_before + raw)
            forms.add(encoded[first_own_letter : (bytes_before + len(raw)) * 4 // 3])
    return forms


def _base64(raw: bytes) -> str:
    """Without padding, so that the text is found whatever follows it."""
    return b2a_base64(raw, newline=False).decode("ascii").rstrip("=")
