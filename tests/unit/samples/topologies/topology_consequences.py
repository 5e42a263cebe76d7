"""Everything that sim derives from a topology without a server: plans, renderings, forecasts, verdicts, a diagram."""

from __future__ import annotations

from sim.documented.capacity import scaling
from sim.documented.capacity.forecast import CapacityModel
from sim.documented.capacity.stations import deployments
from sim.documented.record import ContradictionRow
from sim.documented.render.compose import render_compose
from sim.documented.render.contract_page import render_contract
from sim.documented.render.documented import documented_images
from sim.documented.report.charts.platform_diagram import platform_diagram
from sim.documented.servers.planning.pods import build_plan
from sim.documented.topology.promises import given_up
from sim.faults.table import budgets
from sim.scenario import Evidence
from sim.scenarios import scenarios_for
from sim.topology.model import Topology
from sim.topology.plan.zones import zones
from tests.memory.images import fake_images
from tests.unit.documented.capacity.costs_sample import calibration
from tests.unit.samples.report_sample import sample_record
from tests.unit.samples.topologies.plan_sample import SUBNET, images


def derive_everything(topology: Topology) -> None:
    planned = build_plan(topology, "development", documented_images(topology), SUBNET)
    images_with_gateway = {**documented_images(topology), **images()} | {topology.gateway.name: images()["redis"]}
    build_plan(topology, "development", images_with_gateway, SUBNET)
    render_compose(planned, topology, initialised=False)
    render_contract(topology)
    platform_diagram(topology, sample_record(topology))
    zones(planned, topology.spread)
    documented_images(topology)
    given_up(topology)
    for budget in budgets(topology).values():
        budget.allows_eviction(1, ready=False)
    # A result that an earlier test left in the cache would be returned without reading the autoscaler's fields.
    scaling._settled.cache_clear()
    for environment in topology.environments:
        CapacityModel(deployments(topology, environment), calibration({"api-gateway": 0.001})).forecast(100, 1.0)
    for contradiction in topology.contradictions:
        ContradictionRow.of(contradiction)
    no_observations = Evidence((), topology, "development", fake_images(topology))
    for scenario in scenarios_for(topology).values():
        scenario.judge(no_observations)
