"""``sim audit``: what in a folder of Kubernetes manifests would break in a cluster."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

import click

from sim.cli import options
from sim.cli.api_server import api_server, manifest_options, settings_option
from sim.cli.output_file import write_output
from sim.cli.terminal.echoing import echo_text, text_columns
from sim.errors import EXIT_PASS, EXIT_PLATFORM_FAILED, EXIT_UNKNOWN, BadInput
from sim.manifests.audit.audit import Audit, audit_manifests, audit_units, with_findings
from sim.manifests.audit.model import Severity
from sim.manifests.read.charts import ChartOptions
from sim.manifests.units.finding import Unit, find_units, has_manifests
from sim.report.audit import WRITERS, audit_text
from sim.report.redacted_results import redacted_results
from sim.support.redaction import GATE
from sim.support.settings.project import find_project
from sim.topology.load import PACKAGED
from sim.topology.model import EnvironmentName
from sim.topology.names import chosen_environment
from sim.verify.sources import Sources

_FILE = click.Path(path_type=Path, dir_okay=False)


@click.command()
@click.argument("paths", metavar="[DEPLOYMENT | PATH...]", type=click.Path(), nargs=-1)
@manifest_options
@settings_option
@options.topology_option
@options.environment_option
@click.option("--strict", is_flag=True, help="Warnings fail, too.")
@click.option("--all", "whole", is_flag=True, help="List every finding, not the first few of each rule.")
@options.json_option
@click.option("--sarif", type=_FILE, metavar="FILE", help="Write SARIF, too, which code hosts show beside the lines.")
@click.option("--junit", type=_FILE, metavar="FILE", help="Write JUnit XML, too.")
def audit(
    *,
    paths: Sequence[str],
    values: tuple[Path, ...],
    release: str,
    settings: tuple[str, ...],
    namespace: str,
    server: bool | None,
    topology_path: Path | None,
    environment: EnvironmentName,
    strict: bool,
    whole: bool,
    as_json: bool,
    sarif: Path | None,
    junit: Path | None,
) -> int:
    """Find what would break a cluster, such as objects that the API server rejects or PDBs that block every drain.

    Name a deployment of sim.toml, or kustomizations, Helm charts, folders and files that are deployed together; - reads
    a pipe. The default is that of sim.toml, else the current folder if it has manifests, else the documented platform.
    Exit code 1 means that errors were found. 'sim docs RULE' explains a rule.
    """
    if paths and options.names_topology():
        raise BadInput("PATH and --topology name two platforms.", next_step="give one of them")
    project = find_project()
    if not paths and not options.names_topology() and not environment:
        paths = list(project.deployments)[:1] or (["."] if has_manifests(Path()) else [])
    if values and not paths:
        raise BadInput("Values are given, but no Helm chart.", next_step="name the chart's folder")
    if paths:
        sources = Sources(values=values, release=release, namespace=namespace, settings=settings)
        found = audit_with_server(sources.with_arguments(paths, project).all_units(), server=server)
    else:
        found = _audit_topology(topology_path, environment, server=server)
    found = _redacted(found)
    for form, path in (("sarif", sarif), ("junit", junit)):
        if path is not None:
            write_output(path, WRITERS[form](found))
    if as_json:
        click.echo(WRITERS["json"](found))
    else:
        echo_text(audit_text(found, whole=whole, columns=text_columns()))
    failed = found.count(Severity.ERROR) or (strict and found.count(Severity.WARNING))
    if failed:
        return EXIT_PLATFORM_FAILED
    undecided = [result for result in found.unavailable if strict or not result.not_checked]
    return EXIT_UNKNOWN if not found.objects or undecided else EXIT_PASS


def _redacted(found: Audit) -> Audit:
    return replace(
        found,
        findings=redacted_results(found.findings),
        unavailable=redacted_results(found.unavailable),
        notes=tuple(map(GATE.redact, found.notes)),
    )


def audit_with_server(units: Sequence[Unit], *, server: bool | None) -> Audit:
    """Audits the units. With None, an API server is asked if its image is present."""
    with api_server(wanted=server if any(unit.manifests.read for unit in units) else False) as (api, why_not):
        if api is None:
            return audit_units(units, None, why_not)
        from sim.backends.kubernetes.dry_run.objects import dry_run  # noqa: PLC0415 - slow to load

        return audit_units(units, partial(dry_run, api))


def audit_rendered(topology_path: Path | None, environment: EnvironmentName) -> tuple[Audit, Audit]:
    """Audits what the topology is rendered as: the environment's overlay, and what Argo CD is given."""
    with _temporary_manifests(topology_path, environment) as (root, overlay, applications):
        return audit_manifests(overlay, root), audit_manifests(applications, root)


def _audit_topology(topology_path: Path | None, environment: EnvironmentName, *, server: bool | None) -> Audit:
    from sim.backends.preparing import read_topology_file  # noqa: PLC0415 - slow to load, and a PATH needs none of it
    from sim.manifests.audit.topology_budgets import budget_findings  # noqa: PLC0415

    with _temporary_manifests(topology_path, environment) as (root, overlay, _):
        found = audit_with_server(find_units([overlay], ChartOptions(), "", root), server=server)
    file = read_topology_file(topology_path)
    chosen = file.topology.environments[chosen_environment(file.topology, environment)]
    return with_findings(found, list(budget_findings(file.topology, chosen, file.text, str(topology_path or PACKAGED))))


@contextmanager
def _temporary_manifests(topology_path: Path | None, environment: EnvironmentName) -> Iterator[tuple[Path, Path, Path]]:
    """A temporary tree, its overlay for the environment, and its folder for Argo CD."""
    from sim.backends.preparing import read_topology_file  # noqa: PLC0415 - slow to load, and a PATH needs none of it
    from sim.cli.documented_manifests import kustomize_files  # noqa: PLC0415
    from sim.manifests.render.kustomize.layout import Layout  # noqa: PLC0415

    topology = read_topology_file(topology_path).topology
    layout = Layout.of(topology)
    overlay = layout.overlays[chosen_environment(topology, environment)]
    files, _ = kustomize_files(topology_path)
    with tempfile.TemporaryDirectory(prefix="sim-audit-") as folder:
        root = Path(folder).resolve()
        for name, text in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text, encoding="utf-8")
        yield root, root / overlay, root / layout.manifests["argocd"]
