"""Sends a journey's requests as one user's browser would: it keeps cookies, and follows the redirects of a GET."""

from __future__ import annotations

import re
from dataclasses import dataclass, field, replace
from enum import StrEnum
from http import HTTPStatus
from urllib.parse import quote, unquote, urljoin, urlsplit

from sim.load.journeys.answers import JourneyResponse
from sim.load.journeys.confidential import CONFIDENTIAL_NAME, quoted_error
from sim.load.journeys.site import JourneySite
from sim.load.journeys.templates import Encoded, Values, encode
from sim.support.redaction import GATE
from sim.support.settings.journeys import COOKIE, Journey, Request, is_generated

_MAX_REDIRECTS = 5
_MIN_TOKEN_LENGTH = 12
"""A shorter cookie, such as a language, is no secret, and redacting it would garble the report."""
_MAX_LEARNT_SECRETS = 200
"""A server may renew a cookie with every answer."""
_CSRF_HEADERS = {"XSRF-TOKEN": "X-Xsrf-Token", "csrftoken": "X-Csrftoken"}
_FAILURES = {"cut": "was cut off", "timeout": "timed out", "refused": "was refused"}


class Approach(StrEnum):
    """How a journey's requests present themselves, in the order in which sim tries that."""

    AS_VISITOR = "as its Ingress would"
    AS_HTTPS = "with X-Forwarded-Proto: https"
    """A load balancer before the Ingress may end TLS."""
    AS_WRITTEN = "without the headers of an Ingress and a browser"


@dataclass(slots=True)
class Browser:
    """``secrets`` are the journey's. It adds the cookies and tokens that it gets, and tells the gate of them.

    A cookie's attributes are ignored: it is meant for the public host and for TLS, which end before the Service.
    """

    site: JourneySite
    journey: Journey
    secrets: set[str]
    approach: Approach = Approach.AS_VISITOR
    _cookies: dict[str, str] = field(default_factory=dict)
    _learnt_secrets: int = 0
    _is_fork: bool = False

    def send(
        self, request: Request, values: Values, timeout_s: float, *, follows_redirects: bool = True
    ) -> JourneyResponse:
        """Raises SimError when sim's own means fail."""
        self._learn_tokens(request, values)
        encoded = encode(request, values)
        if self.approach is not Approach.AS_WRITTEN:
            encoded = replace(encoded, headers=self._visitors_headers(request, encoded))
        answer = self._send_once(request, encoded, timeout_s)
        for _ in range(_MAX_REDIRECTS if follows_redirects and request.method == "GET" else 0):
            target = _target_on_same_host(answer.location, request, encoded)
            if not target:
                break
            encoded = replace(encoded, target=target)
            answer = replace(self._send_once(request, encoded, timeout_s), was_redirected=True)
        return answer

    def fork(self, site: JourneySite, *, with_cookies: bool) -> Browser:
        """Returns a copy for one write beside others. What it learns goes with it."""
        cookies = dict(self._cookies) if with_cookies else {}
        return replace(self, site=site, secrets=set(self.secrets), _cookies=cookies, _is_fork=True)

    @property
    def cookie_values(self) -> dict[str, str]:
        """By their placeholders, as a page's script would read them."""
        return {COOKIE + name: unquote(value.strip('"')) for name, value in self._cookies.items()}

    def _visitors_headers(self, request: Request, encoded: Encoded) -> dict[str, str]:
        """Adds what the Ingress, a browser and a page's script would. The journey's own headers win."""
        scheme, host = self.site.public_origin(request)
        scheme = encoded.headers.get("X-Forwarded-Proto", "https" if self.approach is Approach.AS_HTTPS else scheme)
        if "host" in map(str.lower, request.headers):
            host = encoded.headers["Host"]
        added = {"X-Forwarded-Proto": scheme, "X-Forwarded-Host": host}
        if request.method not in {"GET", "HEAD"}:
            added |= {"Origin": f"{scheme}://{host}", "Referer": f"{scheme}://{host}/"}
            for cookie, header in _CSRF_HEADERS.items():
                if (token := self.cookie_values.get(COOKIE + cookie)) and not _has_csrf_field(request):
                    added[header] = token
                    self._learn_secret(token)
        return {**added, **encoded.headers, "Host": host}

    def _send_once(self, request: Request, encoded: Encoded, timeout_s: float) -> JourneyResponse:
        if self._cookies:
            cookies = [encoded.headers.get("Cookie"), *(f"{name}={value}" for name, value in self._cookies.items())]
            encoded = replace(encoded, headers={**encoded.headers, "Cookie": "; ".join(filter(None, cookies))})
        response = self.site.send(request, encoded, timeout_s)
        for header in response.header_values("Set-Cookie"):
            self._keep_cookie(header)
        return JourneyResponse(
            response, target=encoded.target, is_https=encoded.headers.get("X-Forwarded-Proto") == "https"
        )

    def _keep_cookie(self, header: str) -> None:
        pair, *attributes = (part.strip() for part in header.split(";"))
        name, _, value = pair.partition("=")
        if not value or "max-age=0" in map(str.lower, attributes):
            self._cookies.pop(name, None)
        else:
            self._cookies[name] = value
            self._learn_secret(value)

    def _learn_tokens(self, request: Request, values: Values) -> None:
        for name, value in values.items():
            is_in_a_header = any(f"{{{name}}}" in header for header in request.headers.values())
            if not is_generated(name) and isinstance(value, str) and (is_in_a_header or CONFIDENTIAL_NAME.search(name)):
                self._learn_secret(value)

    def _learn_secret(self, value: str) -> None:
        if len(value) >= _MIN_TOKEN_LENGTH and value not in self.secrets and self._learnt_secrets < _MAX_LEARNT_SECRETS:
            self.secrets.add(value)
            self._learnt_secrets += 1
            if not self._is_fork:
                GATE.learn([value])

    def describe(self, request: Request, answer: JourneyResponse) -> str:
        """Says which request it was, and what came back."""
        response = answer.response
        if response.failure:
            return f"{request} {_FAILURES.get(response.failure, f'failed ({response.failure})')}"
        text = f"{request} answered {response.status}"
        if answer.was_redirected:
            text += " after a redirect"
        if answer.location:
            text += f" and redirected to {quote(re.split('[?;]', answer.location)[0], safe='/:%')}"
        if response.status >= HTTPStatus.BAD_REQUEST and (body := quoted_error(response, self.journey, self.secrets)):
            text += f": {body}"
        return text


def _has_csrf_field(request: Request) -> bool:
    """Spring prefers the header, and expects another encoding of the token there."""
    return any("csrf" in name.lower() for name in request.form or ())


def _target_on_same_host(location: str, request: Request, encoded: Encoded) -> str:
    """The path and query of a redirect that stays with the application; empty for any other."""
    host = encoded.headers["Host"]
    try:
        parts = urlsplit(urljoin(f"http://{host}{encoded.target}", location))
        own_hosts = {urlsplit(f"//{host}").hostname, urlsplit(request.url).hostname}
    except ValueError:
        return ""
    if not location or parts.hostname not in own_hosts:
        return ""
    return quote(f"{parts.path or '/'}?{parts.query}".removesuffix("?"), safe="/?&=%:@,;+")
