"""``sim docs``: lists and prints the manual's pages, which are installed with the package."""

from __future__ import annotations

from importlib import metadata
from pathlib import Path

import click

from sim.errors import RigError

PAGES = {
    "readme": "README.md",
    "shop": "sim/services/README.md",
    "testing": "sim/testing/README.md",
    "contract": "compose/CONTRACT.md",
    "topology": "sim/topology/README.md",
    "scenarios": "scenarios/README.md",
    "own-scenarios": "scenarios/OWN.md",
    "alerts": "scenarios/alerts/README.md",
    "secrets": "scenarios/secrets/README.md",
    "reports": "reports/README.md",
    "faults": "sim/actions/faults/README.md",
    "backup": "sim/actions/backup/README.md",
    "clusters": "scenarios/recovery/README.md",
    "compose": "compose/README.md",
    "kustomize": "sim/manifests/render/kustomize/README.md",
    "kubernetes": "sim/backends/kubernetes/README.md",
    "kubernetes-scenarios": "scenarios/kubernetes/README.md",
    "code": "sim/README.md",
    "contributing": "CONTRIBUTING.md",
    "changelog": "CHANGELOG.md",
}
"""Name → path in the repository. A wheel installs the same paths below ``share/doc/sim`` (pyproject.toml)."""

_INSTALLED_README = "share/doc/sim/README.md"


@click.command()
@click.argument("page", required=False, metavar="[PAGE]", type=click.Choice(tuple(PAGES)))
def docs(*, page: str | None) -> None:
    """Print a page of the manual, such as the services' contract. Without PAGE: list the pages."""
    folder = _folder()
    if page is not None:
        click.echo((folder / PAGES[page]).read_text(encoding="utf-8"), nl=False)
        return
    width = max(map(len, PAGES))
    for name, path in PAGES.items():
        click.echo(f"{name:<{width}}  {path}")
    click.echo(f"\nsim docs PAGE prints one. The files are in {folder}")


def _folder() -> Path:
    """The repository when sim runs from one, else the folder that the wheel installed."""
    repository = Path(__file__).parents[2]
    if (repository / PAGES["contract"]).is_file():
        return repository
    for distribution in metadata.distributions(name="sim"):
        for file in distribution.files or ():
            if str(file).endswith(_INSTALLED_README) and (readme := Path(file.locate())).is_file():
                return readme.resolve().parent
    raise RigError("This installation of sim has no manual.", next_step="install it with pip in a virtual environment")
