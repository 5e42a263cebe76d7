"""``sim logs``: prints the logs of one or several servers, optionally as they are written."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING

import click

from sim.cli import options
from sim.documented.servers.kinds import TRACED_KINDS
from sim.errors import BadInput
from sim.servers.protocols.log_protocol import LEVELS, at_least, in_order, level_of
from sim.support.redaction import GATE

if TYPE_CHECKING:
    from sim.servers.protocols.log_protocol import LogEntry, LogStore
    from sim.stacks.live_stack import LiveStack
    from sim.stacks.log_streams import LogLine
    from sim.topology.plan.model import Plan

_COLOURS = ("cyan", "yellow", "green", "magenta", "blue", "bright_cyan", "bright_yellow", "bright_green")


@click.command()
@click.argument("names", nargs=-1, metavar="[NAME]…")
@options.stack_option
@click.option(
    "-c", "--container", default="", metavar="NAME", help="Only this container of your own pods. Default: all."
)
@click.option("--tail", type=click.IntRange(min=1), metavar="N", help="Only the last N lines of each server.")
@click.option("-f", "--follow", is_flag=True, help="Keep printing new lines, also after restarts, until Ctrl-C.")
@click.option("--since", metavar="TIME", help="Only what was written in the last 90s, 5m or 2h.")
@click.option("--grep", metavar="TEXT", help="Only lines that contain TEXT, ignoring case.")
@click.option("--trace", metavar="ID", help="Only lines of one request, through ingress, gateway and services.")
@click.option("--level", type=click.Choice(tuple(LEVELS)), help="Only lines of this log level or higher.")
@click.option(
    "--collected", is_flag=True, help="Read from the log agent's Redis streams, which include replaced servers."
)
def logs(
    *,
    names: tuple[str, ...],
    stack: str | None,
    container: str,
    tail: int | None,
    follow: bool,
    since: str | None,
    grep: str | None,
    trace: str | None,
    level: str | None,
    collected: bool,
) -> None:
    """Print the logs of the named servers (default: all), merged by time.

    Lines of a pod's init containers and sidecars begin with [NAME].

    The trace ID is in the traceparent header and in the body of every error; sim trace ID shows how long each part
    of that request took. Secrets are redacted.
    """
    from sim.documented.servers.kinds import trace_stores  # noqa: PLC0415
    from sim.stacks.development.local_output import output_file  # noqa: PLC0415
    from sim.stacks.log_streams import follow_logs, merge_logs, now_s  # noqa: PLC0415
    from sim.testing.any_stack import open_meant  # noqa: PLC0415 - drivers are imported only when needed

    if trace is not None and not trace.strip():
        raise BadInput("--trace was given an empty id.", next_step="sim trace, which lists the newest traces")
    since_s = None if since is None else _age_s(since)
    found = open_meant(stack)
    servers = _chosen(names, found.plan_with_jobs, shop_only=trace is not None and found.is_documented)
    plain = not (follow or since or grep or trace or level or collected)
    sources = found.log_sources(servers, container)
    if len(sources) == 1 == len(servers) and plain and not output_file(found.id, servers[0]).exists():
        click.echo(GATE.redact(sources[0].engine.logs(servers[0], tail=tail or "all")), nl=False)
        return
    now = now_s()
    wanted = _filter(grep, trace, level)
    from_s = None if since_s is None else now - since_s
    if collected:
        earlier, later = _collected_lines(found, servers, named=bool(names), since_s=from_s, tail=tail)
    else:
        # One that is being replaced has no earlier lines, but will have later ones.
        present = [each for each in sources if not follow or each.engine.state(each.server).state != "missing"]
        earlier = merge_logs(present, since_s=from_s, until_s=now, tail=tail)
        later = follow_logs(sources, since_s=now)
    _print(filter(wanted, earlier), servers)
    if follow:
        _print(filter(wanted, later), servers)
        click.echo(f"Stack {found.id} was removed.", err=True)
    elif trace and trace_stores(found.plan):
        click.echo(options.hint(f"How long each part took: sim trace {trace}"), err=True)


def _age_s(text: str) -> float:
    from sim.support.quantities import parse_duration_s  # noqa: PLC0415

    try:
        age_s = parse_duration_s(text)
    except ValueError as error:
        raise BadInput(f"{text!r} is not a duration.", next_step="--since 90s, 5m or 2h") from error
    if age_s <= 0:
        raise BadInput(f"{text!r} is not a positive duration.", next_step="--since 90s, 5m or 2h")
    return age_s


def _chosen(names: Sequence[str], plan: Plan, *, shop_only: bool) -> tuple[str, ...]:
    """All pods that the names match. Without a name every server; for a trace, those that requests pass."""
    from sim.topology.plan.resolver import pods_called  # noqa: PLC0415

    if names:
        return tuple(server.name for server in pods_called(names, plan))
    return tuple(server.name for server in plan.servers if not shop_only or server.kind in TRACED_KINDS)


def _collected_lines(
    found: LiveStack, servers: Sequence[str], *, named: bool, since_s: float | None, tail: int | None
) -> tuple[Iterable[LogLine], Iterable[LogLine]]:
    """The lines that the log agent collected, and those that it will. Without a name also of pods that are gone."""
    from sim.stacks.log_streams import LogLine, stack_remains  # noqa: PLC0415

    agents = found.plan.of_kind("log-agent")
    if not agents:
        raise BadInput(
            f"The stack {found.id} has no log agent.", next_step="without --collected: what the containers there wrote"
        )
    store: LogStore = found.servers.client(agents[0].name)
    apps = tuple(dict.fromkeys(found.plan.server(name).app for name in servers))

    def line(entry: LogEntry) -> LogLine:
        return LogLine(entry.time, entry.server, entry.text)

    def chosen(entry: LogEntry) -> bool:
        return not named or entry.server in servers

    later = store.follow(apps, retry=lambda: stack_remains(found.id))
    earlier = [entry for entry in store.entries(apps, since_s=since_s) if chosen(entry)]
    known = set(earlier)  # the follower may deliver some of them again
    if tail is not None:
        newest: dict[str, list[LogEntry]] = {}
        for entry in earlier:
            newest.setdefault(entry.server, []).append(entry)
        earlier = list(in_order(entry for entries in newest.values() for entry in entries[-tail:]))
    return map(line, earlier), (line(entry) for entry in later if chosen(entry) and entry not in known)


def _filter(grep: str | None, trace: str | None, level: str | None) -> Callable[[LogLine], bool]:
    texts = [text.lower() for text in (grep, trace) if text]
    levels = at_least(level) if level else None

    def wanted(line: LogLine) -> bool:
        return all(text in line.text.lower() for text in texts) and (levels is None or level_of(line.text) in levels)

    return wanted


def _print(lines: Iterable[LogLine], servers: Sequence[str]) -> None:
    """Prints each line after its server's name; on a terminal each server has its own colour."""
    width = max(map(len, servers))
    colours = {server: _COLOURS[number % len(_COLOURS)] for number, server in enumerate(servers)}
    for line in lines:
        name = "" if len(servers) == 1 else click.style(f"{line.server:<{width}} ", fg=colours.get(line.server))
        for text in GATE.redact(line.text).split("\n"):  # a collected stack trace is one entry
            click.echo(f"{name}[{line.mark}] {text}" if line.mark else f"{name}{text}")
