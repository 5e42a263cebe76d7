"""``sim list``: lists every scenario with its claim and the section of the document that it tests."""

from __future__ import annotations

import json
import sys
from pathlib import Path

import click

from sim.cli import options
from sim.cli.runs.known_scenarios import known_scenarios, scenarios_option
from sim.cli.terminal.fitting import fit_to_terminal
from sim.documented.run.selection import select
from sim.scenario import Scenario
from sim.support.columns import aligned
from sim.topology.load import read_topology_file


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
        click.echo(json.dumps(list(map(_as_json, chosen)), indent=2, ensure_ascii=False))
        return
    rows = []
    for scenario in chosen:
        mark = " ▣" if scenario.exclusive else ""
        rows.append((scenario.name, f"[{scenario.section}] {scenario.claim}{mark}"))
    for (name, claim), line in zip(rows, aligned(rows), strict=True):
        is_too_long = fit_to_terminal(line, sys.stdout) != line
        click.echo(fit_to_terminal(f"{name}\n  {claim}", sys.stdout) if is_too_long else line)


def _as_json(scenario: Scenario) -> dict[str, object]:
    return {
        "name": scenario.name,
        "claim": scenario.claim,
        "section": scenario.section,
        "needs": list(scenario.needs),
        "requires": [required.what for required in scenario.requires],
        "product_claim": scenario.product_claim,
        "essential": scenario.essential,
        "undisturbed": scenario.exclusive,
        "source": scenario.source,
    }
