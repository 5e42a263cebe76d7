"""``sim docs``: prints a page of the manual, which is installed with the package, or explains a rule."""

from __future__ import annotations

import difflib
from importlib import metadata
from pathlib import Path

import click

from sim.errors import BadInput, RigError
from sim.support.columns import aligned
from sim.support.gated_output import unredacted

_NAMED = {
    "readme": "README.md",
    "code": "docs/architecture.md",
    "scenarios": "docs/reference/scenarios/README.md",
    "rules": "docs/reference/audit-rules.md",
    "contract": "compose/CONTRACT.md",
    "compose": "compose/README.md",
    "contributing": "CONTRIBUTING.md",
    "changelog": "CHANGELOG.md",
}
"""The pages that are not named after their file. A wheel installs the same paths below ``share/doc/sim``."""

_INSTALLED_README = "share/doc/sim/README.md"
_MOST_GUESSES = 5


@click.command()
@click.argument("page", required=False, metavar="[PAGE | RULE]")
def docs(*, page: str | None) -> None:
    """Print a page of the manual, or explain a rule of 'sim audit' or 'sim verify'. Without either: list the pages.

    For a RULE it prints what the rule finds, why that matters, the fix, and how to accept a finding.
    'sim docs rules' prints all rules.
    """
    folder = manual_folder()
    known = pages(folder)
    if page is None:
        click.echo("\n".join(aligned([(name, str(path)) for name, path in known.items()])))
        click.echo(f"\nsim docs PAGE prints one, and sim docs RULE explains a rule. The files are in {folder}")
    elif page in known:
        with unredacted():  # the logins in its examples are no secrets
            click.echo((folder / known[page]).read_text(encoding="utf-8"), nl=False)
    else:
        click.echo(_explain_rule(page, list(known)))


def _explain_rule(name: str, page_names: list[str]) -> str:
    """Returns a rule's explanation. ``name`` may also be the key of a cause, as reports print it."""
    from sim.checks.run_rules import RUN_RULES  # noqa: PLC0415
    from sim.report.explanation import explanation_text, run_rule_text  # noqa: PLC0415
    from sim.verify.causes.edits import EXPLAINED_BY  # noqa: PLC0415 - a page needs none of the checks
    from sim.verify.checks.rules import rules_by_name  # noqa: PLC0415

    if name in RUN_RULES:
        return run_rule_text(RUN_RULES[name])
    rules = rules_by_name()
    kind = name.partition("/")[0]
    if rule := rules.get(EXPLAINED_BY.get(kind, kind)):
        return explanation_text(rule)
    names = [*rules, *RUN_RULES, *page_names]
    wanted = name[:100].lower().replace("_", "-")
    similar = [*difflib.get_close_matches(wanted, names, cutoff=0.7), *(name for name in names if wanted in name)]
    guesses = ""
    if similar and wanted:
        guesses = f" Did you mean {', '.join(list(dict.fromkeys(similar))[:_MOST_GUESSES])}?"
    raise BadInput(
        f"There is no page or rule {name!r}.{guesses}",
        next_step="'sim docs' lists the pages, and 'sim docs rules' the rules",
    )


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
