"""Renders the list of scenarios as a page of documentation."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import groupby

from sim.scenario import Scenario

HEADER = """\
# Scenarios

Written by `nox -s docs`; edit the scenarios, not this page. The number in brackets is the section
of the document that the scenario verifies. ◐ marks an assertion about the product itself, which a stand-in cannot
prove. ▣ marks a scenario that is sensitive to machine load and runs alone, even with `--jobs`.
"""


def render_scenarios(scenarios: Mapping[str, Scenario]) -> str:
    """Markdown: one table per group, in the order of a full run."""
    parts = [HEADER]
    for group, members in groupby(scenarios.values(), key=lambda scenario: scenario.group):
        rows = [_row(scenario) for scenario in members]
        parts.append(
            f"\n## {group} ({len(rows)})\n\n| scenario | assertion | needs |\n| --- | --- | --- |\n" + "".join(rows)
        )
    return "".join(parts)


def _row(scenario: Scenario) -> str:
    mark = (" ◐" if scenario.product_claim else "") + (" ▣" if scenario.exclusive else "")
    claim = scenario.claim.replace("|", "\\|")
    return f"| `{scenario.name}`{mark} | {claim} [{scenario.section}] | {', '.join(scenario.needs)} |\n"
