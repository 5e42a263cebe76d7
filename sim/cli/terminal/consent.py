"""Asks before a command may lose a developer's data."""

from __future__ import annotations

import sys
from collections.abc import Sequence

import click

from sim.cli.terminal.spinner import pausing_spinner
from sim.errors import BadInput
from sim.report.printable import one_line
from sim.support.wrapping import wrapped

yes_option = click.option("--yes", is_flag=True, help="Do not ask when a stack may lose data.")


def require_consent(action: str, risks: Sequence[str], *, yes: bool, consent: str = "--yes") -> None:
    """Asks the user whether to take these risks. Raises BadInput without a terminal, or if the answer is no."""
    if yes or not risks:
        return
    warning = "\n".join([f"{action} may lose data:", *(wrapped(one_line(risk), "  ", "    ") for risk in risks)])
    if not sys.stdin.isatty():
        raise BadInput(f"{warning}\nNothing was changed.", next_step=f"add {consent}")
    with pausing_spinner():
        click.echo(warning, err=True)
        if not click.confirm("Continue?", err=True):
            raise BadInput("Nothing was changed.")
