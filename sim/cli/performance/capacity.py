"""``sim capacity``: predicts what a load needs, what saturates first, and whether the autoscaling table makes sense."""

from __future__ import annotations

import json
import math
import textwrap
from collections.abc import Sequence
from pathlib import Path

import click

from sim.cli import options
from sim.documented.capacity.calibration import HOW_TO_CALIBRATE, Calibration, read_calibration
from sim.documented.capacity.findings import CapacityFinding, CapacityProblem, findings, not_predicted
from sim.documented.capacity.forecast import CapacityModel, Forecast
from sim.documented.capacity.run_calibration import calibration_of_run
from sim.documented.report.capacity import (
    basis_document,
    document,
    lines,
    milliseconds,
    percent,
    rate,
    sources,
    verdict,
)
from sim.errors import EXIT_PASS, EXIT_PLATFORM_FAILED, EXIT_UNKNOWN, BadInput
from sim.report.folders import LATEST, find_run
from sim.topology.load import read_topology_file
from sim.topology.model import EnvironmentName
from sim.topology.names import chosen_environment

_MOST_PER_S = 1e9
_SWEEP_USERS = (100, 1_000, 10_000, 100_000, 1_000_000)
_WIDTH = 80
_MOST_UNMEASURED = 4


@click.command()
@click.option("--rps", type=click.FloatRange(0, _MOST_PER_S, min_open=True), metavar="N", help="Requests per second.")
@click.option(
    "--users",
    type=click.FloatRange(0, _MOST_PER_S, min_open=True),
    metavar="N",
    help="Concurrent users, with the journeys' think times, instead of a rate.",
)
@click.option(
    "--env",
    "environment",
    default="",
    metavar="NAME",
    show_default="production, or the topology's first",
    help="The environment in the topology; it sets replicas, limits and HPAs.",
)
@options.topology_option
@click.option(
    "--calibration",
    type=click.Path(path_type=Path),
    metavar="PATH",
    help="Measured costs: a file that --calibrate wrote, or a run's folder. Default: the last of this machine.",
)
@click.option(
    "--calibrate", is_flag=True, help="Load your images on a running stack to their limit; save and use the costs."
)
@options.stack_option
@click.option("--on", "earlier_stack", hidden=True)
@options.json_option
@click.pass_context
def capacity(
    context: click.Context,
    *,
    rps: float | None,
    users: float | None,
    environment: EnvironmentName,
    topology_path: Path | None,
    calibration: Path | None,
    calibrate: bool,
    stack: str | None,
    earlier_stack: str | None,
    as_json: bool,
) -> None:
    """Predict what a load needs: pods, latency, what saturates first, which HPA maximum has no effect.

    It is an estimate from the CPU time that --calibrate has measured, for your images and the servers that they use,
    and never for a stand-in. Without --rps or --users, it covers 100 to 1,000,000 users.

    Exit 1 when the load exceeds capacity, and 3 when the calibration has only stand-ins.
    """
    if not all(math.isfinite(load) for load in (rps, users) if load is not None):
        raise BadInput("The load must be a number.", next_step="sim capacity --rps 5000")
    if rps is not None and users is not None:
        raise BadInput("A load is either a rate or a number of users.", next_step="one of --rps and --users")
    if calibrate and calibration is not None:
        raise BadInput("--calibrate measures what --calibration gives.", next_step="omit one of them")
    stack = stack or earlier_stack
    if stack and not calibrate:
        raise BadInput("--stack names a stack to measure on.", next_step="add --calibrate")
    topology = read_topology_file(topology_path).topology
    bound_s = topology.gateway.objectives.p99_s
    environment = chosen_environment(topology, environment, "production")
    measured = _new_calibration(stack) if calibrate else _stored_calibration(calibration)
    platform = CapacityModel.of(topology, environment, measured)
    if not platform.predicts_anything:
        _print_no_forecast(platform, environment, as_json=as_json)
        context.exit(EXIT_UNKNOWN)
    if rps is None and users is None:
        _sweep(platform, environment, bound_s, as_json=as_json)
        context.exit(EXIT_PASS)
    rate_per_s = rps if rps is not None else platform.rate_of(users or 0.0)
    shoppers = users if users is not None else platform.users_of(rate_per_s)
    forecast = platform.forecast(rate_per_s, bound_s)
    found = findings(platform, forecast, bound_s)
    if as_json:
        answer = document(forecast, found, measured, environment=environment, p99_bound_s=bound_s, users=shoppers)
        click.echo(json.dumps(answer, indent=2, ensure_ascii=False))
    else:
        _print(forecast, found, platform, environment=environment, bound_s=bound_s, shoppers=shoppers)
    carried = not forecast.overrun and forecast.latency.p99_s <= bound_s
    context.exit(EXIT_PASS if carried else EXIT_PLATFORM_FAILED)


def _stored_calibration(path: Path | None) -> Calibration:
    if path is not None:
        return calibration_of_run(find_run(path)) if path.is_dir() or path.name == LATEST else read_calibration(path)
    from sim.documented.capacity.saved_calibrations import latest_calibration  # noqa: PLC0415 - imported only when needed

    kept = latest_calibration()
    if kept is None:
        raise BadInput(
            "There is no calibration: sim predicts only from the measured costs of your images.",
            next_step=HOW_TO_CALIBRATE,
        )
    return read_calibration(kept)


def _new_calibration(stack: str | None) -> Calibration:
    from sim.cli.performance.calibrating import calibrate_on  # noqa: PLC0415 - drivers are imported only when needed

    return calibrate_on(stack)


def _print_no_forecast(platform: CapacityModel, environment: str, *, as_json: bool) -> None:
    found = not_predicted(platform)
    if as_json:
        answer: dict[str, object] = {"environment": environment, "carried": None, "deployments": []}
        click.echo(json.dumps(answer | basis_document(found, platform.calibration), indent=2, ensure_ascii=False))
        return
    click.secho("UNKNOWN: the calibration has no costs of your images in this topology.", bold=True)
    _print_findings(found, platform.calibration)
    click.echo(_wrap(f"Try: {HOW_TO_CALIBRATE}", "", "  "))


def _print(
    forecast: Forecast,
    found: tuple[CapacityFinding, ...],
    platform: CapacityModel,
    *,
    environment: str,
    bound_s: float,
    shoppers: float,
) -> None:
    latency = forecast.latency
    click.echo(f"{rate(forecast.rate_per_s)} requests/s ({rate(shoppers)} concurrent users), {environment}")
    click.secho(_wrap(verdict(forecast, bound_s, is_whole=not platform.left_out), ""), bold=True)
    what = "CPU time and waiting in them" if platform.has_stand_ins else "Latency"
    click.echo(
        f"{what}: mean {milliseconds(latency.mean_s)}, p95 {milliseconds(latency.p95_s)},"
        f" p99 {milliseconds(latency.p99_s)}"
    )
    shown, idle = lines(forecast)
    click.echo(f"\n  {'':<26} {'pods':>10} {'cores busy':>10} {'of limit':>11} {'max req/s':>16}")
    for line in shown:
        mark = "✗" if line.overrun else "▸" if line.first else " "
        click.echo(
            f"{mark} {line.name:<26} {line.pods:>10} {line.busy:>10} {line.utilisation:>11} {line.carries:>14}/s"
        )
    if idle:
        click.echo(_wrap(f"no requests in this mix: {', '.join(row.deployment.name for row in idle)}", "  "))
    cluster = forecast.cluster
    click.echo(
        f"\nPredicted: {cluster.pods} pods request {cluster.request_cores:.1f} cores and"
        f" {cluster.request_memory_bytes / 2**30:.1f} GiB (limits {cluster.limit_cores:.1f} cores,"
        f" {cluster.limit_memory_bytes / 2**30:.1f} GiB)"
    )
    _print_findings(found, platform.calibration)


def _print_findings(found: Sequence[CapacityFinding], measured: Calibration) -> None:
    for finding in found:
        click.echo(_wrap(f"{finding.kind.value}: {_subject(finding)} {finding.text}", "- ", "  "))
    click.secho(_wrap(sources(measured), ""), dim=True)


def _subject(finding: CapacityFinding) -> str:
    """A part of the shop lacks most deployments, and only the JSON document lists them all."""
    names = finding.names
    if finding.kind is CapacityProblem.UNMEASURED and len(names) > _MOST_UNMEASURED:
        return f"each of {', '.join(names[:_MOST_UNMEASURED])} and {len(names) - _MOST_UNMEASURED} more"
    return names[0] if len(names) == 1 else f"each of {', '.join(names)}"


def _wrap(text: str, first: str, rest: str | None = None) -> str:
    indent = first if rest is None else rest
    return textwrap.fill(text, _WIDTH, initial_indent=first, subsequent_indent=indent, break_on_hyphens=False)


def _sweep(platform: CapacityModel, environment: str, bound_s: float, *, as_json: bool) -> None:
    """One line per order of magnitude."""
    forecasts = {}
    for users in _SWEEP_USERS:
        forecasts[users] = platform.forecast(platform.rate_of(users), bound_s)
    if as_json:
        answer = [
            document(
                forecast,
                findings(platform, forecast, bound_s),
                platform.calibration,
                environment=environment,
                p99_bound_s=bound_s,
                users=users,
            )
            for users, forecast in forecasts.items()
        ]
        click.echo(json.dumps(answer, indent=2, ensure_ascii=False))
        return
    click.echo(f"{environment}, users with the calibrated journeys\n")
    click.echo(f"{'shoppers':>9} {'requests/s':>10} {'p99':>11} {'pods':>4} {'cores':>5}  busiest, of its limit")
    for users, forecast in forecasts.items():
        busiest = max(forecast.rows, key=lambda row: row.utilisation)
        click.echo(
            f"{rate(users):>9} {rate(forecast.rate_per_s):>10} {milliseconds(forecast.latency.p99_s):>11}"
            f" {forecast.cluster.pods:>4} {forecast.cluster.request_cores:>5.0f} "
            f" {busiest.deployment.name} {percent(busiest.utilisation)}"
        )
    last = forecasts[_SWEEP_USERS[0]]
    click.echo()
    click.echo(
        _wrap(
            f"At most {rate(last.sustained_per_s)} requests/s within {milliseconds(bound_s)}; then {last.bottleneck}"
            f" saturates. Details of one load: sim capacity --users N.",
            "",
        )
    )
    _print_findings(not_predicted(platform), platform.calibration)
