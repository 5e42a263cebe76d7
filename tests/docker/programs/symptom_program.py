"""A web application that is Ready, and goes wrong in the way that DEFECT names. It runs in a pod."""

from __future__ import annotations

import itertools
import json
import os
import signal
import ssl
import threading
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

_DEFECT = os.environ.get("DEFECT", "")
_ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
_BEGAN_S = time.monotonic()
_requests = itertools.count()
_notes: set[str] = set()


class _Handler(BaseHTTPRequestHandler):
    def _answer(self) -> tuple[int, str]:
        path, _, note = self.path.partition("?")
        if os.environ.get("ALLOWED_HOST", self.headers["Host"]) != self.headers["Host"]:
            return 400, ""
        if path == "/healthz":
            time.sleep(2 if _DEFECT == "slow-probe" and (time.monotonic() - _BEGAN_S) % 20 > 8 else 0)
            return 200, ""
        is_broken = {
            "page": path == "/page",
            "write": self.command == "POST",
            "one-pod": os.environ["HOSTNAME"].endswith("-1"),
            "now-and-then": next(_requests) % 7 == 6,
        }
        if is_broken.get(_DEFECT):
            print("ERROR no such column: total", flush=True)  # noqa: T201 - its log
            return 500, ""
        if self.command == "POST":
            _notes.add(note)
        return {"/": 200, "/page": 200, "/notes": 200, "/admin": 401}.get(path, 404), note if note in _notes else ""

    def do_GET(self) -> None:
        status, body = self._answer()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def do_POST(self) -> None:
        self.do_GET()


def _call_api(group: str, path: str, body: object = None) -> dict:
    server = f"https://{os.environ['KUBERNETES_SERVICE_HOST']}:{os.environ['KUBERNETES_SERVICE_PORT']}"
    url = f"{server}/{group}/namespaces/{(_ACCOUNT / 'namespace').read_text()}/{path}"
    headers = {"Authorization": f"Bearer {(_ACCOUNT / 'token').read_text()}", "Content-Type": "application/json"}
    request = urllib.request.Request(url, json.dumps(body).encode() if body else None, headers)  # noqa: S310
    context = ssl.create_default_context(cafile=_ACCOUNT / "ca.crt")
    return json.load(urllib.request.urlopen(request, timeout=30, context=context))  # noqa: S310


def _create_job(script: str) -> None:
    image = _call_api("api/v1", f"pods/{os.environ['HOSTNAME']}")["spec"]["containers"][0]["image"]
    mounts = [{"name": "work", "mountPath": "/work"}]
    pod = {
        "restartPolicy": "OnFailure",
        "volumes": [{"name": "work"} | ({"secret": {"secretName": "absent"}} if _DEFECT == "no-secret" else {})],
        "containers": [{"name": "task", "image": image, "command": ["sh", "-c", script], "volumeMounts": mounts}],
    }
    _call_api("apis/batch/v1", "jobs", {"metadata": {"generateName": "task-"}, "spec": {"template": {"spec": pod}}})


def _go_wrong() -> None:
    if script := os.environ.get("JOB"):
        _create_job(script)
    time.sleep(25)
    if _DEFECT == "crash":
        print("panic: assignment to entry in nil map", flush=True)  # noqa: T201 - its log
        os._exit(2)
    if _DEFECT == "clean-exit":
        os._exit(0)
    if _DEFECT == "leak":
        _notes.add("x" * 2**28)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    threading.Thread(target=_go_wrong, daemon=True).start()
    ThreadingHTTPServer(("", 8080), _Handler).serve_forever()
