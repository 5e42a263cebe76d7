"""Fail2Ban as a sidecar of Traefik: its plan, its configuration from the topology, and its client."""

from __future__ import annotations

from collections.abc import Callable
from configparser import ConfigParser
from typing import Any

import pytest

from sim.documented.servers.fail2ban.client import Fail2BanServer
from sim.documented.servers.fail2ban.connect import Bans
from sim.documented.servers.fail2ban.plan import JAILS
from sim.documented.servers.planning.budget import expected_memory_bytes
from sim.errors import BadInput, Unreachable
from sim.topology.cluster import Ban
from sim.topology.plan.cluster import cluster_of, node_address
from sim.topology.plan.zones import zones
from tests.unit.samples.topologies.plan_sample import edited, file, packaged, plan
from tests.unit.samples.topologies.topology_variants import variant


def test_fail2ban_shares_pod_address_and_folder_with_traefik() -> None:
    """Network policies and zones see one pod."""
    stack = plan()
    (fail2ban,), (traefik,) = stack.of_kind("fail2ban"), stack.of_kind("traefik")
    assert (fail2ban.pod, fail2ban.address) == (traefik.name, traefik.address)
    assert fail2ban.shared_path == traefik.shared_path
    assert fail2ban.capabilities == ("NET_ADMIN",)
    assert [pod.name for pod in cluster_of(stack).pods if traefik.address in pod.addresses] == [traefik.name]
    assert any({fail2ban.name, traefik.name} <= set(zone) for zone in zones(stack, packaged().spread).values())


def test_each_ban_in_the_topology_is_an_enabled_jail() -> None:
    ban = Ban.model_validate(
        {"name": "probes", "status": 403, "path": "/api/v1.0", "maxRetry": 3, "findTime": "90s", "banTime": "1h"}
    )
    topology = edited(ingress={"bans": (ban,)})
    jails = ConfigParser(interpolation=None)
    jails.read_string(file(plan(topology).of_kind("fail2ban")[0], JAILS))
    found = jails["probes"]
    assert (found["maxretry"], found["findtime"], found["bantime"]) == ("3", "90", "3600")
    assert found["filter"] == r'traefik-access[status="403", path="/api/v1\.0"]'
    assert found["port"] == "8443,8000"
    assert [name for name in jails.sections() if jails[name].getboolean("enabled")] == ["probes"]


def test_fail2ban_never_bans_the_host() -> None:
    """All of the host's clients share one address."""
    stack = plan()
    assert f"ignoreip = {node_address(stack.subnet)}/32\n" in file(stack.of_kind("fail2ban")[0], JAILS)


def test_without_fail2ban_traefik_has_no_shared_log_folder() -> None:
    """That is so in a partial stack, and with a topology of an earlier version."""
    for stack in (plan(only=("traefik",)), plan(variant(lambda data: data["servers"].pop("fail2ban")))):
        (traefik,) = stack.of_kind("traefik")
        assert traefik.command[0] == "traefik"
        assert traefik.shared_path is None
        assert not stack.of_kind("fail2ban")


def test_fail2ban_alone_brings_traefik() -> None:
    """It runs in Traefik's pod."""
    stack = plan(only=("fail2ban",))
    assert stack.of_kind("traefik")
    assert expected_memory_bytes(stack.server("fail2ban")) < 40 * 2**20


@pytest.mark.parametrize(
    ("edit", "message"),
    [
        (lambda data: data["servers"].pop("traefik"), r"servers\.fail2ban: expected 'traefik' among the servers"),
        (lambda data: data["ingress"].pop("bans"), r"servers\.fail2ban: expected 'bans' in 'ingress'"),
        (lambda data: data["ingress"]["bans"].append(data["ingress"]["bans"][0]), r"ingress\.bans\[3\]\.name"),
        (lambda data: data["ingress"]["bans"][0].update(path="api"), r"ingress\.bans\[0\]\.path"),
        (lambda data: data["servers"]["traefik"].pop("port"), r"servers\.traefik: expected a 'port'"),
    ],
)
def test_inconsistent_fail2ban_topology_is_bad_input(edit: Callable[[Any], object], message: str) -> None:
    with pytest.raises(BadInput, match=message):
        variant(edit)


def test_client_parses_bans_and_reports_fail2ban_errors() -> None:
    """Fail2Ban prints its bans as a Python literal."""
    answers = {"banned": "[{'logins': ['10.1.2.3']}, {'scans': []}]\n", "get": "600\n"}
    server = Fail2BanServer(
        "fail2ban", lambda argv: (0, answers[argv[1]]) if argv[1] in answers else (255, "no server")
    )
    assert server.banned() == {"logins": ("10.1.2.3",), "scans": ()}
    assert server.ban_time_s("logins") == 600
    assert Bans(server).read() == {"ban 10.1.2.3": "logins"}
    with pytest.raises(Unreachable) as caught:
        server.start_over()
    assert caught.value.evidence == "no server"
