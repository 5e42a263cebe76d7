"""The settings of a mongod: its options, its YAML file, and the variables from which Bitnami's image writes that."""

from __future__ import annotations

import re
from dataclasses import replace

import yaml

from sim.servers.discovered.container import Container, Value, text_of
from sim.support import plain

_BITNAMI_FILE = "/opt/bitnami/mongodb/conf/mongodb.conf"
_NAMED_FILE = re.compile(r"""(?:^|\s)(?:--config[= ]|-f )\s*["']?([^\s"']+)""")


def with_flags(container: Container) -> Container:
    """With the options that Bitnami's image passes on from a variable, and those in a script that the command runs."""
    scripts = (
        file for path, file in container.files.items() if path.endswith(".sh") and path in container.command_line
    )
    starts = (replace(file, text=line) for file in scripts for line in _starts_in(text_of(file)))
    extra = filter(None, [container.variable("MONGODB_EXTRA_FLAGS")])
    return replace(container, words=(*container.words, *starts, *extra))


def _starts_in(script: str) -> list[str]:
    return re.findall(r"^[^#\n]*\bmongo[ds]\s+-.*", script.replace("\\\n", " "), re.MULTILINE)


def has_flag(container: Container, name: str) -> bool:
    return bool(re.search(rf"(?:^|\s)--{name}\b", with_flags(container).command_line))


def setting(container: Container, option: str, path: str, *variables: str) -> Value | None:
    """An option, or else the value at that dotted path of its file, or else a variable. Without text it is unknown."""
    container = with_flags(container)
    return (option and container.option(option)) or _in_file(container, option, path) or container.variable(*variables)


def _in_file(container: Container, option: str, path: str) -> Value | None:
    named = _NAMED_FILE.findall(container.command_line)
    file = container.files.get(named[-1] if named else _BITNAMI_FILE)
    if file is None:
        return None
    try:
        document = yaml.safe_load(text_of(file))
    except (yaml.YAMLError, ValueError, RecursionError):
        document = None
    if not isinstance(document, dict):  # the format of old versions has the options' names
        return container.setting(option) if option else None
    value = document.get(path, plain.at(document, *path.split(".")))
    return replace(file, text=str(value)) if isinstance(value, str | int) else None


def set_name(container: Container) -> Value | None:
    """None for a server that stands alone."""
    by_bitnami = container.variable("MONGODB_REPLICA_SET_MODE")
    return setting(container, "replSet", "replication.replSetName") or by_bitnami


def sharding_role(container: Container) -> str:
    """``configsvr``, ``shardsvr``, ``mongos``, or empty."""
    flagged = (role for role in ("configsvr", "shardsvr") if has_flag(container, role))
    if has_flag(container, "configdb") or setting(container, "", "sharding.configDB"):
        return "mongos"
    return next(flagged, text_of(setting(container, "", "sharding.clusterRole", "MONGODB_SHARDING_MODE")))


def is_arbiter(container: Container) -> bool:
    """Only Bitnami's image is told so. Any other learns it from the set, and its name is a sign at most."""
    return text_of(container.variable("MONGODB_REPLICA_SET_MODE")) == "arbiter"


def port_of(container: Container) -> int:
    given = text_of(setting(container, "port", "net.port", "MONGODB_PORT_NUMBER"))
    usual = {"shardsvr": 27018, "configsvr": 27019}.get(sharding_role(container), 27017)
    return int(given) if re.fullmatch(r"[1-9][0-9]{0,4}", given) else usual
