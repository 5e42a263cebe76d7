"""Jaeger in a plan: the documented image or the stand-in, and services that send spans only if it runs."""

from __future__ import annotations

import yaml

from sim.documented.servers.jaeger.plan import otlp_endpoint
from tests.unit.samples.topologies.plan_sample import draft, file, plan
from tests.unit.samples.topologies.topology_variants import variant


def test_documented_jaeger_image_is_configured_with_port_and_trace_limit() -> None:
    (server,) = plan().of_kind("jaeger")
    configuration = yaml.safe_load(file(server, "/etc/jaeger/config.yaml"))
    assert (
        configuration["receivers"]["otlp"]["protocols"]["http"]["endpoint"] == f"0.0.0.0:{server.port('otlp').number}"
    )
    assert configuration["extensions"]["jaeger_storage"]["backends"]["memory"]["memory"]["max_traces"] > 0
    assert [departure.settings for departure in plan().departures if departure.server == "jaeger"] == [("*",)]


def test_jaeger_stand_in_is_reported_as_a_deviation() -> None:
    stack = plan(jaeger=("trace-store", "1.0.0"))
    (server,) = stack.of_kind("jaeger")
    assert server.command[:3] == ("python3", "-m", "sim.services.trace_store")
    assert server.confined
    assert any(d.server == "jaeger" and "in place of Jaeger" in d.what for d in stack.departures)


def test_services_send_spans_only_if_the_stack_has_jaeger() -> None:
    """Topologies of earlier versions have no entry for it."""
    earlier = variant(lambda data: data.pop("servers"))
    assert otlp_endpoint(draft()) == "http://jaeger.monitoring.svc.cluster.local:4318"
    assert otlp_endpoint(draft(earlier)) == ""
    assert not plan(earlier).of_kind("jaeger")
    for stack, traced in ((plan(), True), (plan(only=("orders", "jaeger")), True), (plan(only=("orders",)), False)):
        assert ("OTEL_EXPORTER_OTLP_ENDPOINT" in stack.server("orders-service").environment) is traced
