"""``sim audit``: what in a folder of Kubernetes manifests would break in a cluster."""

from __future__ import annotations

import json
import tempfile
from dataclasses import asdict
from pathlib import Path

import click

from sim.backends.preparing import read_topology_file
from sim.cli import options
from sim.cli.output_file import write_output
from sim.cli.render import kustomize_files
from sim.errors import EXIT_PASS, EXIT_PLATFORM_FAILED, BadInput
from sim.manifests.audit.audit import Audit, audit_manifests
from sim.manifests.audit.model import Severity
from sim.manifests.audit.text import audit_text
from sim.manifests.render.kustomize.layout import Layout
from sim.report.audit_junit import render_audit_junit
from sim.report.audit_sarif import render_audit_sarif
from sim.report.printable import printable
from sim.topology.model import EnvironmentName
from sim.topology.names import chosen_environment

_FILE = click.Path(path_type=Path, dir_okay=False)


@click.command()
@click.argument("directory", metavar="[DIR]", type=click.Path(path_type=Path), required=False)
@options.topology_option
@options.environment_option
@click.option("--strict", is_flag=True, help="Warnings fail, too.")
@options.json_option
@click.option("--sarif", type=_FILE, metavar="FILE", help="Write SARIF, too, which code hosts show beside the lines.")
@click.option("--junit", type=_FILE, metavar="FILE", help="Write JUnit XML, too.")
def audit(
    *,
    directory: Path | None,
    topology_path: Path | None,
    environment: EnvironmentName,
    strict: bool,
    as_json: bool,
    sarif: Path | None,
    junit: Path | None,
) -> int:
    """Look for what breaks clusters: budgets that block every drain, pods that their namespace refuses, and the like.

    DIR is what is deployed as one: a kustomize overlay, a folder of manifests or a file. Without DIR it is the
    documented platform, as 'sim render kustomize' writes it. Exit code 1 means that errors were found.
    """
    if directory is not None and options.names_topology():
        raise BadInput("DIR and --topology name two platforms.", next_step="give one of them")
    found = (
        audit_rendered(topology_path, environment)[0] if directory is None else audit_manifests(directory, Path.cwd())
    )
    if sarif is not None:
        write_output(sarif, render_audit_sarif(found))
    if junit is not None:
        write_output(junit, render_audit_junit(found))
    click.echo(_document(found) if as_json else printable(audit_text(found)), nl=as_json)
    failed = found.findings if strict else found.count(Severity.ERROR)
    return EXIT_PLATFORM_FAILED if failed else EXIT_PASS


def audit_rendered(topology_path: Path | None, environment: EnvironmentName) -> tuple[Audit, Audit]:
    """Audits what the topology is rendered as: the environment's overlay, and what Argo CD is given."""
    topology = read_topology_file(topology_path).topology
    layout = Layout.of(topology)
    folders = layout.overlays[chosen_environment(topology, environment)], layout.manifests["argocd"]
    files, _ = kustomize_files(topology_path)
    with tempfile.TemporaryDirectory(prefix="sim-audit-") as folder:
        for name, text in files.items():
            path = Path(folder, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
        overlay, applications = (audit_manifests(Path(folder, each), Path(folder).resolve()) for each in folders)
        return overlay, applications


def _document(found: Audit) -> str:
    findings = [
        {**asdict(finding), "rule": finding.rule.name, "severity": finding.rule.severity} for finding in found.findings
    ]
    judged = [rule.name for rule in found.judged]
    document = {"schema": 1, "objects": found.objects, "rules": judged, "findings": findings, "notes": found.notes}
    return json.dumps(document, indent=2, ensure_ascii=False)
