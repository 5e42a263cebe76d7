"""What every drilled kind of server has, and does without a server. ``builds/test_server_contract.py`` has the rest."""

from __future__ import annotations

import socket
import subprocess
import sys
from contextlib import closing

import grimp
import pytest

from sim.clock import SystemClock
from sim.documented.servers.kinds import KINDS
from sim.engine.images.lock import load_lock
from sim.errors import SimError, Unreachable
from sim.history import Outcome
from sim.servers.discovered.login import Login
from sim.servers.endpoint import Endpoint
from sim.servers.stores import STORES
from tests.docker.server_samples import SAMPLES
from tests.unit.samples.stores_sample import on_pvc, server_of
from tests.unit.samples.verifications.verify_live_sample import env

_DRILLED = [name for name, store in STORES.items() if store.ledger]
_DRIVERS = {"pymysql", "pg8000", "pymongo", "kafka", "redis", "pika", "minio"}


def _sample(name):
    image, directory, variables, arguments = SAMPLES[name]
    return server_of(on_pvc(image, directory, env=env(**variables), args=arguments))


@pytest.mark.parametrize("name", _DRILLED)
def test_it_is_recognised_with_its_volume_and_has_an_image(name):
    server, store = _sample(name), STORES[name]

    assert (server.software, server.port, server.obstacle) == (name, store.port, "")
    assert server.data.persistent
    assert store.inspection.programs
    assert load_lock().component(store.image.component).build


@pytest.mark.parametrize("name", _DRILLED)
@pytest.mark.parametrize("is_routed", [True, False], ids=["refused", "no ready pod"])
def test_without_a_server_no_write_is_acknowledged_and_no_inventory_is_empty(name, is_routed):
    with socket.socket() as not_listening:
        not_listening.bind(("127.0.0.1", 0))

        def route():
            if not is_routed:
                raise Unreachable("It has no ready pod.")
            return Endpoint(*not_listening.getsockname())

        login = Login(name, route, _sample(name).credentials, SystemClock())
        with closing(STORES[name].ledger.access.open(login, "test")) as ledger:
            written = ledger.write("one")
            with pytest.raises(SimError):
                ledger.inventory()

    assert written.outcome is Outcome.FAILED
    assert written.message


def test_the_table_loads_no_driver():
    program = "import sys, sim.documented.servers.kinds; print(*sys.modules)"
    loaded = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stdout
    assert _DRIVERS.isdisjoint(loaded.split())


def test_only_the_table_imports_a_kind_that_the_documented_platform_lacks():
    graph = grimp.build_graph("sim", cache_dir=None)
    documented = KINDS.keys()
    for package in (f"sim.servers.{name}" for name in set(_DRILLED) - documented):
        own = {package, *graph.find_descendants(package)}
        importers = {importer for module in own for importer in graph.find_modules_that_directly_import(module)}
        assert importers - own == {"sim.servers.stores"}


def test_the_main_job_builds_no_image_of_such_a_kind():
    documented = KINDS.keys()
    components = {STORES[name].image.component for name in set(_DRILLED) - documented}
    assert components.isdisjoint(load_lock().servers)
