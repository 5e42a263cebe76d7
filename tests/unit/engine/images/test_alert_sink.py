"""The alert sink: how it reads Slack, webhook and mail notifications, and refuses malformed ones."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from email.message import EmailMessage
from http.server import ThreadingHTTPServer

import pytest
import requests

from sim.services.alert_sink import sink
from sim.services.alert_sink.messages import Malformed, Message, read_mail, read_slack, read_webhook
from sim.services.alert_sink.restarts import Restarts


@pytest.fixture
def url() -> Iterator[str]:
    server = ThreadingHTTPServer(("127.0.0.1", 0), sink.http_handler(sink.Deliveries(), Restarts()))
    server.daemon_threads = True
    thread = threading.Thread(target=server.serve_forever, args=(0.02,))
    thread.start()
    try:
        yield f"http://127.0.0.1:{server.server_port}"
    finally:
        server.shutdown()
        thread.join()
        server.server_close()


def test_slack_and_webhook_notifications_are_recorded_per_alert_and_receiver(url: str) -> None:
    webhook = {
        "alerts": [
            {"status": "firing", "labels": {"alertname": "HighLatency"}},
            {"status": "resolved", "labels": {"alertname": "DiskFull"}},
        ]
    }
    slack = {"attachments": [{"title": "[RESOLVED] HighLatency (critical)"}]}
    assert requests.post(f"{url}/webhook/ops", json=webhook, timeout=60).text == "ok"
    assert requests.post(f"{url}/slack/team%20one", json=slack, timeout=60).text == "ok"
    found = requests.get(f"{url}/deliveries", params={"alert": "HighLatency"}, timeout=60).json()
    assert [(d["channel"], d["receiver"], d["status"]) for d in found] == [
        ("webhook", "ops", "firing"),
        ("slack", "team one", "resolved"),
    ]
    assert all(d["received_at"].endswith("+00:00") for d in found)


@pytest.mark.parametrize(
    ("path", "body", "status"),
    [
        ("/webhook/ops", b"{", 400),
        ("/webhook/ops", b"[]", 400),
        ("/webhook/ops", b'{"alerts": [{"labels": {}}]}', 400),
        ("/webhook/ops", b'{"alerts": 7}', 400),
        ("/webhook/ops", b"[" * 200_000, 400),
        ("/webhook/ops", b"\xff\xfe", 400),
        ("/slack/ops", b'{"attachments": [{"title": "hello"}]}', 400),
        ("/webhook", b"{}", 404),
        ("/elsewhere/ops", b"{}", 404),
        ("/webhook/ops", b" " * (sink.LARGEST_BODY_BYTES + 1), 413),
    ],
)
def test_sink_refuses_malformed_and_oversized_payloads_and_keeps_running(
    url: str, path: str, body: bytes, status: int
) -> None:
    try:
        assert requests.post(url + path, data=body, timeout=60).status_code == status
    except requests.ConnectionError:
        assert status == 413  # the sink closed the connection before the whole body was sent
    assert requests.get(f"{url}/deliveries", timeout=60).json() == []
    assert requests.get(f"{url}/healthz", timeout=60).json() == {"status": "ok"}


def test_sink_keeps_a_limited_number_of_deliveries_with_shortened_texts() -> None:
    deliveries = sink.Deliveries()
    long = Message("T" * 10_000, (("A" * 10_000, "firing"),) * (sink.KEPT_DELIVERIES + 5))
    deliveries.record("webhook", "r" * 10_000, long)
    found = deliveries.of(None)
    assert len(found) == sink.KEPT_DELIVERIES
    assert max(len(json.dumps(delivery)) for delivery in found[:1]) < 1_000


def test_mail_yields_each_alert_with_its_own_status() -> None:
    """Without an HTML body, the subject names the alert."""
    mail = EmailMessage()
    mail["Subject"] = "[FIRING:1] HighLatency (critical)"
    assert read_mail(mail.as_bytes()) == Message("[FIRING:1] HighLatency (critical)", (("HighLatency", "firing"),))
    mail.set_content("plain")
    mail.add_alternative(
        "<strong>[1] Firing</strong>alertname = HighLatency<br />"
        "<strong>[1] Resolved</strong>alertname = DiskFull<br />",
        subtype="html",
    )
    assert read_mail(mail.as_bytes()).alerts == (("HighLatency", "firing"), ("DiskFull", "resolved"))


def test_webhook_notification_gets_the_title_that_slack_shows() -> None:
    """Alertmanager's webhook payload has no title of its own."""
    title = "[FIRING:1] HighLatency (api-gateway-0 critical)"
    alert = {"status": "firing", "labels": {"alertname": "HighLatency"}}
    common = {"alertname": "HighLatency", "severity": "critical", "pod": "api-gateway-0"}
    payload = {"alerts": [alert], "groupLabels": {"alertname": "HighLatency"}, "commonLabels": common}
    assert read_webhook(payload).title == title
    assert read_slack({"attachments": [{"title": f"{title} "}]}).title == title
    payload["alerts"] = [{**alert, "status": "resolved"}]
    assert read_webhook(payload).title == title.replace("FIRING:1", "RESOLVED")


def test_mail_without_an_alert_is_refused() -> None:
    with pytest.raises(Malformed):
        read_mail(b"Subject: hello\r\n\r\nworld\r\n")
