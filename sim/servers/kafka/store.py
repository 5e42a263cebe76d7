"""Kafka in anybody's manifests."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

from sim.servers.discovered.container import Container, Value, parse_image
from sim.servers.discovered.operator import Operator
from sim.servers.discovered.store import DataDirectory, ImageRecipe, Ledger, Store, directory_of
from sim.servers.kafka import capacity, listeners
from sim.servers.kafka.configuration import items, setting
from sim.servers.kafka.conventions import CONVENTIONS
from sim.servers.kafka.inspection import INSPECTION
from sim.servers.kafka.managed import MANAGED
from sim.servers.kafka.tuning import CLUSTERING, TUNING
from sim.servers.scratch import SCRATCH
from sim.topology.resolved_image import ResolvedImage

_VOLUME = "/var/lib/kafka/data"
_KAFKAS_DEFAULT, _APACHES_DEFAULT = "/tmp/kafka-logs", "/tmp/kraft-combined-logs"  # noqa: S108 - in its container
"""With any setting, apache/kafka drops all of its default configuration."""
_CONTROLLERS_ADVERTISE_SINCE = (4, 5)
"""Before it, apache/kafka exits on a controller that has KAFKA_ADVERTISED_LISTENERS."""


def _data_directory(container: Container) -> DataDirectory:
    """Both makers' images declare the same volume, but only Confluent's writes to it by default."""
    repository = parse_image(container.image).repository
    is_apaches, is_confluents = "apache/kafka" in repository, "confluentinc/" in repository
    given = setting(container, "log.dirs") or (None if is_confluents else setting(container, "log.dir"))
    if given and given.text:
        given = Value(None if "$" in given.text else given.text.partition(",")[0])
    has_settings = bool(container.files) or any(name.startswith("KAFKA_") for name in container.variables)
    usual = DataDirectory(
        (_KAFKAS_DEFAULT if has_settings else _APACHES_DEFAULT) if is_apaches else _VOLUME,
        _VOLUME if is_apaches or is_confluents else "",
        is_guess=not is_confluents and (container.starts_through_a_shell or bool(container.files)),
        must_be_empty=True,
    )
    return directory_of(container, given, usual, ("/bitnami/kafka/data",))


def _arguments(_build: ResolvedImage, reference: str) -> Mapping[str, str]:
    image = parse_image(reference)
    if image.name == "cp-kafka":
        return {"MAKER": "confluent"}
    version = tuple(map(int, re.findall(r"\d+", image.line)))
    is_earlier = bool(version) and version < _CONTROLLERS_ADVERTISE_SINCE
    return {"MAKER": "apache"} if is_earlier else {"MAKER": "apache", "CONTROLLERS_ADVERTISE": "yes"}


def _cannot_run(container: Container) -> str:
    if setting(container, "zookeeper.connect") or "zookeeper" in container.command_line:
        return "sim's build of Kafka does not run with ZooKeeper"
    lacking = re.search(
        r"(?<![\w-])(?:[cd]?ub|connect-(?:distributed|standalone|mirror-maker))\b", container.command_line
    )
    return f"sim's build of Kafka has no {lacking[0]}" if lacking else ""


def _ephemeral_below(storage: str) -> str:
    """Strimzi's storage is one volume, or a list of them with the type jbod."""
    return f"{storage}.type=ephemeral {storage}.volumes.type=ephemeral"


STORE = Store(
    name="kafka",
    title="Kafka",
    images=("kafka", "cp-kafka", "kafka-native", "cp-server"),
    port=listeners.PORT,
    other_ports=(9093,),
    names_its_clients=True,
    marks=("KAFKA_PROCESS_ROLES", "KAFKA_CFG_PROCESS_ROLES", "KAFKA_ADVERTISED_LISTENERS"),
    programs=r"kafka-server-start|/docker/(?:run|launch)",
    is_companion=lambda container: items(container, "process.roles") == ["controller"],
    operators=(
        Operator("kafka.strimzi.io", "Kafka", "kafka.replicas", _ephemeral_below("kafka.storage")),
        Operator("kafka.strimzi.io", "KafkaNodePool", ephemeral=_ephemeral_below("storage")),
    ),
    listener=listeners.listener,
    credentials=listeners.credentials,
    data_directory=_data_directory,
    inspection=INSPECTION,
    starts_as_root=False,
    volume_advice="Any ZooKeeper needs a PVC too.",
    kept_log=capacity.kept_log,
    tuning=TUNING,
    is_broker=True,
    clustering=CLUSTERING,
    ledger=Ledger(__package__, "records", "records", f"topics {SCRATCH}_*"),
    image=ImageRecipe(
        "kafka", "kafka", ("apache/kafka",), Path(__file__).with_name("official"), _arguments, cannot_run=_cannot_run
    ),
    managed=MANAGED,
    conventions=CONVENTIONS,
)
