"""What the drills rely on, on a real server of every drilled kind. ``unit/servers/test_contract.py`` has the rest."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace

import pytest

from sim.clock import SystemClock
from sim.errors import Refused, SimError
from sim.history import Outcome
from sim.servers.discovered.container import Container, Value
from sim.servers.discovered.login import Login
from sim.servers.endpoint import Endpoint
from sim.servers.stores import STORES
from sim.support.waiting import poll
from tests.docker.builds.single_server import output_of, started
from tests.docker.deadlines import DEADLINE_S
from tests.docker.server_samples import PASSWORD, SAMPLES


def _write(ledger, entry):
    def is_acknowledged(written):
        return written.outcome is Outcome.OK

    written = poll(
        lambda: ledger.write(entry), SystemClock(), deadline_s=DEADLINE_S, satisfied=is_acknowledged, poll_s=0.5
    )
    assert is_acknowledged(written), written.message


@pytest.fixture(scope="module", params=[name for name, store in STORES.items() if store.ledger])
def server(request):
    """Its kind, its container, and a login that has worked."""
    store = STORES[request.param]
    image, _, variables, arguments = SAMPLES[store.name]
    published = {"network_mode": "bridge", "ports": {store.port: ("127.0.0.1", None)}}
    with started(image, environment=variables, command=arguments or None, **published) as container:

        def route():
            container.reload()
            return Endpoint("127.0.0.1", int(container.ports[f"{store.port}/tcp"][0]["HostPort"]))

        texts = {name: Value(text) for name, text in variables.items()}
        account = store.credentials(Container("server", image, variables=texts, words=tuple(map(Value, arguments))))
        login = Login(store.name, route, account, SystemClock(), queue_type="classic")
        with closing(store.ledger.access.open(login, "first")) as ledger:
            _write(ledger, "one")
        yield store, container, login


def test_a_ledger_has_its_own_entries_until_it_is_cleared(server):
    store, _, login = server
    with closing(store.ledger.access.open(login, "own")) as ledger:
        _write(ledger, "two")
        _write(ledger, "three")
        assert ledger.inventory() == {"two": True, "three": True}
        ledger.clear()
        assert ledger.inventory() == {}
        _write(ledger, "four")
        assert ledger.inventory() == {"four": True}


def test_a_single_server_is_no_replica_and_tells_no_password(server):
    store, _, login = server
    access = store.ledger.access

    assert not (access.is_replica and access.is_replica(login))
    assert PASSWORD not in str(access.settings(login) if access.settings else access.log_in(login))


def test_its_process_has_a_name_by_which_it_is_recognised(server):
    store, container, _ = server
    names = output_of(container, "sh", "-c", "cat /proc/[0-9]*/comm 2>/dev/null; true").split()
    assert set(names) & set(store.inspection.programs)


def test_a_wrong_password_writes_nothing_and_is_no_damage(server):
    store, _, login = server
    wrong = Value("another")
    account = replace(login.account, password=wrong, root_password=wrong)
    with closing(store.ledger.access.open(replace(login, account=account), "first")) as ledger:
        assert ledger.write("two").outcome is Outcome.FAILED
        with pytest.raises(SimError) as error:
            ledger.inventory()

    assert not (isinstance(error.value, Refused) and store.ledger.access.shows_damage(error.value))


def test_a_ledger_connects_again_and_finds_its_entries_after_a_restart(server):
    store, container, login = server
    with closing(store.ledger.access.open(login, "restart")) as ledger:
        _write(ledger, "before")
        container.restart(timeout=30)
        _write(ledger, "after")
        assert ledger.inventory() == {"before": True, "after": True}
