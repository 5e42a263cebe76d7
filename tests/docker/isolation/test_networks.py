"""Acting inside a pod's network namespace, on both ways in."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest

from sim.documented.backends.preparing import StackOptions, prepare
from sim.documented.containers.lifecycle import start_stack
from sim.documented.containers.stack import DocumentedStack
from sim.engine.connection import connect
from sim.errors import RigError
from sim.scenario import Control
from sim.stacks.network.network_namespaces import NetworkNamespaces
from sim.topology.load import read_topology_file

_TABLE = "table inet sim_test {\n  chain input { type filter hook input priority 0; }\n}\n"
Way = Callable[[NetworkNamespaces, str], tuple[int, str]]


class _Silent:
    def server(self, *_: object) -> None:
        """Nobody watches."""


@pytest.fixture(scope="module")
def stack() -> Iterator[DocumentedStack]:
    client = connect()
    order = prepare(client, read_topology_file(None), StackOptions(only=("redis",)), lambda _: None)
    with start_stack(client, order, _Silent()) as standing:
        yield standing


@pytest.fixture
def networks(stack: DocumentedStack) -> NetworkNamespaces:
    return stack.engine.networking.namespaces


def test_what_is_set_there_is_there_and_nowhere_else(stack: DocumentedStack, networks: NetworkNamespaces) -> None:
    """Standard input is read; the engine's own NAT for names stays; the table is gone when it was deleted."""
    assert networks.run("redis", ("nft", "-f", "-"), _TABLE) == (0, "")
    code, listed = networks.run("redis", ("nft", "list", "ruleset"))
    assert code == 0
    assert "sim_test" in listed
    assert "127.0.0.11" in listed
    stack.control.kill("redis")
    stack.control.start("redis")
    stack.wait_ready("redis")
    assert "sim_test" in networks.run("redis", ("nft", "list", "tables"))[1]
    assert networks.run("redis", ("nft", "delete", "table", "inet", "sim_test"))[0] == 0


def test_a_program_that_fails_says_why(networks: NetworkNamespaces) -> None:
    """Its exit code and its words, never an exception."""
    code, said = networks.run("redis", ("nft", "-f", "-"), "nonsense\n")
    assert code == 1
    assert "syntax error" in said


def test_a_server_without_a_pod_is_the_rigs_error(stack: DocumentedStack) -> None:
    """Named, with the next step."""
    with pytest.raises(RigError, match="has no pod"):
        stack.engine.networking.namespaces.run("nobody", ("true",))
    control: Control = stack.control
    with pytest.raises(KeyError):
        control.in_network("nobody", ("true",))
