"""Traefik's configuration from the topology, its certificate, and its own error responses."""

from __future__ import annotations

import socket
import ssl
import threading
from pathlib import Path

import pytest
import yaml

from sim.documented.servers.traefik.answers import GATEWAY, NOBODY, OWN_ANSWERS, answered_by
from sim.errors import BadInput
from sim.servers.protocols.http_protocol import HttpReply
from sim.servers.traefik.certificate import authority_of, issue
from sim.stacks.saved.secrets import stack_secrets
from sim.topology.model import Topology
from sim.topology.plan.model import ServerSpec
from tests.unit.samples.topologies.plan_sample import edited, file, packaged, plan
from tests.unit.samples.topologies.topology_variants import variant

_ROUTES, _STATIC, _CERTIFICATE = (
    f"/etc/traefik/{name}.yaml" for name in ("dynamic/routes", "traefik", "dynamic/certificate")
)


def _traefik(topology: Topology | None = None, environment: str = "development") -> ServerSpec:
    (found,) = plan(topology, environment).of_kind("traefik")
    return found


def test_host_of_the_environment_is_routed_to_every_gateway_pod() -> None:
    """HTTPS requests pass all middlewares; plain HTTP is only redirected."""
    http = yaml.safe_load(file(_traefik(environment="production"), _ROUTES))["http"]
    secure, plain = http["routers"]["api-gateway-websecure"], http["routers"]["api-gateway-web"]
    assert secure["rule"] == plain["rule"]
    assert secure["rule"].startswith("Host(`www.votredomaine.com`) && (Path(`/`) || PathPrefix(`/api`)")
    assert (secure["middlewares"], plain["middlewares"]) == (["rate-limit", "circuit-breaker"], ["https-redirect"])
    balancer = http["services"]["api-gateway"]["loadBalancer"]
    pods = plan(environment="production").of_kind("gateway")
    assert [server["url"] for server in balancer["servers"]] == [f"http://{pod.aliases[-1]}:8100" for pod in pods]
    assert balancer["healthCheck"]["path"] == packaged().gateway.health_path


def test_optional_ingress_parts_that_the_topology_omits_are_not_configured() -> None:
    ingress = {
        "rate_limit": None,
        "circuit_breaker": False,
        "https_redirect": False,
        "health_checks": False,
        "paths": (),
    }
    http = yaml.safe_load(file(_traefik(edited(ingress=ingress)), _ROUTES))["http"]
    assert "middlewares" not in http
    (router,) = http["routers"].values()
    assert (router["rule"], router["entryPoints"]) == ("Host(`dev.votredomaine.com`)", ["websecure"])
    assert "healthCheck" not in http["services"]["api-gateway"]["loadBalancer"]


def test_gateway_trusts_traefiks_address_only_if_the_stack_has_traefik() -> None:
    """In a smaller stack another server may have that address."""
    stack_plan = plan()
    (gateway,), (traefik,) = stack_plan.of_kind("gateway"), stack_plan.of_kind("traefik")
    assert gateway.environment["TRUSTED_PROXIES"].split(",")[1:] == [f"{traefik.address}/32"]
    (only_gateway,) = plan(only=("gateway",)).of_kind("gateway")
    assert "," not in only_gateway.environment["TRUSTED_PROXIES"]


def test_topology_without_servers_has_no_traefik() -> None:
    """As in earlier versions. A topology with Traefik but without an ingress is bad input."""
    without = variant(lambda data: data.pop("servers"))
    assert not plan(without).of_kind("traefik")
    with pytest.raises(BadInput, match=r"servers\.traefik: expected an 'ingress'"):
        variant(lambda data: data.pop("ingress"))


def test_traefik_serves_metrics_on_the_port_that_prometheus_scrapes() -> None:
    port = next(job.port for job in packaged().monitoring.prometheus.scrape_jobs if job.target == "ingress")
    assert yaml.safe_load(file(_traefik(), _STATIC))["entryPoints"]["traefik"]["address"] == f":{port}"
    assert _traefik().port("metrics").number == port
    prometheus = yaml.safe_load(file(plan().server("prometheus-0"), "/etc/prometheus/prometheus.yml"))
    (job,) = (job for job in prometheus["scrape_configs"] if job["job_name"] == "traefik")
    assert job["static_configs"] == [{"targets": [f"traefik.traefik.svc.cluster.local:{port}"]}]


def test_certificate_is_valid_only_for_its_host_and_its_own_authority(tmp_path: Path) -> None:
    stack_plan = plan(only=("traefik",))
    secrets = stack_secrets(stack_plan)
    (spec,) = stack_plan.of_kind("traefik")
    text = file(spec, _CERTIFICATE).replace("${TRAEFIK_CERTIFICATE}", secrets["TRAEFIK_CERTIFICATE"])
    (held,) = yaml.safe_load(text)["tls"]["certificates"]
    (tmp_path / "held.pem").write_text(held["certFile"])
    served = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    served.load_cert_chain(tmp_path / "held.pem")
    authority = authority_of(secrets["TRAEFIK_CERTIFICATE"])
    assert "PRIVATE KEY" not in authority
    assert _tls_error(served, authority, spec.facts["host"]) == ""
    assert "certificate is not valid for 'shop.example.com'" in _tls_error(served, authority, "shop.example.com")
    assert "certificate" in _tls_error(served, authority_of(issue(spec.facts["host"])), spec.facts["host"])


def _tls_error(served: ssl.SSLContext, authority: str, host: str) -> str:
    """Why a client that trusts ``authority`` refuses the certificate for ``host``; empty if it accepts it."""
    near, far = socket.socketpair()

    def serve() -> None:
        with far:
            try:
                served.wrap_socket(far, server_side=True).close()
            except OSError:
                return

    server = threading.Thread(target=serve)
    server.start()
    try:
        with near, ssl.create_default_context(cadata=authority).wrap_socket(near, server_hostname=host):
            return ""
    except ssl.SSLCertVerificationError as error:
        return str(error)
    finally:
        server.join()


def test_responses_of_traefik_and_of_the_gateway_are_distinguished() -> None:
    """By status and text: the gateway's errors are JSON documents."""
    for who, (status, body) in OWN_ANSWERS.items():
        assert answered_by(HttpReply(status, 0.0, body=body)) == who
    assert answered_by(HttpReply(503, 0.0, body=b'{"status": 503}')) == GATEWAY
    assert answered_by(HttpReply(0, 0.0)) == NOBODY


@pytest.mark.parametrize(("version", "deletes"), [("3.7.1", False), ("3.7.12", True), ("3.8.0", True), ("3", True)])
def test_alias_headers_are_deleted_where_traefik_can_and_else_the_report_says_so(
    version: str, *, deletes: bool
) -> None:
    planned = plan(traefik=("traefik", version))
    (traefik,) = planned.of_kind("traefik")
    entry_points = yaml.safe_load(file(traefik, _STATIC))["entryPoints"].values()
    assert {each.get("http") == {"aliasHeadersStrategy": "delete"} for each in entry_points} == {deletes}
    assert any("aliasHeadersStrategy" in each.reason for each in planned.departures) is not deletes
