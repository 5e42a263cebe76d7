"""Whose fault it is when a stack does not start."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from sim.documented.backends.preparing import StackOptions
from sim.documented.run.own_starts import failing_for_users_services
from sim.documented.run.workers.messages import CommandFailed
from sim.errors import MigrationFailed, NotReady, SimError
from sim.topology.load import read_topology_file

_REQUEST = SimpleNamespace(
    file=read_topology_file(None),
    options=StackOptions(images={"own": "own:1"}),
    planned=SimpleNamespace(
        servers=[SimpleNamespace(name="own-0", app="own"), SimpleNamespace(name="redis", app="redis")]
    ),
)


@pytest.mark.parametrize(
    ("error", "exit_code"),
    [
        (NotReady("own-0", 3, "exited, code 1", evidence="no such table"), 1),
        (MigrationFailed("own-0", "Its migration ended with 4.", evidence="no such table"), 1),
        (NotReady("redis", 3, "exited, code 1", evidence="no such table"), 3),
    ],
)
def test_only_a_service_of_the_users_fails_the_run(error: SimError, exit_code: int) -> None:
    with pytest.raises(SimError) as raised, failing_for_users_services(_REQUEST):
        raise error
    from_a_worker = CommandFailed.of(raised.value).error()
    assert (from_a_worker.exit_code, from_a_worker.evidence) == (exit_code, "no such table")
    assert error.what in from_a_worker.what
