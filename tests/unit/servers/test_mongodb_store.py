"""MongoDB as its manifests and its clients' connection strings describe it."""

from __future__ import annotations

import pytest

from sim.manifests.discover.clusters import clients_of, is_used_pod_by_pod
from sim.servers.discovered.store import ONLY_TLS
from sim.servers.mongodb import tuning
from sim.servers.mongodb.store import STORE
from sim.verify.checks.accepted.accounts import client_accounts
from sim.verify.checks.predicted.failover import predict_failover
from sim.verify.checks.predicted.replica_writes import predict_replica_writes
from tests.unit.samples.cluster_manifests import client, service, stateful_set
from tests.unit.samples.stores_sample import on_pvc, server_of
from tests.unit.samples.verifications.verify_live_sample import deployment, env, inventory_of

_IN_A_SET = ["--replSet", "rs0"]


def _pods(replicas=3, name="db", **own):
    return stateful_set("shop", name, replicas, 27017, "Parallel", **{"image": "mongo:7", "data": "/data/db"} | own)


def _with_file(text):
    return server_of(*_pods(1, args=["-f", "/config/mongod.conf"], files={"mongod.conf": text}))


def _used_with(*urls, **own):
    variables = {f"URL_{number}": url for number, url in enumerate(urls)}
    objects = (*_pods(**own), service("shop", "all", 27017, {"app": "db"}), client("shop", **variables))
    inventory = inventory_of(*objects)
    return inventory.servers[0], inventory


@pytest.mark.parametrize(
    ("text", "port", "directory", "obstacle"),
    [
        ("net: {port: 28000}\nstorage: {dbPath: /srv}", 28000, "/srv", ""),
        ("port=28000\ndbpath=/srv", 28000, "/srv", ""),
        ("net: {tls: {mode: requireTLS}}", 27017, "/data/db", ONLY_TLS),
        ("net: {tls: {mode: preferTLS}}", 27017, "/data/db", ""),
        ("net: [{", 27017, "/data/db", ""),
        ("net: {port: [1]}\nstorage: 3", 27017, "/data/db", ""),
    ],
)
def test_its_file_is_read(text, port, directory, obstacle):
    server = _with_file(text)
    assert (server.port, server.data_path, server.obstacle) == (port, directory, obstacle)


@pytest.mark.parametrize(
    ("flag", "port", "directory"), [("--configsvr", 27019, "/data/configdb"), ("--shardsvr", 27018, "/data/db")]
)
def test_a_part_of_a_sharded_cluster_needs_its_volume_and_gets_no_test_writes(flag, port, directory):
    server = server_of(on_pvc("mongo:7", directory, args=[flag, *_IN_A_SET]))
    assert (server.port, server.data.persistent, bool(server.obstacle)) == (port, True, True)


@pytest.mark.parametrize(
    "workload",
    [
        deployment("db", "bitnami/mongodb:7", env=env(MONGODB_REPLICA_SET_MODE="arbiter")),
        deployment("db", "mongo:7", args=["sh", "-c", "exec mongos --configdb cfg/cfg-0.cfg"]),
    ],
)
def test_an_arbiter_and_a_router_are_no_servers(workload):
    assert not inventory_of(workload).servers


@pytest.mark.parametrize(
    ("image", "own", "is_open"),
    [
        ("mongo:7", {}, True),
        ("mongo:7", {"args": ["--auth"]}, False),
        ("percona/percona-server-mongodb:7", {"env": env(MONGO_INITDB_ROOT_PASSWORD="x")}, False),
        ("mongodb/mongodb-community-server:7.0-ubi8", {"env": env(MONGODB_INITDB_ROOT_PASSWORD="x")}, False),
        ("bitnami/mongodb:7", {"env": env(ALLOW_EMPTY_PASSWORD="yes")}, True),
        ("bitnami/mongodb:7", {"env": env(ALLOW_EMPTY_PASSWORD="yes", MONGODB_PASSWORD="x")}, False),
    ],
)
def test_whether_it_asks_for_a_password(image, own, is_open):
    assert server_of(deployment("db", image, **own)).credentials.asks_no_password is is_open


@pytest.mark.parametrize(("rest", "database"), [("/shop?authSource=users", "users"), ("/shop", "shop"), ("", None)])
def test_a_client_logs_in_to_the_database_that_it_names(rest, database):
    ((*_, account),) = client_accounts(*_used_with(f"mongodb://app:x@all{rest}"))
    assert (account.user.text, account.database and account.database.text) == ("app", database)


@pytest.mark.parametrize(
    ("queries", "is_replicated", "expected"),
    [
        (["w=majority", "w=1&wtimeoutMS=900"], True, (1, None, 900, "URL_1 of web")),
        (["w=majority", ""], True, (None, None, None, "URL_1 of web")),
        (["w=1&journal=true", ""], True, (1, True, None, "URL_0 of web")),
        (["w=1&journal=true", ""], False, (None, None, None, "URL_1 of web")),
        (["w=-1&wtimeoutMS=soon"], True, (None, None, None, "URL_0 of web")),
        ([], True, (None, None, None, "")),
    ],
)
def test_the_weakest_write_concern_counts(queries, is_replicated, expected):
    clients = clients_of(*_used_with(*(f"mongodb://all/shop?{query}" for query in queries)))
    assert tuning.weakest(clients, is_replicated=is_replicated) == tuning.WriteConcern(*expected)


def test_a_finding_names_the_variable_that_asks_for_too_little():
    hasty = {"role": "member", "w": "1", "journal": "false", "asked by": "URL of web"}
    careful = hasty | {"w": "majority", "journal": "true"}

    assert STORE.clustering.lost_in_failover(hasty)[1] == "Set w=majority in URL of web."
    assert "w=majority&journal=true in URL of web" in STORE.tuning.unsynced(hasty)[0].fix
    for settings in (careful, {}):
        assert (STORE.clustering.lost_in_failover(settings), STORE.tuning.unsynced(settings)) == (None, [])


@pytest.mark.parametrize(
    ("variable", "url", "is_found"),
    [
        ("MONGO_URL", "mongodb://all/shop?directConnection=true", True),
        ("MONGO_URL", "mongodb://all/shop?replicaSet=rs0", False),
        ("MONGO_URL", "mongodb://all/shop", False),
        ("SPRING_DATA_MONGODB_URI", "mongodb://all/shop", True),
        ("SPRING_DATA_MONGODB_URI", "mongodb://all/shop?replicaSet=rs0", False),
    ],
)
def test_only_a_client_that_stays_with_its_seed_writes_to_secondaries(variable, url, is_found):
    over_all = service("shop", "all", 27017, {"app": "db"})
    inventory = inventory_of(*_pods(args=_IN_A_SET), over_all, client("shop", **{variable: url}))
    assert bool(list(predict_replica_writes(inventory))) is is_found


@pytest.mark.parametrize(("url", "is_found"), [("mongodb://all/shop", True), ("mongodb://all/?replicaSet=rs0", False)])
def test_phps_driver_stays_with_its_seed(url, is_found):
    over_all = service("shop", "all", 27017, {"app": "db"})
    inventory = inventory_of(*_pods(args=_IN_A_SET), over_all, client("shop", MONGO_URL=url, PHP_MEMORY_LIMIT="1G"))
    assert bool(list(predict_replica_writes(inventory))) is is_found


@pytest.mark.parametrize(
    ("members", "arbiters", "is_found"), [(2, 0, True), (2, 1, False), (3, 0, False), (1, 0, False)]
)
def test_two_voters_are_too_few(members, arbiters, is_found):
    arbiter = _pods(arbiters, "arbiter", image="bitnami/mongodb:7", env=env(MONGODB_REPLICA_SET_MODE="arbiter"))
    assert bool(list(predict_failover(inventory_of(*_pods(members, args=_IN_A_SET), *arbiter)))) is is_found


@pytest.mark.parametrize(
    ("urls", "expected"),
    [
        (["mongodb://db-0.db-pods", "mongodb://db-1.db-pods"], True),
        (["mongodb://db-0.db-pods,db-1.db-pods"], False),
        (["mongodb://db-0.db-pods", "mongodb://all"], False),
        ([], False),
    ],
)
def test_pods_need_not_share_their_data_if_each_client_names_one(urls, expected):
    assert is_used_pod_by_pod(*_used_with(*urls)) is expected
