"""The options that say which manifests ``sim verify`` and ``sim up`` read, and how they get their images."""

from __future__ import annotations

from pathlib import Path

import click

from sim.cli.api_server import settings_option
from sim.cli.options import Command

_FILE = click.Path(path_type=Path, dir_okay=False)
_OF_MANIFESTS = (
    click.argument("paths", metavar="[DEPLOYMENT | PATH...]", nargs=-1, type=click.Path()),
    click.option(
        "-f", "--values", multiple=True, type=_FILE, metavar="FILE", help="Values for Helm charts; repeatable."
    ),
    click.option("--release", default="release-name", metavar="NAME", help="The name of the Helm release."),
    click.option("-n", "--namespace", default="", metavar="NAME", help="The namespace for objects that have none."),
    settings_option,
    click.option(
        "--unit",
        "units",
        multiple=True,
        metavar="NAME",
        help="Only this unit of the folder; repeatable. The first is the one that is started.",
    ),
    click.option(
        "--pull/--no-pull",
        default=None,
        help="Pull all images and charts, or nothing. Default: only official images.",
    ),
    click.option("--build", is_flag=True, help="Build the images that Compose or sim.toml pairs with a Dockerfile."),
)


def deployment_options(command: Command) -> Command:
    for option in reversed(_OF_MANIFESTS):
        command = option(command)
    return command
