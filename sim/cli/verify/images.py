"""Which images ``sim verify`` may pull and build: by its options, the project's settings, or the user's answer."""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from pathlib import Path

import click

from sim.cli.terminal.spinner import is_animated
from sim.cli.verify.options import VerifyOptions
from sim.engine.images import offline
from sim.errors import BadInput, SimError
from sim.manifests.discover.inventory import Inventory
from sim.report.printable import one_line
from sim.support.settings.image_build import Build
from sim.support.settings.project import Project
from sim.verify.images import ImageOptions, can_be_pulled, images_of, needs_no_consent, paired_builds
from sim.verify.options import LiveOptions

_LISTED = 12


def image_options(
    options: VerifyOptions, folder: Path, whole: Inventory, project: Project, live: LiveOptions
) -> ImageOptions:
    """What may be pulled and what is built. Raises BadInput if ``--build`` has nothing to build."""
    if options.pull is False:
        os.environ[offline.VARIABLE] = "1"
    inventory, chosen = live.left_out.removed_from(whole), live.images
    used = {container.image for workload in inventory.workloads for container in workload.containers}
    buildable = {image: build for image, build in _buildable(options, folder, whole, project).items() if image in used}
    builds = buildable if options.build else {}
    pull = options.pull
    if pull is None:
        images = [image for image in images_of(inventory, chosen, inventory.scheduled) if image not in builds]
        need_consent = [image for image in images if can_be_pulled(image) and not needs_no_consent(image)]
        pull = not options.as_json and _user_consents(need_consent)
    return ImageOptions(pull, builds, frozenset(buildable))


def _buildable(options: VerifyOptions, folder: Path, inventory: Inventory, project: Project) -> dict[str, Build]:
    """The images that ``--build`` would build. Without that option, a broken Compose file does not matter."""
    try:
        buildable = paired_builds(inventory, folder, project.build)
    except BadInput:
        if options.build:
            raise
        return {}
    if options.build and not buildable:
        raise BadInput(
            "--build: no image of these manifests is built by a Compose file or by the project's settings.",
            next_step='in sim.toml, build = {"example.org/web" = "FOLDER"}',
        )
    return buildable


def _user_consents(images: list[str]) -> bool:
    """Asks on a terminal whether those of the images that the engine lacks may be pulled."""
    if not images or not (is_animated() and sys.stdin.isatty()):
        return False
    absent = _absent(images)
    if not absent:
        return False
    lines = ["These images are not available locally:", *map(one_line, absent[:_LISTED])]
    if len(absent) > _LISTED:
        lines.append(f"and {len(absent) - _LISTED} more")
    click.echo("\n  ".join(lines), err=True)
    click.echo("sim's nodes are not a sandbox. Without an image, a stand-in runs.", err=True)
    try:
        return click.confirm("Pull and run them?", err=True)
    except click.Abort:
        raise KeyboardInterrupt from None


def _absent(images: list[str]) -> Sequence[str]:
    from sim.cluster.documented_images import absent_images  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415 - the engine's libraries are slow to load

    try:
        return absent_images(connect(), images)
    except SimError:  # the steps say what is wrong with the engine
        return ()
