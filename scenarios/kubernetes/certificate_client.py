"""Runs in a pod, with the standard library only: ``FUNCTION ARGUMENTS``. The arguments and the answer are JSON."""

from __future__ import annotations

import json
import ssl
import sys
import time
from contextlib import closing
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from typing import Any
from urllib.request import urlopen

_TIMEOUT_S, _PROBE_TIMEOUT_S, _PAUSE_S = 10.0, 2.0, 0.1
_AFTER_THE_CHANGE = 30
"""Requests. The solver's Ingress is deleted at about that time, which reloads Traefik once more."""


def download(url: str, trusted: str) -> str:
    with urlopen(url, timeout=_TIMEOUT_S, context=ssl.create_default_context(cadata=trusted)) as answer:  # noqa: S310
        return str(answer.read().decode())


def probe(host: str, path: str) -> dict[str, Any]:
    return _get(HTTPConnection(host, timeout=_PROBE_TIMEOUT_S), path)


def request(host: str, path: str, root: str) -> dict[str, Any]:
    """On a new connection, which verifies the chain, the name and the dates."""
    return _get(HTTPSConnection(host, timeout=_TIMEOUT_S, context=ssl.create_default_context(cadata=root)), path)


def requests_until_renewed(host: str, path: str, root: str, serial: str, deadline_s: float) -> list[dict[str, Any]]:
    began_s, renewed = time.monotonic(), 0
    answers = []
    while renewed < _AFTER_THE_CHANGE and time.monotonic() < began_s + deadline_s:
        answers.append(request(host, path, root) | {"after_s": time.monotonic() - began_s})
        if answers[-1]["serial"] not in {"", serial}:
            renewed += 1
        time.sleep(_PAUSE_S)
    return answers


def _get(connection: HTTPConnection, path: str) -> dict[str, Any]:
    """``status`` is 0 after a timeout, and None after another error."""
    began_s = time.monotonic()
    found: dict[str, Any] = {"serial": "", "error": ""}
    try:
        with closing(connection):
            connection.request("GET", path)
            if isinstance(connection.sock, ssl.SSLSocket):
                found["serial"] = (connection.sock.getpeercert() or {})["serialNumber"]
            found["status"] = connection.getresponse().status
    except (OSError, HTTPException) as error:
        found |= {"status": 0 if isinstance(error, TimeoutError) else None, "error": str(error)}
    return found | {"latency_s": round(time.monotonic() - began_s, 3)}


if __name__ == "__main__":
    json.dump(globals()[sys.argv[1]](*json.loads(sys.argv[2])), sys.stdout)
