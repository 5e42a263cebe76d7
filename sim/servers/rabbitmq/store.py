"""RabbitMQ in anybody's manifests."""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from sim.servers.discovered.container import Container, Value, parse_image, text_of
from sim.servers.discovered.login import Credentials
from sim.servers.discovered.store import (
    ONLY_TLS,
    DataDirectory,
    Durability,
    ImageRecipe,
    Ledger,
    Listener,
    ServerPod,
    Setting,
    Store,
    TopologySection,
    directory_of,
    listener_at,
)
from sim.servers.rabbitmq.cluster_operator import OPERAND
from sim.servers.rabbitmq.discovered import capacity
from sim.servers.rabbitmq.discovered.clustering import CLUSTERING
from sim.servers.rabbitmq.discovered.corrections import CORRECTIONS
from sim.servers.rabbitmq.discovered.inspection import INSPECTION
from sim.servers.rabbitmq.discovered.managed import MANAGED
from sim.servers.scratch import SCRATCH
from sim.topology.resolved_image import ResolvedImage

DATA_PATH = "/var/lib/rabbitmq/mnesia"
_PORT, _TLS_PORT = 5672, 5671
_BITNAMI = ("/bitnami/rabbitmq/mnesia", "/opt/bitnami/rabbitmq/.rabbitmq/mnesia")


def _listener(container: Container) -> Listener | None:
    only_declared = _TLS_PORT in container.ports and _PORT not in container.ports
    if only_declared or text_of(container.setting("listeners.tcp")) == "none":
        return listener_at(container.setting("listeners.ssl.default"), ONLY_TLS) or Listener(_TLS_PORT, ONLY_TLS)
    given = container.variable("RABBITMQ_NODE_PORT", "RABBITMQ_NODE_PORT_NUMBER")
    return listener_at(given or container.setting("listeners.tcp.default"))


def _credentials(container: Container) -> Credentials:
    def given(official: str, bitnami: str, default: str | None) -> Value:
        variable = container.variable(f"RABBITMQ_DEFAULT_{official.upper()}", f"RABBITMQ_{bitnami}")
        usual = Value(None if container.has_unread_variables else default)
        return variable or container.setting(f"default_{official}") or usual

    user, password = ("user", None) if container.is_bitnami else ("guest", "guest")
    return _defined_administrator(container.files) or Credentials(
        given("user", "USERNAME", user), given("pass", "PASSWORD", password), given("vhost", "VHOST", "/")
    )


def _defined_administrator(files: Mapping[str, Value]) -> Credentials | None:
    """RabbitMQ creates no default user when it imports definitions."""
    for file in (file for path, file in files.items() if path.endswith(".json")):
        with suppress(ValueError, RecursionError, TypeError, KeyError, AttributeError):  # any other JSON
            definitions = json.loads(text_of(file))
            vhosts = {each["user"]: each["vhost"] for each in reversed(definitions["permissions"])}
            for user in definitions["users"]:
                if "administrator" in str(user.get("tags")) and user.get("password") and user["name"] in vhosts:
                    texts = (user["name"], user["password"], vhosts[user["name"]])
                    name, password, vhost = (replace(file, text=str(text)) for text in texts)
                    return Credentials(name, password, vhost)
    return None


def _data_directory(container: Container) -> DataDirectory:
    given = container.variable("RABBITMQ_MNESIA_DIR", "RABBITMQ_MNESIA_BASE")
    return directory_of(container, given, DataDirectory(DATA_PATH, "/var/lib/rabbitmq"), _BITNAMI)


def _durability(container: Container, pod: ServerPod) -> Durability:
    named = container.variable("RABBITMQ_NODENAME", "RABBITMQ_NODE_NAME")
    if pod.keeps_hostname or "@" in text_of(named):
        return Durability()
    why = "RabbitMQ keeps its data under the node's name, and a new pod has another"
    is_certain = not named and not container.is_bitnami
    fix = "Make it a StatefulSet, or set its hostname: RabbitMQ keeps its data under that name."
    return Durability(lost_with_pod=Setting(why, fix, is_certain))


def _arguments(_build: ResolvedImage, reference: str) -> Mapping[str, str]:
    managed = "management" in parse_image(reference).tag or reference.startswith("sim/")
    return {"PLUGINS": "rabbitmq_management,rabbitmq_prometheus" if managed else "rabbitmq_prometheus"}


STORE = Store(
    name="rabbitmq",
    title="RabbitMQ",
    section=TopologySection.BROKER,
    images=("rabbitmq",),
    port=_PORT,
    port_suffices=True,
    other_ports=(4369, 15671, 15672, 15691, 15692, 25672, 1883, 5552, 61613),
    marks=("RABBITMQ_DEFAULT_PASS", "RABBITMQ_ERLANG_COOKIE"),
    programs=r"rabbitmq-server",
    tools=("rabbitmqadmin", "rabbitmqctl"),
    operand=OPERAND,
    schemes={"amqp": _PORT, "amqps": _TLS_PORT},
    listener=_listener,
    credentials=_credentials,
    data_directory=_data_directory,
    durability=_durability,
    inspection=INSPECTION,
    connection_limit=capacity.connection_limit,
    kept_log=capacity.kept_log,
    keeps_accounts=True,
    has_heartbeats=True,
    starts_slowly=True,
    first_probe_s=20,  # an earlier rabbitmq-diagnostics may create the Erlang cookie, as root
    clustering=CLUSTERING,
    corrections=CORRECTIONS,
    ledger=Ledger(__package__, "messages", "confirms", f"queues {SCRATCH}_*"),
    image=ImageRecipe("rabbitmq", "rabbitmq", ("rabbitmq",), Path(__file__).with_name("official"), _arguments),
    managed=MANAGED,
    is_broker=True,
)
