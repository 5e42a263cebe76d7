"""``sim alerts``: mails and Slack messages are shown as plain text, whatever they contain."""

from __future__ import annotations

import re
from email.message import EmailMessage

import pytest
import yaml

from sim.cli.stack.alerts import message_text, summary
from sim.documented.render.kustomize.monitoring import monitoring_objects
from sim.documented.servers.alert_sink.client import SentMessage
from sim.documented.servers.alert_sink.reading import to_plain_text
from sim.documented.servers.alertmanager.plan import SLACK_TEXT
from sim.services.alert_sink import sink
from sim.services.alert_sink.messages import Message, read_mail, read_slack
from tests.unit.samples.topologies.plan_sample import file, packaged, plan

_SUMMARY = "Fewer than 3 <b>nodes</b> & counting"
_MAIL = """<html><head><title>no text</title></head><body><table><tr><td><strong>Labels</strong><br>
alertname = Down<br></td></tr><tr><td>summary = Fewer than 3 &lt;b&gt;nodes&lt;/b&gt; &amp; counting<br>
<a href="http://prometheus-0/graph">Source</a></td></tr></table></body></html>"""


def _received(channel: str, message: Message) -> SentMessage:
    """The message as the alert sink returns it."""
    kept = sink.Deliveries()
    kept.record(channel, "critical-alerts", message)
    (found,) = kept.messages_about("Down")
    assert kept.messages_about("Up") == []
    return SentMessage(**{name: found[name] for name in SentMessage.__dataclass_fields__})


def test_mail_is_shown_as_text_without_its_html_markup() -> None:
    """Escaped markup is part of the text and stays visible."""
    mail = EmailMessage()
    mail["Subject"] = "[FIRING:1] Down (critical)"
    mail.set_content("for programs without HTML")
    mail.add_alternative(_MAIL, subtype="html")
    shown = message_text(_received("email", read_mail(mail.as_bytes())))
    assert "Mail to critical-alerts" in shown
    assert "\n[FIRING:1] Down (critical)\n" in shown
    assert f"summary = {_SUMMARY}\n[Source](http://prometheus-0/graph)" in shown
    assert "no text" not in shown


def test_slack_message_is_shown_with_its_text_below_the_title() -> None:
    escaped = _SUMMARY.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
    attachment = {"title": "[FIRING:1] Down", "text": f"{escaped}\n<http://wiki/down|runbook>"}
    shown = message_text(_received("slack", read_slack({"attachments": [attachment]})))
    assert shown.endswith(f"\n[FIRING:1] Down\n{_SUMMARY}\nrunbook (http://wiki/down)")


def test_terminal_control_characters_in_a_message_are_removed() -> None:
    message = SentMessage("slack", "ops", "now", "Down\x1b[2J", "\x1b]0;owned\x07plain \x9b1m text", "text")
    shown = message_text(message).removeprefix("\x1b[1m").replace("\x1b[0m", "", 1)
    assert not set(shown) & {"\x1b", "\x9b", "\x07"}


@pytest.mark.parametrize(
    ("text", "shown"),
    [("&amp;lt;", "&lt;"), ("&copy;", "&copy;"), ("<http://a>", "http://a"), ("a < b > c", "a < b > c")],
)
def test_slack_escapes_are_decoded_exactly_once(text: str, shown: str) -> None:
    assert to_plain_text(text, "mrkdwn") == shown


def test_summary_names_firing_and_pending_alerts() -> None:
    assert (
        summary({"A": "firing", "B": "inactive", "C": "pending"})
        == "A is firing. C is pending. 1 of 3 alerts are not firing."
    )
    assert summary({"A": "inactive"}) == "1 of 1 alerts are not firing."


def _slack_text(configuration: str) -> str:
    receivers = yaml.safe_load(configuration)["receivers"]
    (slack,) = next(one["slack_configs"] for one in receivers if "slack_configs" in one)
    return str(slack["text"])


def test_slack_message_contains_the_alerts_summary_and_runbook() -> None:
    """Alertmanager's default message has only a title. The text must be the same in a cluster."""
    assert _slack_text(file(plan().server("alertmanager-0"), "/etc/alertmanager/alertmanager.yml")) == SLACK_TEXT
    objects = monitoring_objects(plan(), packaged())
    (secret,) = (o["spec"] for o in objects if o["kind"] == "ExternalSecret" and "slack_configs" in str(o))
    template = secret["target"]["template"]["data"]["alertmanager.yaml"]
    filled = re.sub(r"\{\{ `(.*?)` \}\}|\{\{ \.\w+ \}\}", lambda match: match[1] or "secret", template, flags=re.DOTALL)
    assert _slack_text(filled) == SLACK_TEXT
