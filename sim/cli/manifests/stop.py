"""``sim down --keep-data``: stops stacks of manifests, so that ``sim up`` can resume them."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

import click

from sim.cli.manifests.up import print_note
from sim.cli.terminal.consent import require_consent
from sim.cli.terminal.spinner import spinner
from sim.develop.resuming import stop_keeping_data
from sim.errors import BadInput
from sim.stacks.saved import cluster_state


def stop_stacks(names: Sequence[str], *, yes: bool) -> None:
    if others := [name for name in names if not cluster_state.has_manifests(name)]:
        what = f"--keep-data is for a stack of sim up PATH, and {others[0]} is none. Nothing was stopped."
        raise BadInput(what, next_step="sim snapshot save FILE, then sim down")
    for name in names:
        with spinner(f"stopping stack {name}"):
            stop_keeping_data(name, print_note, partial(require_consent, "Stopping it", yes=yes))
        click.echo(f"stack {name} is stopped, with its data. Resume it: sim up --stack {name}")
