"""What a real MongoDB tells of its use, and what a supplied one has."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime

import pytest
from pymongo import MongoClient

from sim.servers.discovered.container import Value
from sim.servers.discovered.login import Credentials
from sim.servers.discovered.managed import AUTHORITY_FILE, PEM_FILE, Account, Order
from sim.servers.discovered.usage import IdSearch, Location, LocationRole
from sim.servers.mongodb.connection import connected
from sim.servers.mongodb.ledger import LEDGER
from sim.servers.mongodb.managed import MANAGED
from sim.verify.supplied.authority import authority_certificate, issue
from tests.docker.builds.official_persistence_helpers import login_to, on_loopback, published, soon
from tests.docker.builds.official_usage_helpers import fail_to_log_in, id_of, is_recognised, places_found, pod_access
from tests.docker.builds.single_server import started

_PASSWORD = "opens/nothing@52d1"
_ACCOUNT = Credentials(root_user=Value("shop"), root_password=Value(_PASSWORD))


@pytest.fixture(params=["mongo:7.0", "mongo:4.4"])
def server(request):
    variables = {"MONGO_INITDB_ROOT_USERNAME": "shop", "MONGO_INITDB_ROOT_PASSWORD": _PASSWORD}
    with started(request.param, environment=variables, **on_loopback(27017)) as container:
        login = replace(login_to(container, 27017), account=_ACCOUNT)
        soon(lambda: LEDGER.settings(login), lambda _: True)
        yield container, login


def test_it_tells_where_ids_are_who_is_connected_and_whose_login_fails(server):
    container, login = server
    usage, pod, ledger = LEDGER.usage, pod_access(container, login), LEDGER.open(login, "test")
    ledger.write(id_of(99))
    ledger.close()
    with connected(login) as client:
        shop = client["shop"]
        shop.orders.insert_many(
            [{"_id": 17, "lines": [{"note": id_of(1)}], "again": id_of(1)}, {"raw": id_of(2).encode()}]
        )
        shop.orders.insert_one({"note": id_of(2)})
        shop.command("create", "seen", viewOn="orders", pipeline=[])
        shop.carts.create_index("at", expireAfterSeconds=600)
        shop.carts.insert_one({"note": id_of(3), "at": datetime.now(UTC)})
        shop.create_collection("latest", capped=True, size=4096).insert_one({"note": id_of(4)})
        states = enumerate(("new", "running", "done"), 5)
        shop.mailJobs.insert_many([{"note": id_of(number), "status": status} for number, status in states])
        client.admin.notes.insert_one({"note": id_of(8)})

        assert places_found("mongodb", login) == {
            ("collection shop.orders", LocationRole.STORED): [1, 2, 2],
            ("collection shop.carts", LocationRole.TRANSIENT): [3],
            ("collection shop.latest", LocationRole.TRANSIENT): [4],
            ("collection shop.mailJobs", LocationRole.QUEUED): [5],
            ("collection shop.mailJobs", LocationRole.IN_FLIGHT): [6],
            ("collection shop.mailJobs", LocationRole.TRANSIENT): [7],
            ("collection admin.notes", LocationRole.STORED): [8],
        }
        only = [Location("collection", name, LocationRole.STORED) for name in ("admin.notes", "shop.gone")]
        assert list(places_found("mongodb", login, only=only).values()) == [[8], []]
        assert usage.search(login, IdSearch(prefix="simab")).keys[id_of(1)] == {"17"}
        assert not usage.search(login, IdSearch(prefix="simab", max_bytes=100)).is_complete
        assert not usage.search(login, IdSearch(prefix="simab", timeout_s=0)).is_complete
        assert usage.contents(pod).counts == {"collection": 5, "document": 9}
        assert "collection shop.carts" not in usage.contents(pod).filled

        with_one_client = usage.sessions(pod)
        with MongoClient(str(login.route()), directConnection=True) as without_login:
            without_login.admin.command("ping")
            assert len(usage.sessions(pod)) == len(with_one_client) == 2  # with the one that asks

    assert is_recognised("mongodb", fail_to_log_in("mongodb", login))


def test_a_supplied_one_has_its_users_transactions_and_tls_also_after_a_restart(tmp_path):
    account, pair = Account("till", _PASSWORD, "shop"), issue("127.0.0.1")
    settings = ["replicaset=atlas-7\nauthsource=people"]
    setup = MANAGED.setup(Order([account], "", MANAGED.version, host="localhost", client_settings=settings))
    files = {**setup.files, AUTHORITY_FILE: authority_certificate(), PEM_FILE: "".join(pair)}
    (authority := tmp_path / "ca.crt").write_text(authority_certificate())
    image, files = MANAGED.image.format(version=MANAGED.version), {path: text.encode() for path, text in files.items()}

    with started(image, files, command=setup.arguments, **on_loopback(27017)) as container:
        for turn, source in enumerate(("people", "shop"), 1):
            container.reload()
            login = {"username": "till", "password": _PASSWORD, "authSource": source, "tlsCAFile": str(authority)}
            with MongoClient(str(published(container, 27017)), directConnection=True, **login) as client:
                client.admin.command("ping")
                with client.start_session() as session:
                    session.with_transaction(lambda within: client.shop.orders.insert_one({}, session=within))
                assert client.admin.command("hello")["setName"] == "atlas-7"
                assert client.shop.orders.count_documents({}) == turn
            container.restart()
