"""Headless Chromium, driven through chromedriver by the W3C WebDriver protocol."""

from __future__ import annotations

import os
import re
import shutil
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

import pytest
import requests

TAB, ENTER, ESCAPE = "\ue004", "\ue007", "\ue00c"
_DEADLINE_S = 120.0
_FLAGS = (
    "--headless",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
)


@dataclass(frozen=True, slots=True)
class Browser:
    session_url: str

    def call(self, path: str, **body: Any) -> Any:
        return _post(f"{self.session_url}/{path}", body)

    def open(self, url: str, width: int, height: int) -> None:
        """A window cannot be as narrow as a phone, so the size is emulated."""
        size = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < height}
        self.call("goog/cdp/execute", cmd="Emulation.setDeviceMetricsOverride", params=size)
        self.call("url", url=url)

    def value(self, expression: str) -> Any:
        return self.call("execute/sync", script=f"return {expression}", args=[])

    def wait_for(self, expression: str) -> None:
        ends_s = time.monotonic() + _DEADLINE_S
        while not self.value(f"Boolean({expression})"):
            assert time.monotonic() < ends_s, (expression, self.value("document.body.innerText"))
            time.sleep(0.2)

    def press(self, keys: str) -> None:
        strokes = [{"type": stroke, "value": key} for key in keys for stroke in ("keyDown", "keyUp")]
        self.call("actions", actions=[{"type": "key", "id": "keyboard", "actions": strokes}])

    def answer_dialog(self, *, accepts: bool) -> str:
        """Waits for one, and returns its text."""
        ends_s = time.monotonic() + _DEADLINE_S
        while not (shown := requests.get(f"{self.session_url}/alert/text", timeout=_DEADLINE_S)).ok:
            assert time.monotonic() < ends_s, "no dialog has opened"
            time.sleep(0.2)
        self.call("alert/accept" if accepts else "alert/dismiss")
        return shown.json()["value"]

    def script_errors(self) -> list[str]:
        """Exceptions and violations of the content security policy. Failed requests are shown by the page itself."""
        entries = self.call("se/log", type="browser")
        return [entry["message"] for entry in entries if entry["level"] == "SEVERE" and entry["source"] != "network"]


@contextmanager
def headless_chromium() -> Iterator[Browser]:
    """Skips the test where Chromium or its driver is not in PATH."""
    chromium, driver = shutil.which("chromium"), shutil.which("chromedriver")
    if chromium is None or driver is None:
        pytest.skip("needs chromium and chromedriver in PATH (Debian: chromium, chromium-driver)")
    flags = (*_FLAGS, *(("--no-sandbox",) if os.geteuid() == 0 else ()))  # it refuses to start as root otherwise
    wanted = {"goog:chromeOptions": {"binary": chromium, "args": flags}, "goog:loggingPrefs": {"browser": "ALL"}}
    # With port 0 it would take one that is free for IPv6, and fail if a stack has published that for IPv4.
    with socket.create_server(("127.0.0.1", 0)) as free:
        chosen = free.getsockname()[1]
    with subprocess.Popen([driver, f"--port={chosen}"], stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            port = next(
                found[1] for line in process.stdout if (found := re.search(r"successfully on port (\d+)", line))
            )
            url = f"http://127.0.0.1:{port}/session"
            session_url = f"{url}/{_post(url, {'capabilities': {'alwaysMatch': wanted}})['sessionId']}"
            try:
                yield Browser(session_url)
            finally:
                requests.delete(session_url, timeout=_DEADLINE_S)
        finally:
            process.terminate()


def _post(url: str, body: Any) -> Any:
    response = requests.post(url, json=body, timeout=_DEADLINE_S)
    assert response.ok, response.text
    return response.json()["value"]
