"""All generated pages of the reference."""

from __future__ import annotations

from sim.cli.app import cli
from sim.scenarios import SCENARIOS
from sim.verify.checks.rules import rule_groups
from tests.manual.commands import command_reference
from tests.manual.file_reference.files import reference_files
from tests.manual.python_api import api_reference
from tests.manual.rules import render_rule_reference
from tests.manual.scenario_table import render_scenarios


def generated_pages() -> dict[str, str]:
    """Path below ``docs/reference`` → content."""
    return {
        **reference_files(),
        "audit-rules.md": render_rule_reference(rule_groups()),
        "commands.md": command_reference(cli),
        "python-api.md": api_reference(),
        "scenarios/README.md": render_scenarios(SCENARIOS),
    }
