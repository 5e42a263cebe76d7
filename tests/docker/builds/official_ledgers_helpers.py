"""Opens a ledger on a server in a container."""

from __future__ import annotations

from contextlib import closing, contextmanager

from sim.clock import SystemClock
from sim.history import Outcome
from sim.servers.discovered.container import Container, Value
from sim.servers.discovered.login import Login
from sim.servers.endpoint import Endpoint
from sim.servers.stores import STORES
from sim.support.waiting import poll
from tests.docker.builds.single_server import started
from tests.docker.deadlines import DEADLINE_S


@contextmanager
def ledger_on(software, reference, variables, files=None, **options):
    """The container, the way to its ledgers, and one that has an entry."""
    store = STORES[software]
    published = {"network_mode": "bridge", "ports": {store.port: ("127.0.0.1", None)}}
    with started(reference, files, environment=variables, **published, **options) as container:
        container.reload()
        endpoint = Endpoint("127.0.0.1", int(container.ports[f"{store.port}/tcp"][0]["HostPort"]))
        described = Container("server", reference, variables={name: Value(text) for name, text in variables.items()})
        login = Login(software, lambda: endpoint, store.credentials(described), SystemClock())
        with closing(store.ledger.access.open(login, "test")) as ledger:
            written = poll(
                lambda: ledger.write("one"),
                SystemClock(),
                deadline_s=DEADLINE_S,
                satisfied=lambda result: result.outcome is Outcome.OK,
                poll_s=0.5,
            )
            assert written.outcome is Outcome.OK, written.message
            yield container, login, ledger
