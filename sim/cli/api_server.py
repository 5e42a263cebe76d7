"""The options that ``sim audit`` and ``sim diff`` share, and the API server that ``sim diff`` asks."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import click

from sim.cli.options import Command
from sim.errors import RigError

if TYPE_CHECKING:
    from sim.cluster.api import KubernetesApi


def manifest_options(command: Command) -> Command:
    for option in (
        click.option(
            "--server/--no-server",
            default=None,
            show_default="if its image is present",
            help="Dry-run on a real API server, started for this command. With --server, exit 3 if there is none.",
        ),
        click.option(
            "--namespace", default="", metavar="NAME", help="The namespace for objects without one, and for charts."
        ),
        click.option("--release", default="release-name", metavar="NAME", help="The release name for Helm charts."),
        click.option(
            "--values",
            multiple=True,
            type=click.Path(path_type=Path, dir_okay=False),
            metavar="FILE",
            help="Values for Helm charts; repeatable.",
        ),
    ):
        command = option(command)
    return command


def settings_option(command: Command) -> Command:
    def checked(_context: click.Context, _option: click.Parameter, given: tuple[str, ...]) -> tuple[str, ...]:
        if not all(setting.partition("=")[0] and "=" in setting for setting in given):
            raise click.BadParameter("expected NAME=VALUE")  # not quoted: it may be a password
        return given

    return click.option(
        "--set",
        "settings",
        multiple=True,
        metavar="NAME=VALUE",
        callback=checked,
        help="A value for Helm charts, or for ${NAME} in manifests; repeatable.",
    )(command)


@contextmanager
def api_server(*, wanted: bool | None) -> Iterator[tuple[KubernetesApi | None, str]]:
    """A server, or the reason why there is none. Raises RigError only if ``wanted`` is True."""
    if wanted is False:
        yield None, "no API server was asked (--no-server)"
        return
    from sim.cluster.dry_run.server import bare_api_server  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415 - the engine's libraries are slow to load

    with ExitStack() as running:
        api, why_not = None, ""
        try:
            api = running.enter_context(bare_api_server(connect(), _say if wanted else None))
        except RigError as error:
            if wanted:
                raise
            why_not = f"no API server was asked. {error.what} Try: --server"
        yield api, why_not


def _say(line: str) -> None:
    click.echo(line, err=True)
