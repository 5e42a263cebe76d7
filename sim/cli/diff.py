"""``sim diff``: what a change of Kubernetes manifests changes, before it is deployed."""

from __future__ import annotations

import json
from dataclasses import asdict, replace
from pathlib import Path

import click

from sim.cli import options
from sim.cli.api_server import api_server, manifest_options
from sim.errors import EXIT_PASS, EXIT_PLATFORM_FAILED, BadInput
from sim.manifests.diff.changes import ManifestChanges, compare_sets
from sim.manifests.diff.redacted import redacted_changes
from sim.manifests.diff.text import changes_text
from sim.manifests.diff.updates import refused_updates
from sim.manifests.read.chart_options import ChartOptions
from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.read.paths import read_paths
from sim.manifests.read.repository import CHART_FILE
from sim.manifests.units.named import Named
from sim.report.printable import printable
from sim.support.settings.project import find_project
from sim.verify.sources import Sources


@click.command()
@click.argument("old", type=click.Path())
@click.argument("new", type=click.Path())
@manifest_options
@options.json_option
@click.option("--exit-code", is_flag=True, help="Exit with 1 when anything differs.")
@click.option("--strict", is_flag=True, help="Exit with 1 when an update will be rejected.")
def diff(
    *,
    old: str,
    new: str,
    values: tuple[Path, ...],
    release: str,
    namespace: str,
    server: bool | None,
    as_json: bool,
    exit_code: bool,
    strict: bool,
) -> int:
    """Compare two versions of Kubernetes manifests: deployments of sim.toml, kustomizations, charts, files or pipes.

    Shows the objects and fields that differ, as a cluster would see them, and what follows: updates that will be
    rejected, connections that NetworkPolicies open or close, RBAC permissions granted or revoked, and how many pods a
    drain may evict. Values of Secrets and other passwords are not shown. Your cluster is not contacted.
    """
    charts = [(path / CHART_FILE).is_file() or path.name == CHART_FILE for path in map(Path, (old, new))]
    before, after = (  # one side may be an export of what the chart has deployed
        _read(side, Sources(values=values if chart or not any(charts) else (), release=release, namespace=namespace))
        for side, chart in zip((old, new), charts, strict=True)
    )
    changes = compare_sets(before, after)
    if any(change.new for change in changes.objects):
        changes = _with_dry_run(changes, before, after, server=server)
    changes = redacted_changes(changes)
    if as_json:
        click.echo(json.dumps({"schema": 1, **asdict(changes)}, indent=2, ensure_ascii=False))
    else:
        click.echo(printable(changes_text(changes)), nl=False)
    return EXIT_PLATFORM_FAILED if (exit_code and changes.objects) or (strict and changes.refused) else EXIT_PASS


def _read(argument: str, given: Sources) -> ManifestSet:
    """A folder is not searched: all that is in it is compared."""
    sources = given.with_arguments([argument], find_project())
    if sources.named == Named():
        return read_paths(sources.paths, ChartOptions(sources.values, sources.release), namespace=sources.namespace)
    units = sources.all_units()
    if len(units) > 1:
        raise BadInput(f"{argument} is deployed to {len(units)} clusters.", next_step="name the Applications of one")
    return units[0].manifests


def _with_dry_run(
    changes: ManifestChanges, old: ManifestSet, new: ManifestSet, *, server: bool | None
) -> ManifestChanges:
    with api_server(wanted=server) as (api, why_not):
        if api is None:
            return replace(
                changes, notes=(*changes.notes, f"updates not checked, except for a few immutable fields: {why_not}")
            )
        from sim.cluster.dry_run.updates import dry_run_updates  # noqa: PLC0415 - slow to load

        answers = dry_run_updates(api, old.objects, new.objects)
    notes = (*changes.notes, f"not checked: {answers.gaps}") if answers.unchecked else changes.notes
    return replace(
        changes, refused=tuple(refused_updates(old.objects, new, answers)), server=answers.version, notes=notes
    )
