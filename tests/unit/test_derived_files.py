"""Generated files in the repository are up to date; ``nox -s docs`` regenerates them."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.documented.backends.preparing import StackOptions, planner
from sim.documented.render.compose import project_subnet, render_compose
from sim.documented.render.contract_page import render_contract
from sim.documented.render.documented import documented_images
from sim.services.contract.environment import EVERY_SERVICE
from sim.services.contract.events import EVENTS
from sim.services.contract.queues import service_queues
from sim.services.contract.signals import SERVICE_SIGNALS
from sim.topology.load import read_topology_file
from tests.manual.pages import generated_pages
from tests.manual.thresholds.filling import REFERENCE, filled
from tests.manual.thresholds.phrases import PHRASES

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


def test_committed_pages_of_the_reference_are_up_to_date() -> None:
    for name, content in generated_pages().items():
        assert (REFERENCE / name).read_text() == content, name


@pytest.mark.parametrize("name", PHRASES)
def test_thresholds_in_the_reference_are_those_of_the_code(name: str) -> None:
    page = (REFERENCE / name).read_text()
    assert page == filled(page, PHRASES[name])


def test_a_changed_threshold_is_written_across_a_line_break_and_nowhere_else() -> None:
    page = "It waits 5 s. It sends at most 9 writes\nin 2.5 s, or 9 reads."
    expected = "It waits 5 s. It sends at most 1,200 writes\nin 3 s, or 9 reads."
    assert filled(page, ["at most 1,200 writes in 3 s"]) == expected


@pytest.mark.parametrize("page", ["It sends up to 9 writes.", "at most 9 writes, or at most 5 writes"])
def test_a_phrase_that_a_page_does_not_have_once_is_refused(page: str) -> None:
    with pytest.raises(LookupError, match="at most 7 writes"):
        filled(page, ["at most 7 writes"])
