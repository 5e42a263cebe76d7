"""``sim load``: sends open-loop load to any gateway and summarises the results."""

from __future__ import annotations

import json
import random
import secrets
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import click

from sim.cli import options
from sim.cli.performance.load_summary import document, lines, saturation_note
from sim.cli.terminal.spinner import Spinner, say, spinner
from sim.clock import SystemClock
from sim.documented.checks.judging import exit_code
from sim.documented.load.arrivals import customers_needed
from sim.documented.load.enrolment import enrol
from sim.documented.load.journeys import MIX
from sim.documented.load.limits import DEFAULT_ERROR_PERCENT, LoadLimits, LoadVerdict, judge_load
from sim.documented.load.mix import ShopMix, fitted_mix, wanted_shares
from sim.documented.load.shop_engine import LoadSpec, locust_shop, spare_cores
from sim.documented.load.target import LoadTarget, target_at, target_of_stack
from sim.documented.seeding.client import checked_url
from sim.documented.servers.gateway.client import UrlGateway
from sim.errors import EXIT_INTERRUPTED, EXIT_PASS, EXIT_UNKNOWN, BadInput
from sim.load.open_loop import Segment
from sim.load.samples import LoadReport
from sim.support.quantities import parse_duration_s
from sim.support.whole_files import write_whole
from sim.support.wrapping import wrapped

_MOST_REQUESTS = 2_000_000
_DEFAULT_RATE_PER_S, _WARM_UP_S = 20.0, 3.0
_LONGEST_S = 4 * 3600.0
_FASTEST_PER_S = 50_000.0
_LOCUST = """The same shoppers in Locust's own program, from any folder:

\b
echo 'from sim.load.locustfile import ShopUser' > shoppers.py
locust -f shoppers.py --stack NAME"""


@click.command(epilog=_LOCUST)
@options.stack_option
@click.option("--url", metavar="URL", help="The URL of an external gateway, such as http://127.0.0.1:8100.")
@click.option("--rate", type=float, default=_DEFAULT_RATE_PER_S, show_default=True, help="Requests per second.")
@click.option("--duration", default="30s", show_default=True, metavar="TIME", help="How long: 90, 90s, 5m, 1h.")
@click.option(
    "--users", type=click.IntRange(1, 10_000), metavar="N", help="Connections; more than twice the rate have no effect."
)
@click.option(
    "--mix",
    metavar="NAME=SHARE,…",
    help="Journeys and their shares: "
    + ", ".join(f"{name}={share:g}" for name, share in MIX.items())
    + ", and service-KEY for an HTTP service of yours.",
)
@click.option("--writing", is_flag=True, help="With --url: also run journeys that write (register, order).")
@click.option(
    "--workers",
    type=click.IntRange(1, 64),
    metavar="N",
    help="Local worker processes. Default: as many as leave one core free.",
)
@click.option(
    "--bind",
    metavar="HOST:PORT",
    default="",
    help="Where remote Locust workers join: locust --worker --master-host HOST, with the file below.",
)
@click.option("--remote", type=click.IntRange(1, 256), metavar="N", help="Number of remote workers to wait for.")
@click.option("--seed", type=click.IntRange(min=0), metavar="N", help="The random seed, to repeat a load test.")
@click.option(
    "--hdr",
    type=click.Path(path_type=Path, dir_okay=False),
    metavar="FILE",
    help="Save the latencies as HdrHistogram percentiles (.hgrm).",
)
@click.option(
    "--max-errors",
    metavar="PERCENT",
    help=f"Limit for failed requests, such as 0.5%. Default with a latency limit: {DEFAULT_ERROR_PERCENT:g}%.",
)
@click.option("--max-p95", metavar="DURATION", help="Limit for the 95th percentile of latency, such as 200ms.")
@click.option("--max-p99", metavar="DURATION", help="Limit for the 99th percentile of latency, such as 1s.")
@options.json_option
@click.pass_context
def load(
    context: click.Context,
    *,
    stack: str | None,
    url: str | None,
    rate: float,
    duration: str,
    users: int | None,
    mix: str | None,
    writing: bool,
    workers: int | None,
    bind: str,
    remote: int | None,
    seed: int | None,
    hdr: Path | None,
    max_errors: str | None,
    max_p95: str | None,
    max_p99: str | None,
    as_json: bool,
) -> None:
    """Load-test a gateway in an open loop: latency counts from when a request was scheduled, not when it was sent.

    The target is a running stack, or --url. With --url the test is read-only unless you add --writing.
    Requests to services that the stack did not start are left out.
    A stack of sim up PATH gets your journeys and its Services' working paths, which --mix takes by name.

    Limits (--max-…) apply to each kind of request. The exit code is 1 beyond one, and 3 without enough evidence.
    Without limits, failed requests do not change it.
    """
    limits = _limits(max_errors, {95: max_p95, 99: max_p99})
    if url and stack:
        raise BadInput("--stack and --url are mutually exclusive.", next_step="one of --stack and --url")
    if bool(bind) != bool(remote):
        raise BadInput("--remote and --bind must be given together.", next_step="--bind 0.0.0.0:5557 --remote 2")
    segment = _segment(rate, duration)
    run_seed = secrets.randbelow(2**32) if seed is None else seed
    left_out: Mapping[str, tuple[str, ...]] = {}
    if own := None if url else _stack_of_manifests(stack):
        from sim.cli.manifests.load import load_manifests  # noqa: PLC0415 - drivers are imported only when needed

        if workers or remote:
            raise BadInput("--workers and --remote need the documented platform.", next_step="omit them")
        report, planned = load_manifests(own, segment, mix=mix, users=users, seed=run_seed)
        target, interrupted = f"stack {own}", report.cut_short
    else:
        with spinner("connecting to the gateway") as progress:
            gateway = target_at(checked_url(url), mix, may_write=writing) if url else target_of_stack(stack)
            chosen = fitted_mix(wanted_shares(mix, gateway.shop, may_write=writing or not url), gateway.shop)
            for note in chosen.notes():
                say(wrapped(note, "", "  "))
            spec = _prepare(gateway, chosen, segment.rate_per_s, run_seed, progress)
            spec = replace(spec, workers=workers or spare_cores(), remote=remote or 0, bind=bind, users=users or 0)
            report, interrupted = _run_load(spec, gateway.url, segment, progress)
        target, planned, left_out = gateway.url, chosen.request_names(), chosen.left_out
    if hdr is not None:
        _write_histogram(hdr, report)
    verdict = None
    if limits:
        verdict = judge_load(
            report, limits, planned, saturated=bool(saturation_note(report)), needs_whole_mix=mix is not None
        )
    if as_json:
        summary = document(target, run_seed, report, verdict) | {"left_out": left_out}
        click.echo(json.dumps(summary, indent=2, ensure_ascii=False))
    else:
        click.echo("\n".join(lines(target, run_seed, report, verdict)))
    context.exit(EXIT_INTERRUPTED if interrupted else _exit_code(report, verdict))


def _exit_code(report: LoadReport, verdict: LoadVerdict | None) -> int:
    if verdict:
        return exit_code(verdict.status)
    return EXIT_UNKNOWN if saturation_note(report) else EXIT_PASS


def _segment(rate: float, duration: str) -> Segment:
    segment = Segment("load", duration_s=_duration_s(duration), rate_per_s=_rate(rate))
    if segment.count > _MOST_REQUESTS:
        what = f"{segment.count:,} requests are more than {_MOST_REQUESTS:,}."
        raise BadInput(what, next_step="a lower --rate or a shorter --duration")
    return segment


def _stack_of_manifests(stack: str | None) -> str | None:
    from sim.stacks.inventory import meant_manifests  # noqa: PLC0415 - drivers are imported only when needed

    return meant_manifests(stack)


def _prepare(target: LoadTarget, mix: ShopMix, rate_per_s: float, seed: int, progress: Spinner) -> LoadSpec:
    """Registers the customers of the mix."""
    people = enrol(
        UrlGateway(target.url),
        SystemClock(),
        random.Random(seed),  # noqa: S311 - reproducible, not secret
        customers_needed(mix.shares, rate_per_s, mix.journeys),
        lambda n, of: progress.show(f"registering customers: {n}/{of}"),
        journeys=mix.journeys,
    )
    return LoadSpec(mix.shares, replace(people, storage=target.storage), str(seed), rate_per_s, journeys=mix.journeys)


def _limits(errors: str | None, latencies: Mapping[int, str | None]) -> LoadLimits | None:
    """The limits of the options; None when there are none. ``latencies`` are by percentile."""
    latency_ms = {rank: _latency_ms(rank, text) for rank, text in latencies.items() if text is not None}
    if errors is not None:
        return LoadLimits(_percent(errors), latency_ms)
    return LoadLimits(DEFAULT_ERROR_PERCENT, latency_ms) if latency_ms else None


def _percent(text: str) -> float:
    """Parses ``0.5%``. Only 0 needs no percent sign: any other number could be a count or a fraction."""
    with suppress(ValueError):
        percent = float(text.removesuffix("%"))
        if percent == 0 or (text.endswith("%") and 0 < percent < 100):
            return percent
    raise BadInput(f"--max-errors {text}: expected a percentage below 100%.", next_step="--max-errors 1%, or 0")


def _latency_ms(percentile: int, text: str) -> float:
    option = f"--max-p{percentile}"
    try:
        limit_s = parse_duration_s(text)
    except ValueError as error:
        raise BadInput(f"{option} {text}: {error}.", next_step=f"{option} 500ms") from error
    if not 0 < limit_s <= _LONGEST_S:
        raise BadInput(f"{option} {text}: expected more than 0s, and at most 4h.", next_step=f"{option} 500ms")
    return round(1000 * limit_s, 6)


def _run_load(spec: LoadSpec, url: str, segment: Segment, progress: Spinner) -> tuple[LoadReport, bool]:
    """The report, and whether the user interrupted the load. The results up to an interruption are reported."""
    if spec.bind:
        say(f"waiting at {spec.bind} for {spec.remote} remote Locust workers")
    with locust_shop(url, spec, SystemClock()) as shop:
        progress.show("warming up")
        shop.play(Segment("warm-up", segment.rate_per_s, min(_WARM_UP_S, segment.duration_s)))
        progress.show(f"{segment.rate_per_s:g} requests a second for {segment.duration_s:g} s; Ctrl-C stops it")
        try:
            return shop.play(segment), False
        except KeyboardInterrupt:
            return shop.cut_short(segment), True


def _rate(value: float) -> float:
    if not 0.1 <= value <= _FASTEST_PER_S:  # NaN fails this comparison, too
        raise BadInput(f"{value:g} is not a valid rate.", next_step=f"--rate between 0.1 and {_FASTEST_PER_S:g}")
    return value


def _duration_s(text: str) -> float:
    """Parses ``90``, ``90s``, ``5m`` or ``1h``. Raises BadInput for anything else, and for more than four hours."""
    number = text.strip().rstrip("smh")
    unit = text.strip()[-1:]
    try:
        seconds = float(number) * {"m": 60.0, "h": 3600.0}.get(unit, 1.0)
    except ValueError:
        seconds = 0.0
    if not 1.0 <= seconds <= _LONGEST_S:
        raise BadInput(f"{text!r} is not a valid duration.", next_step="--duration 30s, between 1s and 4h")
    return seconds


def _write_histogram(path: Path, report: LoadReport) -> None:
    try:
        write_whole(path, report.latencies.percentiles_text().encode())
    except OSError as error:
        raise BadInput(f"{path} cannot be written ({error.strerror}).", next_step="--hdr with another file") from error
