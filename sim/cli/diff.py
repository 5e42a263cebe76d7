"""``sim diff``: what a change of Kubernetes manifests changes, before it is deployed."""

from __future__ import annotations

import json
from dataclasses import asdict
from pathlib import Path

import click

from sim.cli import options
from sim.errors import EXIT_PASS, EXIT_PLATFORM_FAILED
from sim.manifests.diff.changes import compare_manifests
from sim.manifests.diff.text import changes_text
from sim.report.printable import printable


@click.command()
@click.argument("old", type=click.Path(path_type=Path))
@click.argument("new", type=click.Path(path_type=Path))
@options.json_option
@click.option("--exit-code", is_flag=True, help="Exit with 1 when anything differs.")
def diff(*, old: Path, new: Path, as_json: bool, exit_code: bool) -> int:
    """Compare two versions of Kubernetes manifests: folders, kustomizations or files.

    Shows the objects and fields that differ, as a cluster would see them, and what follows: connections that network
    policies open or close, permissions granted or revoked, and how many pods a drain may evict. Values of Secrets are
    not shown. Nothing is fetched, and no cluster is asked.
    """
    changes = compare_manifests(old, new)
    if as_json:
        click.echo(json.dumps({"schema": 1, **asdict(changes)}, indent=2, ensure_ascii=False))
    else:
        click.echo(printable(changes_text(changes)), nl=False)
    return EXIT_PLATFORM_FAILED if exit_code and changes.objects else EXIT_PASS
