"""Replica sets of MongoDB in anybody's manifests. Their members vote, so each is a monitor of the others."""

from __future__ import annotations

import re

from sim.servers.discovered.clustering import Assumption, Clustering, Monitor
from sim.servers.discovered.container import Container, parse_image, text_of
from sim.servers.discovered.login import Client
from sim.servers.mongodb.configuration import port_of, set_name
from sim.servers.mongodb.tuning import lost_in_failover

_ELECTION_TIMEOUT_S = 10.0
_FIRST_WITH_MAJORITY = 5
"""Since this version a set waits for the majority by default. Sim has no earlier build."""
_IN_A_SET = r"--replSet\b|\breplSetName\b|^MONGODB_REPLICA_SET_MODE="
_DIRECT = r"directConnection=true|[?&]connect=direct"
_FINDS_THE_SET = re.compile(r"mongodb\+srv://|mongodb://[^/\s]*,|replicaSet=|directConnection=false")
_NAMES_THE_SET = re.compile(r"(?i)REPLICA_?SET")
_JAVA_OR_PHP_VARIABLE = re.compile(r"(?:SPRING|QUARKUS|PHP|LARAVEL|SYMFONY)_\w+|JAVA_(?:TOOL_)?OPT(?:ION)?S")
_JAVA_OR_PHP_PROGRAM = re.compile(r"(?<![a-z])(?:php|frankenphp|artisan|laravel|symfony|java)(?![a-z])")
_SOONER = "Run at least three voting members. If an election still takes too long, lower electionTimeoutMillis."


def _monitors(container: Container, _text: str) -> list[Monitor]:
    name = set_name(container)
    if name is None or container.init:
        return []
    return [Monitor("mongod", text_of(name), "", None, port_of(container), None, *[_ELECTION_TIMEOUT_S] * 2)]


def _names_one_seed(container: Container) -> bool:
    """Whether nothing in its variables tells a driver to look for the other members."""
    for name, value in container.variables.items():
        if _NAMES_THE_SET.search(name) or _FINDS_THE_SET.search(text_of(value)):
            return False
    return True


def _stays_with_its_seed(container: Container) -> bool:
    """From one seed most drivers go on to find the set. Those of Java and PHP do not."""
    is_java_or_php = any(map(_JAVA_OR_PHP_VARIABLE.fullmatch, container.variables)) or _JAVA_OR_PHP_PROGRAM.search(
        f"{parse_image(container.image).name} {container.name} {container.command_line}"
    )
    has_a_uri = any("mongodb://" in text_of(value) for value in container.variables.values())
    return bool(is_java_or_php) and has_a_uri and _names_one_seed(container)


def _may_stay_with_its_seed(client: Client) -> bool:
    container = client.container
    is_direct = any(re.search(_DIRECT, text_of(value)) for value in container.variables.values())
    return _names_one_seed(container) and not is_direct and not _stays_with_its_seed(container)


def _splits_otherwise(container: Container) -> str:
    major = parse_image(container.image).line.partition(".")[0]
    is_older = major and int(major) < _FIRST_WITH_MAJORITY
    return f"MongoDB {major} acknowledges with w=1 by default, and the version that ran does not" if is_older else ""


CLUSTERING = Clustering(
    follows=rf"^MONGODB_(?:INITIAL_)?PRIMARY_HOST=(.*)|{_IN_A_SET}",
    manages_itself=_IN_A_SET,
    monitors=_monitors,
    monitor_sign=rf"\A(?![\s\S]*(?:{_DIRECT}))",
    stays_with_its_seed=_stays_with_its_seed,
    assumption=Assumption(
        _may_stay_with_its_seed,
        "a driver that finds the primary from one address; those of PHP and Java do not",
        "Add replicaSet=NAME to the connection string.",
    ),
    client_fix="List the members in the connection string, with replicaSet=NAME and without directConnection=true.",
    has_own_sharding=True,
    splits_otherwise=_splits_otherwise,
    split_fix="Name each member by its pod's DNS name in a headless Service, and call rs.initiate on one pod only.",
    fencing_fix="Set w=majority in the applications' connection strings.",
    lost_in_failover=lost_in_failover,
    election_s=_ELECTION_TIMEOUT_S * 1.15,  # each member adds a random share
    downtime_fix=lambda _settings: _SOONER,
)
