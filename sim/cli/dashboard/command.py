"""``sim dashboard``: one live page for a running stack."""

from __future__ import annotations

from pathlib import Path

import click

from sim.cli import options


@click.command()
@options.stack_option
@click.option("--port", type=click.IntRange(1, 65535), metavar="N", help="Default: any free port.")
@click.option(
    "--reports",
    type=click.Path(path_type=Path, file_okay=False),
    default=Path("reports"),
    show_default=True,
    metavar="DIR",
    help="The folder whose last runs are listed.",
)
def dashboard(*, stack: str | None, port: int | None, reports: Path) -> None:
    """Serve a live dashboard until Ctrl-C: servers, logs, queues, alerts, Grafana panels and recent runs.

    Its buttons restart servers, inject and heal faults, run scenarios and reset the stack, by the commands of the same
    names. It listens on 127.0.0.1, under a random secret path.
    """
    from sim.cli.dashboard.serving import dashboard as opened  # noqa: PLC0415 - drivers are imported only when needed
    from sim.cli.dashboard.serving import listen, serve  # noqa: PLC0415
    from sim.testing.any_stack import open_meant  # noqa: PLC0415 - drivers are imported only when needed

    found = open_meant(stack)
    with listen(port or 0) as listener, opened(found, reports) as shown:
        click.echo(f"Dashboard  http://127.0.0.1:{listener.getsockname()[1]}{shown.path}/")
        click.echo("Ctrl-C stops it; the stack stays up.")
        serve(shown, listener)
        if shown.commands.running:
            click.echo(f"waiting for: {shown.commands.running}")
