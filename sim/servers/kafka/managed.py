"""Kafka in place of a provider's: one broker, with a listener for each protocol. Every client may do everything."""

from __future__ import annotations

import shlex
import struct
from collections.abc import Mapping, Sequence
from functools import partial

from sim.servers.discovered.managed import PEM_FILE, Account, Managed, Order, Setup, first_lacking
from sim.servers.kafka.conventions import ADVERTISED_PORTS, OWN_PORTS
from sim.servers.kafka.listeners import MECHANISMS

_DATA_PATH = "/var/lib/kafka/data"
_PROPERTIES, _SCRIPT = "/etc/kafka-supplied.properties", "/first-start.sh"
_INTERNAL_PORT, _CONTROLLER_PORT = 29092, 29093
_CLUSTER_ID = "c2ltLXN1cHBsaWVkLWthZg"
_IMAGES_GROUP = 1000
_LOGIN_MODULE = "org.apache.kafka.common.security.{}LoginModule required"
_LACKING = {
    r"mechanisms?=(?!plain|scram|none$|$)|IAMLoginModule|OAuthBearerLoginModule|Krb5|iam\w*=true|auth\w*=\w*iam$": (
        "logins other than PLAIN and SCRAM"
    ),
    r"(?s)mechanisms?=scram.*password=[^\n]*,|password=[^\n]*,.*mechanisms?=scram": "a comma in a SCRAM password",
    r"replicationfactor=(?![01]$|-1$|$)": "further brokers",
}
_ONE_BROKER = {
    "process.roles": "broker,controller",
    "node.id": 1,
    "controller.quorum.voters": f"1@localhost:{_CONTROLLER_PORT}",
    "controller.listener.names": "CONTROLLER",
    "inter.broker.listener.name": "INTERNAL",
    "log.dirs": f"{_DATA_PATH}/log",
    "auto.create.topics.enable": "true",
    "group.initial.rebalance.delay.ms": 0,
    "offsets.topic.replication.factor": 1,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.num.partitions": 1,
    "transaction.state.log.min.isr": 1,
}


def _quoted(text: str) -> str:
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'


def _listeners(host: str) -> dict[str, str]:
    """Each leads its clients back to itself. The broker reaches itself without its Service, which a drill blocks."""
    internal = f"INTERNAL://localhost:{_INTERNAL_PORT}"
    own = (f"{protocol}://:{port}" for protocol, port in OWN_PORTS.items())
    advertised = (f"{protocol}://{host}:{port}" for protocol, port in ADVERTISED_PORTS.items())
    protocols = (f"{protocol}:{protocol}" for protocol in OWN_PORTS)
    return {
        "listeners": ",".join((*own, internal, f"CONTROLLER://localhost:{_CONTROLLER_PORT}")),
        "advertised.listeners": ",".join((*advertised, internal)),
        "listener.security.protocol.map": ",".join((*protocols, "INTERNAL:PLAINTEXT", "CONTROLLER:PLAINTEXT")),
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": PEM_FILE,
    }


def _sasl(passwords: Mapping[str, str]) -> dict[str, str]:
    users = "".join(f" {_quoted(f'user_{user}')}={_quoted(password)}" for user, password in passwords.items())
    plain, scram = _LOGIN_MODULE.format("plain.Plain") + users, _LOGIN_MODULE.format("scram.Scram")
    settings = {"sasl.enabled.mechanisms": ",".join(MECHANISMS)}
    for listener in ("sasl_plaintext", "sasl_ssl"):
        for mechanism in map(str.lower, MECHANISMS):
            module = plain if mechanism == "plain" else scram
            settings[f"listener.name.{listener}.{mechanism}.sasl.jaas.config"] = f"{module};"
    return settings


def _properties(settings: Mapping[str, object]) -> str:
    """Java reads such a file as Latin-1, with escapes."""
    lines = (f"{name}={value}".replace("\\", "\\\\") for name, value in settings.items())
    return "".join(char if char.isascii() else f"\\u{ord(char):04x}" for char in "\n".join(lines) + "\n")


def _format_command(passwords: Mapping[str, str]) -> str:
    """Kafka splits an account's entry at its commas."""
    command = ["/opt/kafka/bin/kafka-storage.sh", "format", "--cluster-id", _CLUSTER_ID, "--config", _PROPERTIES]
    for user, password in passwords.items():
        if "," not in user + password:
            scram = (mechanism for mechanism in MECHANISMS if mechanism != "PLAIN")
            command += (f'--add-scram={mechanism}=[name="{user}",password="{password}"]' for mechanism in scram)
    return f"[ -e {_DATA_PATH}/log/meta.properties ] || {shlex.join(command)}\n"


def _topics_command(topics: Sequence[str]) -> str:
    """Has the broker create the topics as soon as it listens: a consumer with librdkafka never does.

    One Metadata request (key 3, version 4) does that at once. Kafka's tool would start a JVM for each topic.
    """
    header = struct.pack(">hhihi", 3, 4, 1, -1, len(topics))
    size = len(header) + sum(2 + len(topic) for topic in topics) + 1
    names = "".join(_escaped(struct.pack(">h", len(topic))) + topic for topic in topics)
    request = _escaped(struct.pack(">i", size) + header) + names + _escaped(b"\x01")
    connect = f"until exec 3<>/dev/tcp/127.0.0.1/{_INTERNAL_PORT}; do sleep 0.1; done"
    return f"({connect}; printf '{request}' >&3; head -c 4 <&3) >/dev/null 2>&1 &\n"


def _escaped(data: bytes) -> str:
    return "".join(f"\\x{byte:02x}" for byte in data)


def _setup(order: Order) -> Setup:
    passwords = {account.user: account.password for account in reversed(order.accounts) if account.password}
    topics = list(dict.fromkeys(account.database for account in order.accounts if account.database))
    return Setup(
        {"KAFKA_HEAP_OPTS": "-Xmx512m"},
        command=("bash", "-ec", f". {_SCRIPT}; exec /opt/kafka/bin/kafka-server-start.sh {_PROPERTIES}"),
        files={
            _PROPERTIES: _properties({**_ONE_BROKER, **_listeners(order.host), **_sasl(passwords)}),
            _SCRIPT: _format_command(passwords) + (_topics_command(topics) if topics else ""),
        },
        group=_IMAGES_GROUP,
    )


MANAGED = Managed(
    scheme="kafka",
    url_variable="KAFKA_BOOTSTRAP_SERVERS",
    defaults=Account(),
    image="apache/kafka:{version}",
    version="4.1.2",
    data_path=_DATA_PATH,
    setup=_setup,
    lacks=partial(first_lacking, _LACKING),
)
