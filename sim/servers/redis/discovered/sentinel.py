"""Asks a running Sentinel whether it could promote a replica."""

from __future__ import annotations

from contextlib import closing
from typing import Any

from sim.errors import Refused
from sim.servers.discovered.clustering import Monitor, MonitorState
from sim.servers.discovered.container import text_of
from sim.servers.discovered.login import Login
from sim.servers.redis.client import client_of, map_driver_errors

_OF_THE_LOGIN = frozenset({"NOAUTH", "WRONGPASS"})
_QUORUM_FIX = (
    "Run three Sentinels or more that reach each other, with a quorum that is a majority of them: 2 of 3. Keep their"
    " configuration file on a PVC, or set 'sentinel myid': each new id counts as one more Sentinel."
)
_UNKNOWN_FIX = (
    "Sentinel learns of replicas from the primary: check the address in 'sentinel monitor', 'sentinel auth-pass',"
    " and the replicas' masterauth."
)
_UNFIT_FIX = "Give a replica a replica-priority above 0, and an address that Sentinel reaches."


def ask_sentinel(login: Login, monitor: Monitor) -> MonitorState:
    """Without a password, else with its own, else with its server's. Raises Unreachable or Refused."""
    *first, last = dict.fromkeys((None, text_of(monitor.password) or None, text_of(login.account.password) or None))
    for password in first:
        try:
            return _ask(login, monitor, password)
        except Refused as refusal:
            if refusal.code not in _OF_THE_LOGIN:
                raise
    return _ask(login, monitor, last)


def _ask(login: Login, monitor: Monitor, password: str | None) -> MonitorState:
    with closing(client_of(login.route(), password)) as opened:
        client: Any = opened

        def ask(*words: str) -> Any:
            with map_driver_errors(login.server):
                return client.execute_command("SENTINEL", *words)

        groups = {each["name"]: each for each in map(_fields, ask("MASTERS"))}
        name = next(iter(groups)) if len(groups) == 1 else monitor.group
        if name not in groups:
            raise Refused(f"{login.server} watches no group {name}.", "ERR")
        group, replicas, no_quorum = groups[name], list(map(_fields, ask("SLAVES", name))), ""
        try:
            ask("CKQUORUM", name)
        except Refused as refusal:
            no_quorum = refusal.evidence if "NOQUORUM" in refusal.evidence else ""
    times_s = int(group["down-after-milliseconds"]) / 1000, 2 * int(group["failover-timeout"]) / 1000
    return MonitorState(*times_s, *obstacle_of(group, replicas, no_quorum))


def obstacle_of(group: dict[str, str], replicas: list[dict[str, str]], no_quorum: str) -> tuple[str, str]:
    """And its fix. From the answers to ``SENTINEL MASTERS``, ``SLAVES`` and ``CKQUORUM``."""
    if not replicas:
        return f"it knows no replica of {group['ip']}:{group['port']}", _UNKNOWN_FIX
    if no_quorum:
        known = int(group["num-other-sentinels"]) + 1
        return f"its quorum is {group['quorum']}, and it knows {known} Sentinels: {no_quorum}", _QUORUM_FIX
    if all(each.get("slave-priority") == "0" or "s_down" in each["flags"] for each in replicas):
        return "every replica that it knows is down, or has replica-priority 0", _UNFIT_FIX
    return "", ""


def _fields(row: list[str]) -> dict[str, str]:
    return dict(zip(row[::2], row[1::2], strict=True))
