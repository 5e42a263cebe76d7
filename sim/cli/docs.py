"""``sim docs``: lists and prints the manual's pages, which are installed with the package."""

from __future__ import annotations

from importlib import metadata
from pathlib import Path

import click

from sim.errors import RigError

_NAMED = {
    "readme": "README.md",
    "code": "docs/architecture.md",
    "scenarios": "docs/reference/scenarios/README.md",
    "contract": "compose/CONTRACT.md",
    "compose": "compose/README.md",
    "contributing": "CONTRIBUTING.md",
    "changelog": "CHANGELOG.md",
}
"""The pages that are not named after their file. A wheel installs the same paths below ``share/doc/sim``."""

_INSTALLED_README = "share/doc/sim/README.md"


@click.command()
@click.argument("page", required=False, metavar="[PAGE]")
def docs(*, page: str | None) -> None:
    """Print a page of the manual, such as the services' contract. Without PAGE: list the pages."""
    folder = manual_folder()
    known = pages(folder)
    if page is None:
        width = max(map(len, known))
        for name, path in known.items():
            click.echo(f"{name:<{width}}  {path}")
        click.echo(f"\nsim docs PAGE prints one. The files are in {folder}")
    elif page in known:
        click.echo((folder / known[page]).read_text(encoding="utf-8"), nl=False)
    else:
        raise click.BadParameter(f"{page!r} is not one of {', '.join(known)}.", param_hint="'[PAGE]'")


def pages(folder: Path) -> dict[str, str]:
    """Name → path below ``folder``, of every page."""
    files = sorted((folder / "docs").glob("*.md")) + sorted((folder / "docs").glob("*/*.md"))
    by_file = {file.stem: file.relative_to(folder).as_posix() for file in files}
    return {"readme": _NAMED["readme"], **by_file, **_NAMED}


def manual_folder() -> Path:
    """The repository when sim runs from one, else the folder that the wheel installed."""
    repository = Path(__file__).parents[2]
    if (repository / _NAMED["contract"]).is_file():
        return repository
    for distribution in metadata.distributions(name="sim"):
        for file in distribution.files or ():
            if str(file).endswith(_INSTALLED_README) and (readme := Path(file.locate())).is_file():
                return readme.resolve().parent
    raise RigError("This installation of sim has no manual.", next_step="install it with pip in a virtual environment")
