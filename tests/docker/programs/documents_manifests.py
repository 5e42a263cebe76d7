"""Manifests that run ``documents_program.py``, and an image with its drivers."""

from __future__ import annotations

import io
import tarfile
from functools import cache
from importlib.util import find_spec
from pathlib import Path

from sim.engine.connection import connect
from tests.docker.programs import source_of
from tests.docker.programs.client_manifests import READY, Object, _object, _server, web
from tests.docker.programs.journey_manifests import PASSWORD

_IMAGE = "sim-test/documents:1"
_RECIPE = b"FROM sim/service\nCOPY drivers /drivers\nENV PYTHONPATH=/drivers\n"
IN_CLUSTER = f"mongodb://till:{PASSWORD}@db/shop?authSource=admin&journal=true"


@cache
def _image() -> str:
    """The drivers are those of the tests. They work without their compiled parts."""
    context = io.BytesIO()
    with tarfile.open(fileobj=context, mode="w") as tar:
        recipe = tarfile.TarInfo("Dockerfile")
        recipe.size = len(_RECIPE)
        tar.addfile(recipe, io.BytesIO(_RECIPE))
        for name in ("bson", "dns", "kafka", "pymongo"):
            folder = Path(find_spec(name).origin).parent
            tar.add(folder, f"drivers/{name}", filter=lambda each: None if each.name.endswith(".pyc") else each)
    context.seek(0)
    connect().images.build(fileobj=context, custom_context=True, tag=_IMAGE, rm=True, forcerm=True)
    return _IMAGE


def _variables(**values: str) -> list[Object]:
    return [{"name": name, "value": value} for name, value in values.items()]


def _ready_at(port: int) -> Object:
    return {"readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 2}}


def program(role: str, **variables: str) -> list[Object]:
    deployment, service = web(role, "", READY if role == "web" else {}, uses=variables)
    container = deployment["spec"]["template"]["spec"]["containers"][0]
    container["image"], container["command"][-1] = _image(), role
    return [deployment, service] if role == "web" else [deployment]


def mongodb() -> list[Object]:
    account = _variables(MONGO_INITDB_ROOT_USERNAME="till", MONGO_INITDB_ROOT_PASSWORD=PASSWORD)
    return _server("db", 27017, "/data/db", {"image": "mongo:7.0", "env": account} | _ready_at(27017))


def kafka() -> list[Object]:
    settings = _variables(
        KAFKA_NODE_ID="1",
        KAFKA_PROCESS_ROLES="broker,controller",
        KAFKA_LISTENERS="PLAINTEXT://:9092,CONTROLLER://:9093",
        KAFKA_ADVERTISED_LISTENERS="PLAINTEXT://events:9092",
        KAFKA_CONTROLLER_LISTENER_NAMES="CONTROLLER",
        KAFKA_CONTROLLER_QUORUM_VOTERS="1@localhost:9093",
        KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR="1",
        KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS="1",
        KAFKA_LOG_DIRS="/var/lib/kafka/data/log",
        KAFKA_HEAP_OPTS="-Xmx256m",
    )
    container = {"image": "apache/kafka:4.1.0", "env": settings} | _ready_at(9092)
    broker, service = _server("events", 9092, "/var/lib/kafka/data", container)
    broker["spec"]["template"]["spec"]["securityContext"] = {"fsGroup": 1000}
    return [broker, service]


def in_namespace(namespace: str, *objects: Object) -> list[Object]:
    code = _object("v1", "ConfigMap", "code", data={"program.py": source_of("documents_program.py")})
    return [each | {"metadata": each["metadata"] | {"namespace": namespace}} for each in (code, *objects)]
