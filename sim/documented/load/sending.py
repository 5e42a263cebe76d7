"""Sends a Locust user's HTTP requests without browser features: one request in, status and body out.

FastHttpSession parses every URL again, keeps cookies, follows redirects, and raises errors for all but 2xx. Here
shoppers share connections, so a cookie would belong to another shopper, and a redirect is a response like any other.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from geventhttpclient.client import HTTPClient, HTTPClientPool
from geventhttpclient.url import URL
from locust.contrib.fasthttp import FAILURE_EXCEPTIONS, FastResponse

FAILURES: Final = (*FAILURE_EXCEPTIONS, ValueError)
"""The exceptions of a request without a response. ValueError: the platform returned an invalid address."""
_NEEDS_NO_ENCODING: Final = re.compile(r"(?:[A-Za-z0-9\-._~!$&'()*+,;=:@/?]|%[0-9A-Fa-f]{2})*")
"""Request targets that need no percent-encoding (RFC 3986, section 3.3 and 3.4)."""


class Reply(NamedTuple):
    status: int
    body: bytes


class Sender:
    """``pool`` belongs to one user; ``base`` is the gateway's URL, which is the prefix of every relative target."""

    def __init__(self, pool: HTTPClientPool, base: str) -> None:
        url = URL(base)
        self._pool = pool
        self._gateway = pool.get_client(url)
        self._prefix = url.path.rstrip("/")

    def send(self, method: str, target: str, headers: dict[str, str], body: bytes) -> Reply:
        """Raises one of FAILURES when there is no response."""
        if target.startswith("/"):
            path = self._prefix + target
            if not _NEEDS_NO_ENCODING.fullmatch(path):
                path = URL(path).quoted_uri
            return _asked(self._gateway, method, path, headers, body)
        url = URL(target)
        return _asked(self._pool.get_client(url), method, url.quoted_uri, headers, body)


def _asked(client: HTTPClient, method: str, path: str, headers: dict[str, str], body: bytes) -> Reply:
    response = client.request(method, path, body, headers)
    # Servers rarely compress a response unless the request allows it; if one does, Locust's own code decodes it.
    content = FastResponse(response).content if "content-encoding" in response else response.read()
    return Reply(response.get_code(), content or b"")
