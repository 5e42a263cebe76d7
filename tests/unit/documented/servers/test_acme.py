"""The ACME server joins a stack on request only, and Traefik then asks it for one certificate more."""

from __future__ import annotations

import json
import ssl
from pathlib import Path

import yaml

from sim.documented.servers.kinds import KINDS
from sim.stacks.saved.secrets import stack_secrets
from sim.topology.plan.zones import zones
from tests.unit.samples.topologies.plan_sample import file, packaged, plan
from tests.unit.samples.topologies.topology_variants import variant

_SERVER = "acme-server"
_HOST = "acme.dev.votredomaine.com"
_TWO = frozenset({"traefik", _SERVER})


def test_only_a_stack_that_is_asked_for_it_has_one() -> None:
    """By the scenarios that need it, or by name; every other server keeps its address."""
    usual, whole = plan(), plan(kinds=frozenset(KINDS))
    assert not usual.of_kind(_SERVER)
    assert not plan(only=("traefik",)).of_kind(_SERVER)
    assert plan(only=("traefik", _SERVER)).of_kind(_SERVER)
    assert all(whole.server(server.name).address == server.address for server in usual.servers)


def test_a_running_stack_without_it_leaves_its_scenarios_out() -> None:
    """``sim run edge --reuse`` tries the others."""
    assert not plan(only=("traefik",)).of_kind(_SERVER)
    assert plan(kinds=_TWO).of_kind(_SERVER)


def test_it_outlives_the_loss_of_any_zone() -> None:
    """It stands for a server on the Internet, and would forget Traefik's account."""
    found = zones(plan(kinds=_TWO), packaged().spread)
    assert _SERVER not in {name for servers in found.values() for name in servers}


def test_traefik_asks_it_for_the_certificate_of_one_more_host() -> None:
    """Which leads to Traefik on the pod network, so that the ACME server finds its proof there."""
    (traefik,), (server,) = (plan(kinds=_TWO).of_kind(kind) for kind in ("traefik", _SERVER))
    resolver = yaml.safe_load(file(traefik, "/etc/traefik/traefik.yaml"))["certificatesResolvers"]["acme"]["acme"]
    assert resolver["caServer"] == f"https://{server.aliases[-1]}:{server.port('acme').number}/dir"
    routers = yaml.safe_load(file(traefik, "/etc/traefik/dynamic/routes.yaml"))["http"]["routers"]
    more, own = routers["api-gateway-acme"], routers["api-gateway-websecure"]
    assert more["rule"] == own["rule"].replace("dev.votredomaine.com", _HOST)
    assert (more["tls"], more["middlewares"]) == ({"certResolver": "acme"}, own["middlewares"])
    assert server.facts["certified_host"] == _HOST
    assert _HOST in traefik.aliases
    assert _SERVER in traefik.after
    asked = json.loads(file(server, "/etc/pebble/config.json"))["pebble"]
    assert asked["httpPort"] == traefik.port("http").number


def test_without_it_traefik_is_configured_as_ever() -> None:
    (traefik,) = plan().of_kind("traefik")
    assert "acme" not in "".join(f.content for f in traefik.files)
    assert not any("acme" in name for name in (*traefik.aliases, *traefik.after))


def test_a_topology_without_tls_at_the_ingress_has_none() -> None:
    """Nobody would ask it for anything."""
    topology = variant(lambda data: data["ingress"].update(tlsTermination=False))
    assert not plan(topology, kinds=frozenset(KINDS)).of_kind(_SERVER)


def test_its_own_certificate_is_trusted_by_traefik_alone(tmp_path: Path) -> None:
    """Its private key is in no other server's files."""
    stack = plan(kinds=_TWO)
    secrets = stack_secrets(stack)
    (traefik,), (server,) = (stack.of_kind(kind) for kind in ("traefik", _SERVER))
    held, authority = secrets[server.facts["tls_secret"]], secrets[server.facts["tls_authority_secret"]]
    (tmp_path / "held.pem").write_text(held)
    ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_cert_chain(tmp_path / "held.pem")
    assert ssl.create_default_context(cadata=authority).get_ca_certs()
    assert "PRIVATE KEY" not in authority
    assert file(traefik, "/etc/traefik/acme-server.pem") == f"${{{server.facts['tls_authority_secret']}}}"
    assert not any(server.facts["tls_secret"] in f.content for f in traefik.files)
