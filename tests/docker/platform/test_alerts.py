"""``sim alerts``: what people get to read of an alert that a real Alertmanager sends out."""

from __future__ import annotations

import json
import subprocess
import sys

from sim.documented.containers.stack import DocumentedStack
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S

_ALERT = "RabbitMQBacklog"
_TIMEOUT_S = 180


def _alerts(stack: DocumentedStack, *words: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "sim", "alerts", "--stack", stack.id, *words]
    return subprocess.run(command, check=False, capture_output=True, text=True, timeout=_TIMEOUT_S)


def test_the_mail_of_an_alert_is_shown_as_text(platform: DocumentedStack) -> None:
    """Of this alert alone; a name that no alert has is answered with one that there is."""
    manager = platform.servers.alertmanager(platform.plan.of_kind("alertmanager")[0].name)
    sink = platform.servers.alert_sink()
    manager.fire(_ALERT, "warning", {"queue": "orders"})
    try:
        assert poll(lambda: sink.messages(_ALERT), platform.clock, deadline_s=DEADLINE_S)
    finally:
        manager.resolve(_ALERT, "warning", {"queue": "orders"})
    (mail,) = json.loads(_alerts(platform, _ALERT, "--last", "1", "--json").stdout)["messages"]
    assert (mail["channel"], mail["receiver"]) == ("email", "warning-alerts")
    assert "queue = orders" in mail["text"]
    shown = _alerts(platform, _ALERT)
    assert shown.returncode == 0, shown.stderr
    assert "Mail to warning-alerts" in shown.stdout
    assert "<" not in shown.stdout
    unknown = _alerts(platform, "RabbitBacklog")
    assert (unknown.returncode, _ALERT in unknown.stderr) == (2, True), unknown.stderr
