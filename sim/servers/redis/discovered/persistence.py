"""What a running Redis would lose, from its answers to ``INFO`` and ``CONFIG GET``."""

from __future__ import annotations

import posixpath
from collections.abc import Mapping
from typing import Any

from sim.errors import Refused
from sim.servers.discovered.persistence import UNEXPECTED, Persistence, Risk, RunningPod
from sim.servers.redis.discovered.directives import APPEND_ONLY_FIX, directives_of, is_official

Info = Mapping[str, Any]
Config = Mapping[str, str]

SETTINGS = ("dir", "dbfilename", "save", "shutdown-on-sigterm", "cluster-config-file")
_DEFAULTS = {"appendonly": "no", "save": "3600 1", "dir": "/data", "dbfilename": "dump.rdb"}
"""Those of the official image."""
_COUNTS_SUBCOMMANDS_SINCE = 7
_SLOW_SNAPSHOT_BYTES_PER_S = 25 * 2**20
_SHUTDOWN_MARGIN_S = 2.0


def require_data_server(info: Info) -> None:
    """Raises Refused for a Sentinel, which speaks the same protocol."""
    if "sentinel" in {info.get("redis_mode"), info.get("server_mode")}:
        raise Refused("A Sentinel answers on the port that sim takes for the server's.", UNEXPECTED)


def persistence_of(info: Info, config: Config, pod: RunningPod) -> Persistence:
    """``info`` has all sections, and ``config`` those of ``SETTINGS`` that this version knows."""
    has_log = {0: False, 1: True}[info["aof_enabled"]]
    directories = [config["dir"]]
    if info.get("cluster_enabled"):  # without this file a node forgets its slots
        directories.append(posixpath.dirname(posixpath.join(config["dir"], config.get("cluster-config-file", ""))))
    if has_log:
        in_crash = with_pod = _risk_with_log(info, config, pod)
    else:
        in_crash = Risk("Redis has no append-only file", APPEND_ONLY_FIX)
        with_pod = _risk_with_snapshots(info, config, pod)
    promotion = _risk_of_promotion(info, pod)
    return Persistence(
        directories=tuple(dict.fromkeys(directories)),
        settings=f'appendonly {"yes" if has_log else "no"}, save "{config["save"]}", dir {config["dir"]}',
        in_crash=in_crash or promotion,
        with_pod=with_pod or promotion,
    )


def _risk_with_log(info: Info, config: Config, pod: RunningPod) -> Risk | None:
    if {info["aof_last_write_status"], info["aof_last_bgrewrite_status"]} != {"ok"}:
        return Risk("Redis fails to write its append-only file")
    if _has_its_first_settings(info) or _has_logged_since_its_start(info) or _starts_alike("yes", config, pod):
        return None
    return Risk("CONFIG SET may have switched Redis' append-only file on, and a new process would then not load it")


def _risk_with_snapshots(info: Info, config: Config, pod: RunningPod) -> Risk | None:
    """Without a log, all depends on the snapshot that Redis writes when it gets SIGTERM."""
    if not _saves_at_shutdown(config):
        return Risk("Redis has no append-only file, and writes no snapshot when it stops", APPEND_ONLY_FIX)
    if info["rdb_last_bgsave_status"] != "ok":
        return Risk("Redis has no append-only file, and its last snapshot failed")
    if info["process_id"] != 1:
        return Risk("Redis is not its container's first process, so it may get no SIGTERM and write no snapshot")
    snapshot_s = max(info["used_memory"] / _SLOW_SNAPSHOT_BYTES_PER_S, 2 * info["rdb_last_bgsave_time_sec"])
    if snapshot_s + _SHUTDOWN_MARGIN_S > pod.shutdown_s:
        return Risk("its grace period, less its preStop hook, may be too short for Redis' last snapshot")
    if _has_its_first_settings(info) or _starts_alike("no", config, pod):
        return None
    return Risk("CONFIG SET may have changed how Redis saves, and a new process may then load older data")


def _risk_of_promotion(info: Info, pod: RunningPod) -> Risk | None:
    """A start script can look the primary up. Fixed arguments make a promoted replica a replica again."""
    was_promoted = info["role"] == "master" and _has_run(info, "replicaof", "slaveof")
    if was_promoted and not pod.container.starts_through_a_shell:
        return Risk("Redis was promoted while it ran, and a new process may replace its keys with its old primary's")
    return None


def _has_run(info: Info, *commands: str) -> bool:
    return any(info.get(f"cmdstat_{command}", {}).get("calls") for command in commands)


def _saves_at_shutdown(config: Config) -> bool:
    on_sigterm = config.get("shutdown-on-sigterm", "").split()
    return "nosave" not in on_sigterm and ("save" in on_sigterm or bool(config["save"]))


def _has_its_first_settings(info: Info) -> bool:
    """Whether its statistics prove that nobody has run CONFIG SET. RESETSTAT leaves its own count in them."""
    major_version = int(str(info["redis_version"]).partition(".")[0])
    if major_version < _COUNTS_SUBCOMMANDS_SINCE or "cmdstat_config|get" not in info:
        return False
    return not _has_run(info, "config|set", "config|resetstat")


def _has_logged_since_its_start(info: Info) -> bool:
    """Whether it has never rewritten its log. Switching the log on begins with a rewrite."""
    is_rewriting = info["aof_rewrite_in_progress"] or info["aof_rewrite_scheduled"]
    return info["aof_last_rewrite_time_sec"] == -1 and not is_rewriting


def _starts_alike(appendonly: str, config: Config, pod: RunningPod) -> bool:
    """Whether the pod's own spec shows that a new process gets the persistence that this one has."""
    if pod.container.starts_through_a_shell:
        return False
    directives = directives_of(pod.container)
    at_start = directives.values
    if directives.is_complete and is_official(pod.container):
        at_start = _DEFAULTS | at_start
    if at_start.get("appendonly") != appendonly:
        return False
    if posixpath.normpath(at_start.get("dir", config["dir"])) != config["dir"]:
        return False
    if appendonly == "yes":
        return True
    return at_start.get("dbfilename") == config["dbfilename"] and "save" in at_start and _saves_at_shutdown(at_start)
