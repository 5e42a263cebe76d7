"""The page's HTTP server: fragments that the browser fetches one by one, and actions that run ``sim`` commands.

Everything lies below a secret path, so other sites and other users of this machine cannot reach it. Requests
under another host name are refused, and actions from a page of another origin, too.
"""

from __future__ import annotations

import hashlib
import secrets
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from http import HTTPStatus
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl

from jinja2 import Environment, FileSystemLoader
from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.exceptions import HTTPException
from starlette.middleware import Middleware
from starlette.middleware.base import BaseHTTPMiddleware, RequestResponseEndpoint
from starlette.middleware.trustedhost import TrustedHostMiddleware
from starlette.requests import Request
from starlette.responses import HTMLResponse, PlainTextResponse, Response
from starlette.routing import Mount, Route
from starlette.staticfiles import StaticFiles

from sim.cli.dashboard.actions import ACTIONS, question_before
from sim.cli.dashboard.commands import Commands
from sim.cli.dashboard.parts import PARTS, page
from sim.cli.dashboard.view import StackDownError, WatchedStack
from sim.documented.report.pages import PAGES
from sim.errors import BadInput, SimError
from sim.report.page import SHARED_STYLESHEET, SHARED_TEMPLATES
from sim.support.redaction import GATE

_OWN = Path(__file__).parent / "templates"
_HOSTS = ("127.0.0.1", "localhost")
_TOKEN_BYTES = 24
_POLICY = (
    "default-src 'none'; img-src data:; style-src 'self'; script-src 'self'; connect-src 'self'; base-uri 'none';"
    " form-action 'self'; frame-ancestors 'none'"
)
# A report has its own scripts and styles; the sandbox keeps them from using this page's actions.
_REPORT_POLICY = "sandbox allow-scripts allow-popups allow-downloads; frame-ancestors 'none'"


@dataclass(frozen=True, slots=True)
class Dashboard:
    """The routes of the live page. ``path`` is the secret one below which the page lies."""

    watched: WatchedStack
    commands: Commands
    path: str = field(default_factory=lambda: f"/{secrets.token_urlsafe(_TOKEN_BYTES)}")

    def app(self) -> Starlette:
        routes = [
            Route("/", self._page),
            Route("/dashboard.css", self._style),
            Route("/dashboard.js", self._script),
            Route("/parts/{part}", self._part),
            Route("/actions/{action}", self._act, methods=["POST"]),
            Mount("/reports", StaticFiles(directory=self.watched.last.reports, check_dir=False)),
        ]
        return Starlette(
            routes=[Mount(self.path, routes=routes)],
            middleware=[
                Middleware(TrustedHostMiddleware, allowed_hosts=_HOSTS, www_redirect=False),
                Middleware(BaseHTTPMiddleware, dispatch=self._protect),
            ],
            exception_handlers={SimError: _problem, Exception: _internal_error},
        )

    async def _protect(self, request: Request, call_next: RequestResponseEndpoint) -> Response:
        own = f"http://{request.headers.get('host')}"
        if request.method not in {"GET", "HEAD"} and request.headers.get("origin") != own:
            return PlainTextResponse("Cross-origin requests are not allowed.\n", 403)
        response = await call_next(request)
        report = request.url.path.startswith(f"{self.path}/reports/")
        response.headers["content-security-policy"] = _REPORT_POLICY if report else _POLICY
        response.headers["referrer-policy"] = "no-referrer"
        response.headers["x-content-type-options"] = "nosniff"
        response.headers["cache-control"] = "no-store"
        return response

    def _page(self, _request: Request) -> Response:
        context = page(self.watched.last)
        return _render_page("page", {**context, "layout": _digest(context)})

    def _part(self, request: Request) -> Response:
        name = request.path_params["part"]
        if name not in PARTS:
            raise HTTPException(404)
        view = self.watched.current()
        response = _render_page(name, PARTS[name](view, self.commands, request.query_params))
        if name == "broken":  # the page loads itself anew when the stack has other servers
            response.headers["sim-layout"] = _digest(page(view))
        return response

    async def _act(self, request: Request) -> Response:
        name = request.path_params["action"]
        if name not in ACTIONS:
            raise HTTPException(404)
        sent = dict(parse_qsl((await request.body()).decode("utf-8", "replace")))
        return await run_in_threadpool(self._start_command, name, sent)

    def _start_command(self, action: str, sent: Mapping[str, str]) -> Response:
        view = self.watched.current()
        words = ACTIONS[action](view.stack.plan, {**sent, "reports": str(view.reports)})
        if question := question_before(view, action, sent):
            return PlainTextResponse(GATE.redact(question), HTTPStatus.CONFLICT)
        if action == "heal":
            self.commands.end_injection()
        self.commands.start(*words)
        return Response(status_code=204)

    def _style(self, _request: Request) -> Response:
        text = "".join((folder / name).read_text("utf-8") for folder, name in _STYLES)
        return Response(text, media_type="text/css")

    def _script(self, _request: Request) -> Response:
        return Response((_OWN / "dashboard.js").read_text("utf-8"), media_type="text/javascript")


_STYLES = ((SHARED_TEMPLATES, SHARED_STYLESHEET), (PAGES.folder, PAGES.stylesheet), (_OWN, "dashboard.css"))


@cache
def _templates() -> Environment:
    return PAGES.environment.overlay(loader=FileSystemLoader((_OWN, PAGES.folder, SHARED_TEMPLATES)))


def _render_page(name: str, context: Mapping[str, Any]) -> Response:
    return HTMLResponse(GATE.safeguard(_templates().get_template(f"{name}.html.j2").render(context)))


def _digest(context: Mapping[str, Any]) -> str:
    return hashlib.sha256(repr(context).encode()).hexdigest()


def _problem(_request: Request, error: Exception) -> Response:
    """The error's message as the response body."""
    if isinstance(error, StackDownError):
        return PlainTextResponse(str(error), HTTPStatus.GONE)
    return PlainTextResponse(GATE.redact(str(error)), 400 if isinstance(error, BadInput) else 503)


def _internal_error(_request: Request, error: Exception) -> Response:
    return PlainTextResponse(GATE.redact(f"Internal error in sim: {type(error).__name__}: {error}"), 500)
