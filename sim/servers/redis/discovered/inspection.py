"""A running Redis: its process, its ACL users, and what the settings that it reports would lose."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from sim.servers.discovered.container import Container, Value, text_of
from sim.servers.discovered.inspection import Inspection, Process
from sim.servers.discovered.login import Credentials
from sim.servers.discovered.store import Durability, ServerPod, Setting
from sim.servers.discovered.tuning import SettingValues
from sim.servers.redis.discovered.directives import APPEND_ONLY_FIX

DEFAULT_USER = "default"
_ACL_USER = re.compile(r"(?:^[ \t]*|--)user[ \t]+(\S+)[ \t]+(.*)", re.MULTILINE)
_ALL_COMMANDS = frozenset({"+@all", "allcommands"})


def _is_server(process: Process) -> bool:
    return not re.search(r"\[sentinel\]|--sentinel\b", process.command_line)


def _accounts(_named: Credentials, container: Container, passwords: Sequence[Value]) -> Iterator[Credentials]:
    """An ACL file usually has only the hashes, so each user is tried with each password."""
    yield Credentials(asks_no_password=True)
    for user in (None, *_acl_users(container)):
        yield from (Credentials(user, password) for password in passwords)


def _acl_users(container: Container) -> list[Value]:
    """The enabled ones beside the default user; first those that may run every command."""
    text = "\n".join((container.command_line, *map(text_of, container.files.values())))
    rules = {name: rule.split() for name, rule in _ACL_USER.findall(text) if name != DEFAULT_USER}
    enabled = (name for name, rule in rules.items() if "on" in rule)
    return [Value(name) for name in sorted(enabled, key=lambda name: _ALL_COMMANDS.isdisjoint(rules[name]))]


def reported_durability(settings: SettingValues, pod: ServerPod) -> Durability | None:
    """None for a Redis without a log that does not tell whether it saves snapshots."""
    if settings.get("appendonly") == "yes":
        return Durability()
    if "save" not in settings:
        return None
    saves_nothing = not settings["save"]
    return Durability(
        is_cache=saves_nothing or not pod.has_volume,
        lost_in_crash=Setting("Redis has no append-only file", APPEND_ONLY_FIX),
        lost_with_pod=Setting("Redis has snapshots switched off", APPEND_ONLY_FIX) if saves_nothing else None,
    )


INSPECTION = Inspection(
    programs=("redis-server", "valkey-server", "keydb-server"),
    is_server=_is_server,
    files=(
        "/etc/{redis,valkey,keydb}.conf",
        "/{etc,usr/local/etc}/{redis,valkey,keydb}/*.{conf,acl}",
        "/opt/bitnami/{redis,valkey}/etc/*.{conf,acl}",
    ),
    accounts=_accounts,
)
