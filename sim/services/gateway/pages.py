"""Pages for a browser: the index, and the API documentation on one page without external resources."""

from __future__ import annotations

import base64
import hashlib
import json
import re
import shlex
from collections.abc import Iterable, Mapping
from dataclasses import replace
from html import escape
from typing import Any, Final
from urllib.parse import quote

from sim.services.gateway.answers import API_POLICY, Answer, json_answer
from sim.services.gateway.examples import example
from sim.services.gateway.exchange import Exchange

DOCS_PATH: Final = "/docs"
OPENAPI_PATH: Final = "/openapi.json"
ADDRESS: Final = "http://gateway.invalid"
"""Placeholder for the gateway's address in a page that is rendered once; :func:`served_at` replaces it."""
_HOST: Final = re.compile(rb"[A-Za-z0-9._-]+(:[0-9]{1,5})?|\[[0-9a-fA-F:.]+\](:[0-9]{1,5})?")

_STYLE: Final = """
:root{color-scheme:light dark;--line:#8884;--soft:#8881}
body{font:16px/1.5 system-ui,sans-serif;max-width:60rem;margin:2rem auto;padding:0 1rem}
nav a{margin-right:.8rem}h2{margin-top:2.5rem;border-bottom:1px solid var(--line)}
details{border:1px solid var(--line);border-radius:.4rem;margin:.4rem 0;padding:.3rem .7rem}
summary{cursor:pointer;display:flex;gap:.8rem;align-items:baseline;flex-wrap:wrap}
summary b{min-width:4.2rem;font:600 .85rem ui-monospace,monospace}code,pre{font:.85rem ui-monospace,monospace}
pre{background:var(--soft);padding:.6rem;overflow:auto;border-radius:.4rem}.who{margin-left:auto;opacity:.7;font-size:.85rem}
table{border-collapse:collapse}td,th{padding:.15rem .8rem .15rem 0;text-align:left;vertical-align:top}
""".strip()
_STYLE_HASH: Final = base64.b64encode(hashlib.sha256(_STYLE.encode()).digest()).decode()
_POLICY: Final = (
    b"content-security-policy",
    f"default-src 'none'; style-src 'sha256-{_STYLE_HASH}'; frame-ancestors 'none'".encode(),
)


def index(services: Iterable[str]) -> Answer:
    """The index, for a person or program that knows only the address."""
    return json_answer(
        200,
        {
            "name": "E-commerce platform",
            "documentation": DOCS_PATH,
            "openapi": OPENAPI_PATH,
            "health": "/health",
            "services": {key: f"/api/{key}" for key in services},
        },
        [API_POLICY],
    )


def docs(document: Mapping[str, Any]) -> Answer:
    """The OpenAPI document as an HTML page. Each operation has a command, sent to :data:`ADDRESS`."""
    tags = [tag["name"] for tag in document["tags"]]
    sections = "".join(_section(tag, document) for tag in tags)
    links = "".join(f'<a href="#{escape(tag)}">{escape(tag)}</a>' for tag in tags)
    info = document["info"]
    page = (
        '<!doctype html><html lang="en"><head><meta charset="utf-8">'
        '<meta name="viewport" content="width=device-width,initial-scale=1">'
        f"<title>{escape(info['title'])}</title><style>{_STYLE}</style></head><body>"
        f"<h1>{escape(info['title'])}</h1><p>{escape(info['description'])} "
        f'Machines read <a href="{OPENAPI_PATH}">{OPENAPI_PATH}</a>.</p>'
        "<p>Sign in with <code>POST /api/auth/login</code> and send the access token as "
        "<code>Authorization: Bearer …</code>. Errors are RFC 9457 problems; quote their <code>trace_id</code>.</p>"
        f"<nav>{links}</nav>{sections}</body></html>"
    )
    return Answer(200, page.encode(), b"text/html; charset=utf-8", [_POLICY])


def served_at(page: Answer, exchange: Exchange) -> Answer:
    """The page with the address that its reader used: the request's ``Host``, unless it is no host name.

    An ingress in front of the gateway says whether the reader came by TLS.
    """
    headers = dict(exchange.scope["headers"])
    host = headers.get(b"host", b"")
    known = host if _HOST.fullmatch(host) else b"localhost"
    secure = headers.get(b"x-forwarded-proto") == b"https" or exchange.scope["scheme"] == "https"
    address = (b"https://" if secure else b"http://") + known
    return replace(page, body=page.body.replace(ADDRESS.encode(), address))


def _section(tag: str, document: Mapping[str, Any]) -> str:
    found = [
        _operation(method, path, operation, document)
        for path, methods in document["paths"].items()
        for method, operation in methods.items()
        if tag in operation["tags"]
    ]
    return f'<h2 id="{escape(tag)}">{escape(tag)}</h2>' + "".join(found)


def _operation(method: str, path: str, operation: Mapping[str, Any], document: Mapping[str, Any]) -> str:
    who = operation.get("x-permission") or ("signed in" if operation["security"] else "anybody")
    parameters = "".join(_parameter(parameter) for parameter in operation["parameters"] if "name" in parameter)
    table = f"<table>{parameters}</table>" if parameters else ""
    answers = ", ".join(operation["responses"])
    return (
        f"<details><summary><b>{method.upper()}</b><code>{escape(path)}</code>{escape(operation['summary'])}"
        f'<span class="who">{escape(who)}</span></summary>{table}'
        f"<p>Answers {escape(answers)}.</p><pre>{escape(_curl(method, path, operation, document))}</pre></details>"
    )


def _parameter(parameter: Mapping[str, Any]) -> str:
    schema = parameter["schema"]
    kind = schema.get("pattern") or schema.get("type") or "any of several"
    need = "required" if parameter["required"] else "optional"
    return (
        f"<tr><td><code>{escape(parameter['name'])}</code></td><td>{parameter['in']}</td><td>{need}</td>"
        f"<td><code>{escape(str(kind))}</code></td></tr>"
    )


def _curl(method: str, path: str, operation: Mapping[str, Any], document: Mapping[str, Any]) -> str:
    """The request as a curl command; the reader sets ``$TOKEN``."""
    components = document["components"]["schemas"]
    for parameter in operation["parameters"]:
        if parameter.get("in") == "path":
            value = quote(str(example(parameter["schema"], components)))
            path = path.replace(f"{{{parameter['name']}}}", value)
    words = ["curl"] if method == "get" else ["curl", "-X", method.upper()]
    words.append(f"{ADDRESS}{path}")
    if operation["security"]:
        words.append('-H "Authorization: Bearer $TOKEN"')
    if "requestBody" in operation:
        schema = next(iter(operation["requestBody"]["content"].values()))["schema"]
        words.append("-H 'Content-Type: application/json'")
        words.append(f"-d {shlex.quote(json.dumps(example(schema, components), ensure_ascii=False))}")
    return " ".join(words)
