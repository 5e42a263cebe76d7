"""``sim trace``: one request through all services as a waterfall, or a list of recent traces."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

import click

from sim.cli import options
from sim.errors import BadInput

if TYPE_CHECKING:
    from sim.servers.protocols.trace_protocol import Trace, TraceServer
    from sim.stacks.live_stack import LiveStack

_TRACE_ID: Final = re.compile(r"(?:[0-9a-f]{2}-)?([0-9a-f]{32})(?:-[0-9a-f]{16}-[0-9a-f]{2})?")
_ARRIVAL_S: Final = 3.0
_LISTED: Final = 5
_SEARCHED: Final = 200
"""The slowest are chosen from this many of the newest traces."""


@click.command()
@click.argument("trace_id", required=False, metavar="[ID]")
@options.stack_option
@options.json_option
def trace(*, trace_id: str | None, stack: str | None, as_json: bool) -> None:
    """Show a request's trace through all services: its spans, their durations, and what failed.

    The ID is in the x-trace-id response header and in the body of every error; a full traceparent also works. Without
    one, the newest, the slowest and the failed traces are listed. sim logs --trace ID has the same request's log lines.
    """
    from sim.clock import SystemClock  # noqa: PLC0415 - drivers are imported only when needed
    from sim.documented.containers.stack import open_stack  # noqa: PLC0415
    from sim.documented.servers.kinds import trace_stores  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415
    from sim.servers.protocols.trace_protocol import orphans  # noqa: PLC0415
    from sim.stacks.inventory import resolve_stack_id  # noqa: PLC0415
    from sim.support.waiting import poll  # noqa: PLC0415

    wanted = None if trace_id is None else _parse_trace_id(trace_id)
    found = open_stack(connect(), resolve_stack_id(stack))
    stores = trace_stores(found.plan)
    if not stores:
        raise BadInput(
            f"The stack {found.id} collects no traces.",
            next_step=f"sim logs --trace {wanted or 'ID'} shows a request's log lines",
        )
    store: TraceServer = found.servers.client(stores[0].name)
    gateways = [server.app for server in found.plan.of_kind("gateway")]
    if wanted is None:
        _print_lists(store, gateways, as_json=as_json)
        return

    def has_arrived(one: Trace | None) -> bool:
        """Spans arrive later than the response with their id. Only the gateway's spans may lack a parent."""
        return one is not None and all(span.service in gateways for span in orphans(one.spans))

    one = poll(lambda: store.trace(wanted), SystemClock(), deadline_s=_ARRIVAL_S, satisfied=has_arrived)
    if one is None:
        raise BadInput(
            f"There is no trace {wanted} in the stack {found.id}.",
            next_step="under load only some requests are traced, and always those whose caller sends a traceparent that"
            f" ends in -01; sim logs --trace {wanted} shows its log lines",
        )
    _print_trace(one, as_json=as_json)
    if one.entry.error and not as_json and found.plan.of_kind("prometheus"):
        _print_signals(found, one)


def _parse_trace_id(text: str) -> str:
    match = _TRACE_ID.fullmatch(text.strip().lower())
    if match is None:
        raise BadInput(f"{text[:80]!r} is not a trace ID.", next_step="32 hexadecimal digits, or a whole traceparent")
    return match[1]


def _print_trace(found: Trace, *, as_json: bool) -> None:
    from sim.cli.stack.trace_view import trace_document, waterfall  # noqa: PLC0415
    from sim.report.labels import duration_text  # noqa: PLC0415

    if as_json:
        click.echo(json.dumps(trace_document(found), indent=2, ensure_ascii=False))
        return
    entry = found.entry
    click.echo(f"{duration_text(entry.duration_s)}, {len(found.spans)} spans, {len(found.services)} services")
    for line, failed in waterfall(found):
        click.echo(click.style(line, fg="red") if failed else line)
    click.echo(options.hint(f"Log lines:\n  sim logs --trace {found.trace_id}"))


def _print_signals(stack: LiveStack, failed: Trace) -> None:
    """Prints the alerts and red panels around a failed request, from Prometheus' data so far."""
    from sim.documented.failed_requests.monitoring import signals_around  # noqa: PLC0415
    from sim.documented.servers.prometheus.alerts import any_prometheus  # noqa: PLC0415
    from sim.topology.load import parse_topology  # noqa: PLC0415

    topology = parse_topology(stack.saved.topology, "the stack's topology")
    seen = any_prometheus(stack, lambda server: signals_around(server, topology, failed.began_s))
    alerts = [f"{alert.name} {alert.state}" for alert in seen.alerts]
    red = [f"{panel.board}: {panel.panel['title']}" for panel in seen.panels if panel.red]
    for what, command, found in (
        ("Alerts", options.hint("sim alerts"), alerts),
        ("Red dashboard panels", options.hint("sim dashboard"), red),
    ):
        click.echo(f"{what} meanwhile: {command}" if found else f"{what} meanwhile: none yet")
        for line in found:
            click.echo(f"  {line}")


def _print_lists(store: TraceServer, gateways: Sequence[str], *, as_json: bool) -> None:
    """Prints the lists of the requests that entered by the gateway.

    On a stack without one, of whichever service comes first.
    """
    from sim.cli.stack.trace_view import summary, summary_document  # noqa: PLC0415

    known = store.services()
    entry_service = next((name for name in (*gateways, *known) if name in known), "")
    newest = store.find(entry_service, most=_SEARCHED) if entry_service else ()
    lists = {
        "newest": newest[:_LISTED],
        "slowest": sorted(newest, key=lambda trace: trace.entry.duration_s, reverse=True)[:_LISTED],
        "failed": store.find(entry_service, failed=True, most=_LISTED) if entry_service else (),
    }
    if as_json:
        document = {name: list(map(summary_document, traces)) for name, traces in lists.items()}
        click.echo(json.dumps(document, indent=2, ensure_ascii=False))
        return
    if not newest:
        click.echo("No request has been traced yet.")
        return
    for name, traces in lists.items():
        click.echo(f"{name.capitalize()}{'' if traces else ': none'}")
        for found in traces:
            click.echo(click.style(summary(found), fg="red") if found.entry.error else summary(found))
    click.echo(options.hint(f"One of them: sim trace {newest[0].trace_id}"))
