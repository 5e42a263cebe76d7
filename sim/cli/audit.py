"""``sim audit``: step 1 of ``sim verify``, with a shorter output and no report folder."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import click

from sim.acceptance import acceptances_of
from sim.cli import options
from sim.cli.api_server import manifest_options, settings_option
from sim.cli.output_file import write_output
from sim.cli.terminal.echoing import echo_text, text_columns
from sim.cli.verify.options import VerifyOptions, options_of
from sim.cli.verify.output import showing_progress
from sim.cli.verify.plan import Plan, make_plan, plan_without_settings, with_project_defaults
from sim.cli.verify.run import EXIT_CODES, request_of, verification_of
from sim.errors import BadInput
from sim.manifests.audit.model import Audit
from sim.manifests.units.finding import has_manifests
from sim.result import Result
from sim.support.settings.project import find_project
from sim.verdict import Status
from sim.verify.pipeline import verify
from sim.verify.report.audit import audit_of
from sim.verify.report.formats.audit import WRITERS, audit_text
from sim.verify.sources import Sources

if TYPE_CHECKING:
    from sim.topology.model import EnvironmentName


_FILE = click.Path(path_type=Path, dir_okay=False)


@click.command()
@click.argument("paths", metavar="[DEPLOYMENT | PATH...]", type=click.Path(), nargs=-1)
@manifest_options
@settings_option
@options.topology_option
@options.environment_option
@click.option("--strict", is_flag=True, help="Warnings fail, too, and what was not checked is UNKNOWN.")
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
    Rules and exit code are those of 'sim verify --steps 1'. 'sim docs RULE' explains a rule.
    """
    if paths and options.names_topology():
        raise BadInput("PATH and --topology name two platforms.", next_step="give one of them")
    project = find_project()
    is_documented = not paths and bool(options.names_topology() or environment)
    if not paths and not is_documented and not project.deployments and not project.verify:
        paths = ["."] if has_manifests(Path()) else []
        is_documented = not paths
    if values and is_documented:
        raise BadInput("Values are given, but no Helm chart.", next_step="name the chart's folder")
    chosen = replace(
        options_of("--steps", "1"),
        paths=tuple(paths),
        values=values,
        release=release,
        namespace=namespace,
        settings=settings,
        server=server,
        strict=strict,
        no_topology=topology_path is None,  # no rule of step 1 needs sim's own, which is slow to load
    )
    if is_documented:
        status, found = _audit_topology(chosen, topology_path, environment)
    else:
        chosen = with_project_defaults(chosen)
        status, found = _run_step_one(chosen, make_plan(chosen))
    for form, path in (("sarif", sarif), ("junit", junit)):
        if path is not None:
            write_output(path, WRITERS[form](found))
    if as_json:
        click.echo(WRITERS["json"](found))
    else:
        echo_text(audit_text(found, whole=whole, columns=text_columns()))
    return EXIT_CODES[status]


def _run_step_one(chosen: VerifyOptions, plan: Plan, in_source: Sequence[Result] = ()) -> tuple[Status, Audit]:
    """Runs the pipeline of ``sim verify``, and returns its verdict and what it has found."""
    with _folder_for_tracebacks() as folder, showing_progress() as progress:
        # Only a server or a target takes long enough for progress to be worth a line.
        is_slow = chosen.server or (plan.live.target and chosen.server is None)
        context = verification_of(chosen, plan, folder, progress if is_slow else lambda _text: None)
        context = replace(context, hooks=replace(context.hooks, findings_in_source=lambda _unit: in_source))
        report = verify(context, replace(request_of(chosen, plan, None), saves=False), None)
    if report.interrupted:
        raise KeyboardInterrupt
    return report.status, audit_of(report, plan.units, context.state.server_version)


@contextmanager
def _folder_for_tracebacks() -> Iterator[Path]:
    """It stays only if a step has written into it, after an internal error."""
    folder = Path(tempfile.mkdtemp(prefix="sim-audit-"))
    try:
        yield folder
    finally:
        with suppress(OSError):
            folder.rmdir()


def audit_manifests(root: Path, base: Path) -> Audit:
    """Audits one path without an API server, settings or accepted findings. Raises BadInput."""
    plan = plan_without_settings(Sources(paths=(root,), base=base))
    return _run_step_one(options_of("--steps", "1", "--no-server"), plan)[1]


def audit_rendered(topology_path: Path | None, environment: EnvironmentName) -> tuple[Audit, Audit]:
    """Audits what the topology is rendered as: the environment's overlay, and what Argo CD is given."""
    with _temporary_manifests(topology_path, environment) as (root, overlay, applications):
        return audit_manifests(overlay, root), audit_manifests(applications, root)


def _audit_topology(
    chosen: VerifyOptions, topology_path: Path | None, environment: EnvironmentName
) -> tuple[Status, Audit]:
    from sim.documented.topology.budget_audit import budget_findings  # noqa: PLC0415
    from sim.topology.load import PACKAGED, read_topology_file  # noqa: PLC0415
    from sim.topology.names import chosen_environment  # noqa: PLC0415

    file = read_topology_file(topology_path)
    documented = file.topology.environments[chosen_environment(file.topology, environment)]
    in_source = list(budget_findings(file.topology, documented, file.text, str(topology_path or PACKAGED)))
    with _temporary_manifests(topology_path, environment) as (root, overlay, _):
        plan = plan_without_settings(Sources(paths=(overlay,), base=root), acceptances_of(None, find_project()))
        return _run_step_one(chosen, plan, in_source)


@contextmanager
def _temporary_manifests(topology_path: Path | None, environment: EnvironmentName) -> Iterator[tuple[Path, Path, Path]]:
    """A temporary tree, its overlay for the environment, and its folder for Argo CD."""
    from sim.cli.documented_manifests import kustomize_files  # noqa: PLC0415
    from sim.documented.render.kustomize.layout import Layout  # noqa: PLC0415
    from sim.topology.load import read_topology_file  # noqa: PLC0415 - slow to load, and a PATH needs none of it
    from sim.topology.names import chosen_environment  # noqa: PLC0415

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
