"""``sim alerts``: which alerts fire, and the notifications that were sent."""

from __future__ import annotations

import difflib
import json
from collections.abc import Mapping
from typing import TYPE_CHECKING

import click

from sim.cli import options
from sim.errors import BadInput

if TYPE_CHECKING:
    from sim.documented.servers.alert_sink.client import SentMessage

_CHANNELS = {"email": "Mail", "slack": "Slack message", "webhook": "Webhook call"}


@click.command()
@click.argument("name", required=False, metavar="[ALERT]")
@options.stack_option
@click.option(
    "--last",
    type=click.IntRange(min=1),
    default=3,
    show_default=True,
    metavar="N",
    help="Maximum number of notifications to show.",
)
@options.json_option
def alerts(*, name: str | None, stack: str | None, last: int, as_json: bool) -> None:
    """Show the firing alerts and their latest notifications as plain text.

    Alertmanager's receivers are stand-ins for e-mail, Slack and a webhook inside the stack: nothing is sent outside.
    """
    from sim.documented.containers.stack import open_stack  # noqa: PLC0415 - drivers are imported only when needed
    from sim.documented.servers.prometheus.alerts import alert_sources, any_prometheus  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415
    from sim.stacks.inventory import resolve_stack_id  # noqa: PLC0415

    found = open_stack(connect(), resolve_stack_id(stack))
    if not (found.plan.of_kind("prometheus") and found.plan.of_kind("alert-sink")):
        raise BadInput(f"The stack {found.id} has no monitoring.", next_step="start one without --only")
    rules, sources = any_prometheus(found, lambda server: (server.rules(), alert_sources(server.active_alerts())))
    if name is not None and name not in rules:
        near = difflib.get_close_matches(name, rules, n=3, cutoff=0.4) or rules
        raise BadInput(f"No alert is called {name!r}.", next_step=f"one of {', '.join(near)}")
    states = {alert: str(rule["state"]) for alert, rule in rules.items() if name in {None, alert}}
    messages = found.servers.alert_sink().messages(name or "")[-last:]
    if as_json:
        documents = [{**_fields(message), "channel": message.channel} for message in messages]
        click.echo(
            json.dumps({"alerts": states, "sources": sources, "messages": documents}, indent=2, ensure_ascii=False)
        )
        return
    click.echo(summary(states))
    for alert in sorted(states.keys() & sources.keys()):
        click.echo(f"{alert} is about {', '.join(sources[alert])}.")
    for message in messages:
        click.echo(f"\n{message_text(message)}")


def summary(states: Mapping[str, str]) -> str:
    """Which alerts are pending or firing."""
    active = [f"{alert} is {state}." for alert, state in states.items() if state != "inactive"]
    inactive_count = len(states) - len(active)
    return " ".join(
        (*active, *([f"{inactive_count} of {len(states)} alerts are not firing."] if inactive_count else []))
    )


def message_text(message: SentMessage) -> str:
    """One message: on which channel, to whom and when, its title, and below it the text."""
    shown = _fields(message)
    channel = _CHANNELS.get(message.channel, message.channel)
    head = click.style(f"{channel} to {shown['receiver']}, {shown['received_at']}", bold=True)
    return "\n".join(filter(None, (head, shown["title"], shown["text"])))


def _fields(message: SentMessage) -> Mapping[str, str]:
    """Returns its parts as text that is safe to print."""
    from sim.documented.servers.alert_sink.reading import to_plain_text  # noqa: PLC0415
    from sim.report.printable import one_line, printable  # noqa: PLC0415

    return {
        "receiver": one_line(message.receiver),
        "received_at": one_line(message.received_at),
        "title": one_line(message.title),
        "text": printable(to_plain_text(message.body, message.written_in)),
    }
