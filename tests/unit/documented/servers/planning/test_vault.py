"""The secrets store: when it is part of a stack, how it starts, and what it holds."""

from __future__ import annotations

import pytest

from sim.documented.backends.preparing import StackOptions, check_names, complete_plan
from sim.documented.servers.planning.pods import build_plan, secret_names_of
from sim.documented.servers.vault.entries import entries, login_secret, operator_secret
from sim.errors import BadInput
from sim.topology.load import TopologyFile
from tests.unit.samples.topologies.plan_sample import SUBNET, file, images, packaged, plan
from tests.unit.samples.topologies.topology_variants import variant

_FILE = TopologyFile("", packaged())


def _names(**options: object) -> set[str]:
    return {server.name for server in check_names(_FILE, StackOptions(**options)).servers}  # type: ignore[arg-type]


def test_it_runs_on_request_only() -> None:
    """By ``--with``, by ``--only``, for a scenario that needs it; the other servers stay what they are."""
    assert _names(also=("vault",)) == {*_names(), "vault"}
    assert _names(only=("auth",), also=("vault",)) == {*_names(only=("auth",)), "vault"}
    assert _names(only=("vault",)) == _names(kinds=frozenset({"vault"})) == {"vault"}
    more = build_plan(packaged(), "development", images(), SUBNET, also=("vault",))
    assert [server for server in more.servers if server.name != "vault"] == list(plan().servers)
    assert complete_plan(_FILE, "development").of_kind("vault")


def test_an_unknown_name_is_refused() -> None:
    """With the one that was meant."""
    with pytest.raises(BadInput, match="valt") as caught:
        _names(also=("valt",))
    assert "vault" in caught.value.next_step


def test_a_topology_without_it_has_none() -> None:
    """As all had before there was one."""
    topology = variant(lambda data: data["security"]["externalSecrets"].pop("vault"))
    assert not complete_plan(TopologyFile("", topology), "development").of_kind("vault")


def test_each_service_may_read_every_credential_that_it_is_given() -> None:
    """And nothing more than that: the store's policies and the pods' environments say the same."""
    held = entries(packaged())
    for server in plan().servers:
        if server.kind in {"gateway", "service"}:
            readable = {secret for entry in held if server.app in entry.readers for secret in entry.secrets}
            own = {value for key, value in server.facts.items() if key.endswith("_secret")}
            assert readable | own == secret_names_of(server) | own, server.app


def test_nobody_reads_a_root_password() -> None:
    """Neither by its own entry nor beside another password."""
    for entry in entries(packaged()):
        if any("ROOT" in secret for secret in entry.secrets):
            assert entry.readers == ()


def test_its_secrets_are_the_stacks() -> None:
    """Those that it holds, a login for each service, and the operator's token; none of them in its files."""
    (vault,) = plan(only=("vault",)).servers
    needed = secret_names_of(vault)
    assert {operator_secret("vault"), login_secret("orders-service"), "ORDERS_SERVICE_MYSQL_PASSWORD"} <= needed
    assert "${" not in file(vault, "/etc/vault/server.hcl")


@pytest.mark.parametrize(("software", "program", "audited"), [("vault", "vault", False), ("openbao", "bao", True)])
def test_it_starts_as_what_it_is(software: str, program: str, audited: bool) -> None:
    """OpenBao takes its audit device from the configuration, and is reported as what it is."""
    planned = plan(only=("vault",), vault=(software, "1.0"))
    (vault,) = planned.servers
    assert f"exec {program} server" in vault.command[-1]
    assert ('audit "file"' in file(vault, "/etc/vault/server.hcl")) is audited
    assert any("in place of Vault" in departure.what for departure in planned.departures) is audited
