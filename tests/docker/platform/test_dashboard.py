"""``sim dashboard`` on a real platform: every part has its answer, a button restarts a server, Ctrl-C ends it."""

from __future__ import annotations

import re

import requests

from sim.documented.containers.stack import DocumentedStack
from tests.docker.deadlines import DEADLINE_S
from tests.docker.platform.dashboard_helpers import page, until

_PARTS = (
    "alerts",
    "board?board=ecommerce-infrastructure",
    "choices?board=ecommerce-mysql",
    "queues",
    "network",
    "broken",
    "runs",
    "requests",
)


def test_the_page_shows_the_stack_and_restarts_a_server(platform: DocumentedStack) -> None:
    with page(platform) as url:
        for part in _PARTS:
            until(f"{url}parts/{part}", lambda text: text.strip())
        count = len(platform.plan.servers)
        ready = rf"{count} of {count} ready"
        rows = until(f"{url}parts/servers", lambda text: re.search(ready, text))
        gateway = platform.engine.endpoint(platform.plan.of_kind("gateway")[0].name, "http")
        assert f'href="http://{gateway}/docs"' in rows
        assert "<time>" in requests.get(f"{url}parts/log?server=redis", timeout=DEADLINE_S).text
        origin = "/".join(url.split("/")[:3])
        sent = requests.post(
            f"{url}actions/restart", {"target": "redis"}, headers={"origin": origin}, timeout=DEADLINE_S
        )
        assert sent.status_code == 204
        until(f"{url}parts/command", lambda text: "redis  ready after" in text and "done" in text)
