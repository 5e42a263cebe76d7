"""The customer's requests. It runs in a pod, so that they pass DNS, Services and NetworkPolicies.

Its input is one JSON object. It prints another: the ``page`` that it has read, or the ``failure`` of a request.
"""

from __future__ import annotations

import base64
import json
import sys
from dataclasses import dataclass, field
from http.client import HTTPConnection, HTTPException
from urllib.parse import urlencode

_CONNECT_TIMEOUT_S = 3
_ANSWER_TIMEOUT_S = 45
_POSTS = "/?rest_route=/wp/v2/posts"
_ISSUES = "/api/v1/repos/author/notes/issues"
_LISTS = {"shop": "/orders", "wordpress": f"{_POSTS}&per_page=100&_fields=title", "gitea": f"{_ISSUES}?limit=50"}


@dataclass
class _Site:
    """It keeps cookies, and follows no redirect."""

    address: str
    password: str
    headers: dict = field(default_factory=dict)
    cookies: dict = field(default_factory=dict)
    latest_request: str = ""

    def send(self, path: str, *, form: dict | None = None, document: dict | None = None, expect: int = 0) -> str:
        headers = self.headers | {"Cookie": "; ".join(self.cookies.values())}
        body = None
        if form or document:
            body = urlencode(form) if form else json.dumps(document)
            headers["Content-Type"] = "application/x-www-form-urlencoded" if form else "application/json"
        method = "POST" if body else "GET"
        self.latest_request = f"{method} {self.address}{path}"
        connection = HTTPConnection(self.address, timeout=_CONNECT_TIMEOUT_S)
        connection.connect()
        connection.sock.settimeout(_ANSWER_TIMEOUT_S)
        connection.request(method, path, body, headers)
        answer = connection.getresponse()
        text = answer.read().decode(errors="replace")
        connection.close()
        if answer.status >= 500 or expect not in {0, answer.status}:
            raise HTTPException(f"{answer.status} {answer.reason}")
        for cookie in answer.headers.get_all("Set-Cookie", ()):
            self.cookies[cookie.partition("=")[0]] = cookie.partition(";")[0]
        return text


def _order(site: _Site, notes: list[str]) -> None:
    for note in notes:
        site.send("/orders", form={"item": note}, expect=201)


def _enqueue(site: _Site, notes: list[str]) -> None:
    for note in notes:
        site.send("/orders", document={"note": note}, expect=202)


def _open_issues(site: _Site, notes: list[str]) -> None:
    account = {"user_name": "author", "email": "author@example.com"}
    site.send("/user/sign_up", form=account | {"password": site.password, "retype": site.password})
    site.headers["Authorization"] = "Basic " + base64.b64encode(f"author:{site.password}".encode()).decode()
    site.send("/api/v1/user/repos", document={"name": "notes"})
    for note in notes:
        site.send(_ISSUES, document={"title": note}, expect=201)


def _publish(site: _Site, notes: list[str]) -> None:
    blog = {"weblog_title": "Blog", "user_name": "author", "admin_email": "author@example.com", "pw_weak": "on"}
    passwords = {"admin_password": site.password, "admin_password2": site.password}
    site.send("/wp-admin/install.php?step=2", form=blog | passwords)
    site.send("/wp-login.php", form={"log": "author", "pwd": site.password})
    site.headers["X-WP-Nonce"] = site.send("/wp-admin/admin-ajax.php?action=rest-nonce", expect=200)
    for note in notes:
        site.send(_POSTS, document={"title": note, "status": "publish"}, expect=201)


_WRITERS = {"shop": _order, "celery": _enqueue, "gitea": _open_issues, "wordpress": _publish}


def has_list(application: str) -> bool:
    """Whether a page shows what was written."""
    return application in _LISTS


def _browse(application: str, address: str, password: str, notes: list[str]) -> dict[str, str]:
    """Writes the notes. Without any, it reads."""
    site = _Site(address, password)
    try:
        if not notes:
            return {"page": site.send(_LISTS[application], expect=200)}
        _WRITERS[application](site, notes)
    except (OSError, HTTPException) as error:
        return {"failure": f"{site.latest_request}: {error}"}
    return {}


if __name__ == "__main__":
    print(json.dumps(_browse(**json.load(sys.stdin))))
