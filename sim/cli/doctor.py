"""``sim doctor``: checks whether this machine can run a stack, and says what to do if not."""

from __future__ import annotations

import json
from dataclasses import asdict

import click

from sim.cli import options
from sim.errors import EXIT_PASS, EXIT_UNKNOWN, SimError

_SYMBOLS = {"ok": "✓", "warning": "!", "problem": "✗"}
_COLOURS = {"ok": "green", "warning": "yellow", "problem": "red"}


@click.command()
@click.option(
    "--provision", "install", is_flag=True, help="Install and start Docker first (Debian or Ubuntu, as root)."
)
@options.json_option
@click.pass_context
def doctor(context: click.Context, *, install: bool, as_json: bool) -> None:
    """Check the container engine, limits, resources and leftovers of old runs. Exit 3 if no stack can run."""
    from sim.cluster.control_plane.prerequisites import why_no_nodes  # noqa: PLC0415
    from sim.engine.doctor.doctor_checks import CGROUPS, Check, Level, healthy  # noqa: PLC0415 - loaded only when needed
    from sim.engine.doctor.provision import provision  # noqa: PLC0415
    from sim.stacks.doctor import examine  # noqa: PLC0415

    checks: tuple[Check, ...] = ()
    if install:
        try:
            provision(lambda line: click.echo(line, err=True))
        except SimError as error:
            checks = (Check("engine", Level.PROBLEM, f"{error.what} {error.evidence}".strip(), error.next_step),)
    checks = checks or examine()
    if why := why_no_nodes():
        advice = "for steps 3 to 6 of sim verify: kind create cluster, then --context kind-kind --deploy"
        checks += (Check("Kubernetes nodes", Level.WARNING, f"sim's local cluster cannot run here: {why}", advice),)
    fit = healthy(checks)
    if as_json:
        click.echo(json.dumps({"fit": fit, "checks": [asdict(check) for check in checks]}, indent=2))
    else:
        width = max(len(check.name) for check in checks)
        for check in checks:
            symbol = click.style(_SYMBOLS[check.level], fg=_COLOURS[check.level])
            name = "cgroups" if check.name == CGROUPS else check.name
            click.echo(f"{symbol} {name:<{width}}  {check.found}")
            if check.advice:
                click.echo(f"  {'':<{width}}  → {check.advice}")
        click.echo("this machine can run a stack" if fit else "this machine cannot run a stack yet")
    context.exit(EXIT_PASS if fit else EXIT_UNKNOWN)
