"""When Kafka acknowledges a record, when it syncs one, and what its replicas then survive."""

from __future__ import annotations

import re
from collections.abc import Sequence

from sim.servers.discovered.clustering import Assumption, Clustering
from sim.servers.discovered.container import Container, text_of
from sim.servers.discovered.login import Client
from sim.servers.discovered.tuning import SettingValues, Tuning, Unsynced
from sim.servers.kafka.configuration import setting

ACKS = "acks"
"""The producers' setting, which is reported with the brokers'."""
REPLICATION, IN_SYNC, UNCLEAN = "default.replication.factor", "min.insync.replicas", "unclean.leader.election.enable"
_FLUSH = "log.flush.interval.messages"
REPORTED = (REPLICATION, IN_SYNC, UNCLEAN, _FLUSH)
_ACKS_ARE = r"""(?im)^[^#\n]*(?:(?<![a-z])|required)acks["']?[ \t]*[=:][ \t]*["']?"""
_LEADER_ONLY = re.compile(
    rf"{_ACKS_ARE}(?:[01]|leader|none|(?:wait_?for_?)?local|no_?response|require_?(?:one|none))\b"
)
_ALL_REPLICAS = re.compile(rf"{_ACKS_ARE}(?:-1|(?:wait_?for_?|require_?)?all)\b")
_IDEMPOTENT = re.compile(r"""(?im)^[^#\n]*idempoten(?:ce|t)["']?[ \t]*[=:][ \t]*["']?true\b""")
"""No library allows this without acks=all."""
_SARAMA = re.compile(r"(?im)^[^#\n]*sarama")
_UNSAFE = {
    ACKS: ("1", f"the producers' {ACKS} to all"),
    REPLICATION: ("1", f"{REPLICATION} to 3"),
    IN_SYNC: ("1", f"{IN_SYNC} to 2"),
    UNCLEAN: ("true", f"{UNCLEAN} to false"),
}
_STALE_ADDRESSES = (
    "Brokers go on dialling a replaced pod's old address. Add -Dsun.net.inetaddr.ttl=1 to KAFKA_OPTS, lower "
    "socket.connection.setup.timeout.ms, and set minReadySeconds."
)


def _shown_acks(client: Client) -> int | None:
    """What its variables, command and files show. Sarama, a library for Go, waits only for the leader by default."""
    container = client.container
    variables = (f"{name}={text_of(value)}" for name, value in container.variables.items())
    text = "\n".join((container.command_line, *variables, *map(text_of, container.files.values())))
    if _LEADER_ONLY.search(text):
        return 1
    if _ALL_REPLICAS.search(text) or _IDEMPOTENT.search(text):
        return -1
    return 1 if _SARAMA.search(text) else None


def acks_of(clients: Sequence[Client]) -> int:
    """1 if an application waits for the leader at most, and otherwise -1, which means all replicas in sync."""
    return 1 if 1 in map(_shown_acks, clients) else -1


def reported_acks(clients: Sequence[Client]) -> str:
    """Those of the test writes, and whether all clients have shown them."""
    shown = set(map(_shown_acks, clients))
    if 1 in shown:
        return "1"
    return "all (assumed of its clients)" if None in shown else "all"


def _configured(container: Container) -> SettingValues:
    return {name: value for name in REPORTED if (value := text_of(setting(container, name)))}


def _unsynced(settings: SettingValues) -> list[Unsynced]:
    """Kafka relies on its replicas by design, so any value but 1 counts as its default."""
    if settings.get(_FLUSH) == "1":
        return []
    fix = f"Keep replicas in zones that do not lose power together, or set {_FLUSH} to 1."
    window = "the records that no replica's kernel has written back yet"
    return [Unsynced(f"{_FLUSH} above 1", fix, window, is_default=True)]


def _lost_in_failover(settings: SettingValues) -> tuple[str, str] | None:
    unsafe = {name: change for name, (value, change) in _UNSAFE.items() if settings.get(name) == value}
    found = ", ".join(f"{name}={settings[name]}" for name in unsafe)
    return (f"it was written with {found}", f"Set {', and '.join(unsafe.values())}.") if unsafe else None


def _downtime_fix(settings: SettingValues) -> str:
    copies, needed = int(settings.get(REPLICATION, 0)), int(settings.get(IN_SYNC, 1))
    if not copies or copies > (1 if settings.get(ACKS) == "1" else needed):
        return _STALE_ADDRESSES
    found = f"With {REPLICATION}={copies} and {IN_SYNC}={needed}, a partition needs all its replicas"
    return f"{found}. Set them to 3 and 2, also for the topics that exist."


TUNING = Tuning(_configured, _unsynced, names=REPORTED, asked_by=acks_of)
CLUSTERING = Clustering(
    manages_itself=r"controller[._]quorum[._]|zookeeper[._]connect",
    assumption=Assumption(
        lambda client: _shown_acks(client) is None,
        "acks=all, which is the default of Java's client and of librdkafka, but not of Sarama",
        "Make each producer wait for all replicas, and set that by a variable such as KAFKA_ACKS=all.",
    ),
    lost_in_failover=_lost_in_failover,
    downtime_fix=_downtime_fix,
    election_s=18.0,  # a broker's session with ZooKeeper, or with KRaft after the controllers' own election
)
