"""Generated files in the repository are up to date; ``nox -s docs`` regenerates them."""

from __future__ import annotations

from pathlib import Path

from scenarios import SCENARIOS
from sim.backends.preparing import StackOptions, planner, read_topology_file
from sim.cli.app import cli
from sim.cli.reference import command_reference
from sim.manifests.render.compose import project_subnet, render_compose
from sim.manifests.render.contract_page import render_contract
from sim.manifests.render.documented import documented_images
from sim.report.explanation import render_rule_reference
from sim.report.file_reference.files import reference_files
from sim.report.scenario_table import render_scenarios
from sim.services.contract.environment import EVERY_SERVICE
from sim.services.contract.events import EVENTS
from sim.services.contract.queues import service_queues
from sim.services.contract.signals import SERVICE_SIGNALS
from sim.verify.checks.rules import rule_groups

ROOT = Path(__file__).parents[2]


def test_committed_compose_file_is_up_to_date() -> None:
    document = read_topology_file(None)
    subnet = project_subnet(document.topology, "development")
    plan = planner(document, StackOptions(), documented_images(document.topology))(subnet)
    assert (ROOT / "compose" / "compose.yaml").read_text() == render_compose(plan, document.topology, initialised=False)


def test_committed_contract_page_is_up_to_date() -> None:
    topology = read_topology_file(None).topology
    assert (ROOT / "compose" / "CONTRACT.md").read_text() == render_contract(topology)


def test_contract_page_lists_every_service_event_queue_variable_and_signal() -> None:
    topology = read_topology_file(None).topology
    page = render_contract(topology)
    deployments = {key: service.name for key, service in topology.services.items()}
    named = (
        *deployments.values(),
        *(event.name for event in EVENTS),
        *(queue.name for queue in service_queues(deployments)),
        *EVERY_SERVICE,
        *SERVICE_SIGNALS.values(),
    )
    assert not [name for name in named if f"`{name}`" not in page]


def test_committed_field_references_and_schemas_are_up_to_date() -> None:
    for name, content in reference_files().items():
        assert (ROOT / "docs/reference" / name).read_text() == content, name


def test_committed_scenario_table_is_up_to_date() -> None:
    assert (ROOT / "docs/reference/scenarios/README.md").read_text() == render_scenarios(SCENARIOS)


def test_committed_audit_rules_are_up_to_date() -> None:
    assert (ROOT / "docs/reference/audit-rules.md").read_text() == render_rule_reference(rule_groups())


def test_committed_command_reference_is_up_to_date() -> None:
    assert (ROOT / "docs/reference/commands.md").read_text() == command_reference(cli)
