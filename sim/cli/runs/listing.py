"""``sim list``: lists every scenario with its claim and the section of the document that it tests."""

from __future__ import annotations

import json
import sys
from pathlib import Path

import click

from sim.backends.preparing import read_topology_file
from sim.cli import options
from sim.cli.runs.known_scenarios import known_scenarios, scenarios_option
from sim.cli.terminal.fitting import fit_to_terminal
from sim.run.selection import select


@click.command("list")
@click.argument("patterns", nargs=-1, metavar="[PATTERN]…")
@scenarios_option
@options.topology_option
@options.json_option
def list_scenarios(*, patterns: tuple[str, ...], topology_path: Path | None, as_json: bool) -> None:
    """List scenarios, all or those that match. ▣ marks those that run alone, even with sim run --jobs."""
    topology = read_topology_file(topology_path).topology if topology_path else None
    chosen = select(known_scenarios(topology), patterns)
    if as_json:
        rows = [
            {
                "name": s.name,
                "claim": s.claim,
                "section": s.section,
                "needs": list(s.needs),
                "requires": [required.what for required in s.requires],
                "product_claim": s.product_claim,
                "essential": s.essential,
                "undisturbed": s.exclusive,
                "source": s.source,
            }
            for s in chosen
        ]
        click.echo(json.dumps(rows, indent=2, ensure_ascii=False))
        return
    width = max(len(s.name) for s in chosen)
    for s in chosen:
        claim = f"[{s.section}] {s.claim}{' ▣' if s.exclusive else ''}"
        line = f"{s.name:<{width}}  {claim}"
        if fit_to_terminal(line, sys.stdout) != line:  # too long for the terminal
            line = fit_to_terminal(f"{s.name}\n  {claim}", sys.stdout)
        click.echo(line)
