"""Which images ``sim verify`` may pull and build: by its options, the project's settings, or the user's answer."""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

import click

from sim.backends.images import offline
from sim.cli.options import named_images
from sim.cli.spinner import is_animated
from sim.errors import BadInput, SimError
from sim.manifests.discover.inventory import Inventory
from sim.report.printable import one_line
from sim.support.project import Project
from sim.verify.images import ImageOptions, can_be_pulled, images_of, needs_no_consent, paired_builds

_LISTED = 12


def image_options(given: Mapping[str, Any], inventory: Inventory, project: Project) -> ImageOptions:
    """Raises BadInput if ``--build`` has nothing to build."""
    if given["pull"] is False:
        os.environ[offline.VARIABLE] = "1"
    first, paired = given["paths"][0], {}
    try:
        paired = paired_builds(inventory, first if first.is_dir() else Path(first).parent, project.build)
    except BadInput:
        if given["build"]:
            raise
    if given["build"] and not paired:
        raise BadInput(
            "--build: no image of these manifests is built by a Compose file or by the project's settings.",
            next_step='in sim.toml, build = {"example.org/web" = "FOLDER"}',
        )
    builds = paired if given["build"] else {}
    wanted = [each for each in images_of(inventory, named_images(given["images"])) if each not in builds]
    others = [each for each in wanted if can_be_pulled(each) and not needs_no_consent(each)]
    pull = given["pull"] if given["pull"] is not None else not given["as_json"] and _consents(others)
    return ImageOptions(pull, builds, frozenset(paired))


def _consents(images: list[str]) -> bool:
    if not images or not (is_animated() and sys.stdin.isatty()):
        return False
    from sim.backends.containers.engine import connect  # noqa: PLC0415 - the engine's libraries are slow to load
    from sim.backends.kubernetes.documented_images import absent_images  # noqa: PLC0415

    with suppress(SimError):  # the steps say what is wrong with the engine
        if absent := absent_images(connect(), images):
            more = [f"and {len(absent) - _LISTED} more"] * (len(absent) > _LISTED)
            click.echo(
                "\n  ".join(["These images are not available locally:", *map(one_line, absent[:_LISTED]), *more]),
                err=True,
            )
            click.echo("sim's nodes are not a sandbox. Without an image, a stand-in runs.", err=True)
            try:
                return click.confirm("Pull and run them?", err=True)
            except click.Abort:
                raise KeyboardInterrupt from None
    return False
