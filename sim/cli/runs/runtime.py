"""The option ``--runtime`` of ``sim run`` and ``sim drill``."""

from __future__ import annotations

import click

from sim.cli.loading import loading
from sim.errors import BadInput


def _require_known(_context: click.Context, _option: click.Parameter, name: str) -> str:
    with loading():
        from sim.documented.backends.table import runtimes  # noqa: PLC0415 - not for --help

    if name not in runtimes():
        raise BadInput(f"There is no runtime {name!r}.", next_step=f"--runtime {' or '.join(runtimes())}")
    return name


runtime_option = click.option(
    "--runtime",
    metavar="NAME",
    default="docker",
    hidden=True,  # sim itself has one runtime; the tests add their models
    callback=_require_known,
)
