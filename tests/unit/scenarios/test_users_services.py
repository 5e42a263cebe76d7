"""Which journeys and scenarios a topology gets for the user's services."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from sim.scenarios.table import possible_scenarios

from sim.documented.journeys.declared import journeys_left_to_manifests, journeys_of, journeys_through
from sim.documented.journeys.hosts import Destination, Hosts
from sim.errors import BadInput
from sim.scenarios import SCENARIOS, scenarios_for
from sim.topology.load import parse_topology
from sim.topology.model import Topology
from sim.topology.programs import with_images

_HTTP = {"image": "own", "transport": "http", "httpPort": 8000}


@pytest.fixture(autouse=True)
def _in_a_project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("SIM_PROJECT", raising=False)


def _topology(**services: object) -> Topology:
    return parse_topology(f"schema: 1\nextends: ecommerce\nservices: {json.dumps(services)}", "topology.yaml")


def _settings(url: str, before: str = "", more: str = "") -> None:
    journey = f'[[journeys]]\nname = "mine"\nwrite = {{url = "{url}", body = "{{id}}"}}\n{more}'
    Path("sim.toml").write_text(f"{before}\n{journey}")


def _essential(topology: Topology) -> set[str]:
    return {name for name, scenario in scenarios_for(topology).items() if scenario.essential}


def _skipped(topology: Topology) -> set[str]:
    scenarios = scenarios_for(topology).values()
    return {one.name for one in scenarios if any("contract at" in required.what for required in one.requires)}


@pytest.mark.parametrize(
    ("url", "destination"),
    [
        ("http://contacts/x", ("contacts", "http", "contacts")),
        ("http://contacts-service.e-commerce-dev.svc.cluster.local:8000/x", ("contacts", "http", "contacts")),
        ("http://contacts-service:9000/x", ("contacts", "admin", "contacts")),
        ("http://api-gateway/api/contacts/7", ("gateway", "http", "contacts")),
        ("http://orders-service/api/orders", ("gateway", "http", "orders")),
    ],
)
def test_a_url_leads_to_a_service_or_through_the_gateway(url: str, destination: tuple[str, str, str]) -> None:
    hosts = Hosts(_topology(contacts={**_HTTP, "ports": {"admin": 9000}}))
    assert hosts.destination_of(url) == Destination(*destination)


@pytest.mark.parametrize(
    ("url", "more", "line", "nearest"),
    [
        ("http://contact-service/x", "", 4, "contacts-service"),
        ("http://gateway/api/contact", "", 4, "/api/contacts"),
        ("http://contacts:81/x", "", 4, "contacts-service:8000"),
        ("http://contacts/x", 'setup = {workload = "ordres", command = ["true"]}', 5, "orders"),
        ("http://contacts/x", 'headers = {Key = "{secret.auht/JWT_SECRET}"}', 5, "auth"),
    ],
)
def test_a_name_that_the_topology_lacks_is_bad_input(url: str, more: str, line: int, nearest: str) -> None:
    _settings(url, more=more)
    with pytest.raises(BadInput, match=rf"sim.toml:{line}: journey 'mine'") as raised:
        scenarios_for(_topology(contacts=_HTTP))
    assert raised.value.next_step == nearest


def test_the_journeys_of_a_project_with_manifests_may_be_for_those() -> None:
    _settings("http://orders.shop/orders", before='deployments = {shop = {paths = ["."]}}')
    assert journeys_left_to_manifests(_topology()) == ["mine"]
    assert scenarios_for(_topology()).keys() == SCENARIOS.keys()


def test_a_stored_run_is_judged_whatever_the_settings_here_are() -> None:
    _settings("http://nowhere/x")
    assert {"failover/service-contacts", "isolation/service-gateway"} <= possible_scenarios(_topology()).keys()


def test_a_topologys_drill_is_a_journey_through_the_gateway() -> None:
    drill = {"write": {"path": "/api/contacts", "body": '{"id": "${id}"}'}, "read": "/api/contacts/${id}"}
    ((found),) = journeys_through(_topology(contacts={**_HTTP, "drill": drill}), "contacts")
    write, read = found.journey.write, found.journey.read
    assert (write.method, write.url, write.body) == ("POST", "http://api-gateway/api/contacts", '{"id": "{id}"}')
    assert (read.url, read.shows_by_status) == ("http://api-gateway/api/contacts/{id}", True)


def test_the_contracts_journeys_are_only_for_programs_that_keep_it() -> None:
    assert [one.journey.name for one in journeys_through(_topology(), "deliveries")] == ["orders"]
    with_own_login = {one.service for one in journeys_of(_topology(auth=_HTTP))}
    assert with_own_login == {"contacts", "newsletters"}


def test_a_worker_and_a_service_that_is_called_get_the_journeys_that_may_pass_them() -> None:
    _settings("http://contacts/x")
    topology = _topology(
        contacts={**_HTTP, "dependsOn": ["called"]},
        called={**_HTTP, "name": "called"},
        apart={**_HTTP, "name": "apart"},
        mailer={"name": "mailer", "image": "own", "transport": "none"},
    )
    counts = {key: len(journeys_through(topology, key)) for key in ("called", "mailer", "apart")}
    assert counts == {"called": 1, "mailer": 1, "apart": 0}
    unmet = [one for one in scenarios_for(topology)["failover/service-apart"].requires if not one.is_met(topology)]
    assert [(one.what, one.not_checked) for one in unmet] == [("a journey through apart", None)]


def test_the_main_job_tests_no_stand_in_by_itself() -> None:
    assert not {name for name in _essential(_topology()) if name.startswith(("contract/", "platform/"))}
    assert _essential(_topology()) == {name for name, scenario in SCENARIOS.items() if scenario.essential}


def test_a_service_with_other_routes_adds_its_scenarios_and_takes_none_away() -> None:
    topology = _topology(contacts=_HTTP)
    assert _essential(topology) - _essential(_topology()) == {"isolation/service-contacts", "failover/service-contacts"}
    assert not _essential(topology) & _skipped(topology)
    assert "throughput/checkouts" in _skipped(_topology(products=_HTTP))


def test_an_image_that_keeps_the_contract_also_gets_the_scenarios_that_call_it() -> None:
    added = _essential(with_images(_topology(), {"questions-service": "own"})) - _essential(_topology())
    assert {"contract/questions", "platform/questions", "isolation/tokens-roles", "failover/service-questions"} <= added
    assert not {"contract/orders", "platform/last-items", "platform/bad-messages"} & added
