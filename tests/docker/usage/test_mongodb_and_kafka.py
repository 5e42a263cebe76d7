"""``sim up PATH`` with a MongoDB and a Kafka: variables, shell, the fixture, and the reset."""

import json
import sys

import pytest
import yaml
from pymongo import MongoClient

from tests.docker.kept import removed_afterwards
from tests.docker.programs.documents_manifests import IN_CLUSTER, in_namespace, kafka, mongodb, program
from tests.docker.programs.journey_manifests import PASSWORD
from tests.docker.shared_cluster import skip_without_cluster
from tests.docker.usage.borrowed_data import run, sim

_STACK = "documents-test"
_OUTSIDE = f"mongodb+srv://till:{PASSWORD}@cluster.example.com/archive?w=majority"
_TESTS = """
import pytest
from pymongo import MongoClient

@pytest.mark.parametrize("turn", range(2))
def test_each_begins_with_the_same_documents(sim_platform, turn):
    for service, database, notes in (("web", "shop", ["mine"]), ("archive", "archive", [])):
        account = sim_platform.mongodb(service)
        assert (account.user, account.database) == ("till", database)
        with MongoClient(account.url) as client:
            orders = client.get_default_database().orders
            assert orders.distinct("note") == notes
            orders.delete_many({})
            orders.insert_one({"note": "of a test"})
"""
_QUICK_TESTS = """
import pytest
from pymongo import MongoClient

@pytest.mark.parametrize("turn", range(2))
def test_each_begins_with_the_same_documents(sim_platform, turn):
    with MongoClient(sim_platform.mongodb("web").url) as client:
        assert (client.shop.orders.distinct("note"), client.shop.drafts.find_one()) == (["mine"], None)
        client.shop.orders.update_many({}, {"$set": {"note": "of a test"}})
        client.shop.drafts.insert_one({})
"""


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    skip_without_cluster()
    folder = tmp_path_factory.mktemp("documents")
    archive = json.loads(json.dumps(program("web", MONGODB_URI=_OUTSIDE)).replace('"web"', '"archive"'))
    archive[0]["spec"]["template"]["spec"]["containers"][0]["command"][-1] = "web"
    objects = in_namespace("shop", *mongodb(), *kafka(), *program("web", MONGODB_URI=IN_CLUSTER), *archive)
    (folder / "all.yaml").write_text(yaml.safe_dump_all(objects))
    (folder / "test_orders.py").write_text(_TESTS)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(folder / "state"))
        patch.chdir(folder)
        with removed_afterwards(_STACK):
            assert "only the files" not in sim("up", "all.yaml", "--stack", _STACK)
            yield folder


def _notes(name):
    url = json.loads(sim("env", name, "--stack", _STACK, "--format=json"))["MONGODB_URI"]
    with MongoClient(url, serverSelectionTimeoutMS=10_000) as client:
        return client["shop"].orders.distinct("note")


def _topics(*options):
    tool = ("/opt/kafka/bin/kafka-topics.sh", "--bootstrap-server", "localhost:9092", *options)
    return sim("cluster", "kubectl", "--stack", _STACK, "--", "exec", "-n", "shop", "events-0", "--", *tool)


@pytest.mark.usefixtures("project")
def test_shell_variables_fixture_and_reset():
    sim("shell", "--stack", _STACK, "db", "--eval", 'db.getSiblingDB("shop").orders.insertOne({note: "mine"})')
    assert _notes("db") == _notes("web") == ["mine"]
    assert _notes("archive") == []

    options = ("-p", "no:cacheprovider", "--sim-stack", _STACK, "-o", "sim_reset=restart")
    assert "2 passed" in run(sys.executable, "-m", "pytest", *options, "test_orders.py")
    assert _notes("db") == ["mine"]

    _topics("--create", "--topic", "later")
    assert "later" in _topics("--list")
    sim("reset", "--stack", _STACK)
    assert _notes("db") == []
    assert "later" not in _topics("--list")


def test_without_kafka_the_quick_reset_restores_the_documents(tmp_path, monkeypatch):
    skip_without_cluster()
    (tmp_path / "test_orders.py").write_text(_QUICK_TESTS)
    objects = in_namespace("shop", *mongodb(), *program("web", MONGODB_URI=IN_CLUSTER))
    (tmp_path / "all.yaml").write_text(yaml.safe_dump_all(objects))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setenv("SIM_STACK", "quick-documents-test")
    monkeypatch.chdir(tmp_path)
    with removed_afterwards("quick-documents-test"):
        sim("up", "all.yaml")
        sim("shell", "db", "--eval", 'db.getSiblingDB("shop").orders.insertOne({note: "mine"})')
        output = run(sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "--sim-stack", "quick-documents-test")
    assert "2 passed" in output
    assert "returned to the checkpoint" not in output
