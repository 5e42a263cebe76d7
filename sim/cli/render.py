"""``sim render``: writes the platform in deployable formats, derived from the topology and never written by hand."""

from __future__ import annotations

import os
from pathlib import Path

import click

from sim.cli import options
from sim.cli.docs import manual_folder
from sim.cli.documented_manifests import ANY_REPOSITORY, ANY_SUBNET, kustomize_files
from sim.cli.terminal.spinner import say
from sim.documented.backends.preparing import StackOptions, images_for, planner
from sim.documented.render.compose import project_subnet, render_compose, render_secrets
from sim.documented.render.documented import documented_images
from sim.documented.render.edited_files import keep_if_edited
from sim.documented.render.policies import policy_files
from sim.documented.render.prometheus import render_prometheus
from sim.errors import BadInput
from sim.support.settings import project
from sim.support.whole_files import write_whole
from sim.topology.load import TopologyFile, read_topology_file
from sim.topology.model import EnvironmentName, Topology
from sim.topology.names import chosen_environment
from sim.topology.plan.model import Plan


@click.group()
def render() -> None:
    """Generate files from the topology: Compose, Kustomize, Prometheus, dashboards, NetworkPolicies.

    A file that you wrote or edited is kept as NAME.orig; kustomize refuses to write instead.
    """


@render.command()
@click.argument("directory", metavar="DIR", type=click.Path(path_type=Path, file_okay=False))
@options.topology_option
@options.environment_option
@click.option(
    "--local", is_flag=True, help="Use the images that this machine has or can build, not the documented ones."
)
def compose(*, directory: Path, topology_path: Path | None, environment: EnvironmentName, local: bool) -> None:
    """Write compose.yaml, and .env with generated secrets. Existing secrets are kept.

    Then run `docker compose up --wait` in DIR. Unlike `sim up`, Compose does not enforce NetworkPolicies.
    """
    document = read_topology_file(topology_path)
    environment = chosen_environment(document.topology, environment)
    if clusters := document.topology.environments[environment].clusters:
        raise BadInput(
            f"{environment} runs its services on {', '.join(clusters)}, which Compose cannot set up.",
            next_step="sim up, or an environment without `clusters`",
        )
    wanted = StackOptions(topology_path, environment)
    images = images_for(document.topology, wanted, say) if local else documented_images(document.topology)
    plan = planner(document, wanted, images)(project_subnet(document.topology, environment))
    _write_rendered(
        directory / "compose.yaml", render_compose(plan, document.topology, initialised=local, folder=directory)
    )
    _keep_secrets(directory / ".env", plan)


@render.command()
@click.argument("directory", metavar="DIR", type=click.Path(path_type=Path, file_okay=False))
@options.topology_option
@options.environment_option
def prometheus(*, directory: Path, topology_path: Path | None, environment: EnvironmentName) -> None:
    """Write prometheus.yml, rules.yml and alertmanager.yml."""
    document: TopologyFile = read_topology_file(topology_path)
    images = documented_images(document.topology)
    plan = planner(document, StackOptions(topology_path, environment), images)(ANY_SUBNET)
    for name, content in render_prometheus(plan).items():
        _write_rendered(directory / name, content)


@render.command()
@click.argument("directory", metavar="DIR", type=click.Path(path_type=Path, file_okay=False))
@options.topology_option
def boards(*, directory: Path, topology_path: Path | None) -> None:
    """Write the documented Grafana dashboards, one JSON file each, to import or to provision.

    They query any Prometheus that scrapes the platform's servers: select it at the top of the dashboard.
    """
    from sim.documented.boards.grafana import board_files  # noqa: PLC0415 - only this command needs them

    for name, content in board_files(read_topology_file(topology_path).topology).items():
        _write_rendered(directory / name, content)


@render.command()
@click.argument("directory", metavar="DIR", type=click.Path(path_type=Path, file_okay=False))
@options.topology_option
@options.environment_option
def policies(*, directory: Path, topology_path: Path | None, environment: EnvironmentName) -> None:
    """Write the NetworkPolicies as manifests for kubectl, one file for each namespace."""
    document = read_topology_file(topology_path)
    images = documented_images(document.topology)
    plan = planner(document, StackOptions(topology_path, environment), images)(ANY_SUBNET)
    for name, content in policy_files(plan.policies).items():
        _write_rendered(directory / name, content)


@render.command()
@click.argument("directory", metavar="DIR", type=click.Path(path_type=Path, file_okay=False))
@options.topology_option
@click.option(
    "--repository",
    metavar="URL",
    default=ANY_REPOSITORY,
    help="The Git repository that Argo CD deploys from; DIR is its root.",
)
@click.option(
    "--small",
    is_flag=True,
    help="Add an overlay NAME-small for each environment, with one replica and quick probes, for `sim cluster up`.",
)
def kustomize(*, directory: Path, topology_path: Path | None, repository: str, small: bool) -> None:
    """Write the manifests for Kubernetes: a base, an overlay for each environment, and what supports them.

    Then, for example: kubectl diff -k DIR/k8s/overlays/production. No secret is written, only names in a vault.
    Files that you wrote or edited are never overwritten. Without settings, DIR gets a sim.toml with the checkout as
    a journey for sim verify.
    """
    from sim.documented.render.kustomize.small import small_overlays  # noqa: PLC0415 - rarely asked for
    from sim.documented.render.owned_files import write_owned  # noqa: PLC0415

    files, plans = kustomize_files(topology_path, repository)
    if small:
        files = {**files, **small_overlays(read_topology_file(topology_path).topology)}
    written = write_owned(directory, files, "sim render kustomize")
    say(f"wrote {written.files} files below {directory}")
    for path in written.removed:
        say(f"removed {path}, which the topology no longer has")
    _add_checkout_journey(directory, read_topology_file(topology_path).topology)
    stand_ins = {server.app for server in plans[0].servers if server.confined}
    if stand_ins:
        say(f"{len(stand_ins)} Deployments have no image except sim's stand-in: give them an `image` in the topology")
    overlay = next(name.rpartition("/")[0] for name in files if "transformer" in files[name])
    say(f"next: kubectl kustomize {directory / overlay}")


def _add_checkout_journey(directory: Path, topology: Topology) -> None:
    """Writes the checkout's journey, unless the folder has settings.

    Not below a project's settings either, which it would hide.
    """
    from sim.documented.render.kustomize.checkout import checkout_journey  # noqa: PLC0415 - only this command needs it

    file = directory / project.FILE
    journey = checkout_journey(topology)
    if journey and not os.path.lexists(file) and project.find_project(directory).file is None:
        _write(file, journey, 0o644)


@render.command()
@click.argument("directory", metavar="DIR", type=click.Path(path_type=Path, file_okay=False))
@options.topology_option
def contract(*, directory: Path, topology_path: Path | None) -> None:
    """Write CONTRACT.md: the requirements for an image that replaces a service."""
    from sim.documented.render.contract_page import render_contract  # noqa: PLC0415 - only this command reads every route

    _write_rendered(directory / "CONTRACT.md", render_contract(read_topology_file(topology_path).topology))


@render.command()
@click.argument("directory", metavar="DIR", type=click.Path(path_type=Path, file_okay=False))
def fields(*, directory: Path) -> None:
    """Write the JSON Schemas of topology files, sim.toml and sim-accepted.yaml, for your editor."""
    for schema in sorted(manual_folder().glob("docs/reference/*.schema.json")):
        _write(directory / schema.name, schema.read_text(encoding="utf-8"), 0o644)


def _keep_secrets(path: Path, plan: Plan) -> None:
    """Keeps existing secrets and adds missing ones, which Compose would treat as empty."""
    from sim.stacks.saved.env_file import env_values, read_env_text  # noqa: PLC0415 - only when there is something to write
    from sim.stacks.saved.secrets import stack_secrets  # noqa: PLC0415

    kept = read_env_text(path)
    present = env_values(kept)
    missing = [name for name in plan.secret_names if name not in present]
    # Compose reads only UTF-8, but PowerShell writes UTF-16.
    if missing or kept.encode() != path.read_bytes():
        gap = "\n" if kept and not kept.endswith("\n") else ""
        fresh = stack_secrets(plan)
        _write(path, f"{kept}{gap}{render_secrets({name: fresh[name] for name in missing})}", 0o600)


def _write_rendered(path: Path, content: str) -> None:
    """Writes a file whose name one of the user's may have."""
    try:
        copy = keep_if_edited(path, content.encode())
    except OSError as error:
        raise BadInput(f"{path} cannot be kept ({error.strerror}).", next_step="name another folder") from error
    if copy:
        say(f"kept {path} as {copy.name}: it may have your edits")
    _write(path, content, 0o644)


def _write(path: Path, content: str, mode: int) -> None:
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        write_whole(path, content.encode(), mode)
    except OSError as error:
        raise BadInput(f"{path} cannot be written ({error.strerror}).", next_step="name a writable folder") from error
    say(f"wrote {path}")
