"""Asks a user's server what the applications keep in it. Every question only reads."""

from __future__ import annotations

import re
import time
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from functools import partial

from sim.cluster.resources import PODS, Object, name_of, namespace_of
from sim.errors import Refused, RigError, Unreachable
from sim.manifests.discover.model import Server
from sim.servers.discovered.persistence import expecting_known_answers
from sim.servers.discovered.usage import Backlog, IdSearch, SearchResult
from sim.servers.discovered.usage_access import Contents, LogLine, PodAccess, UsageAccess
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.server_access import login_to
from sim.verify.cluster.view import ServiceBackend
from sim.verify.observers.servers.ledgers import access_to, why_no_login
from sim.verify.observers.servers.queues import command_in

_LOG_QUERY = {"timestamps": "true", "tailLines": "2000"}
_STAMPED_LINE = re.compile(r"^(\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-][\d:]+)) (.*)$", re.MULTILINE)


def search_server(platform: Deployed, server: Server, search: IdSearch) -> SearchResult:
    """Where the server has these ids. Nothing for a broker, whose messages cannot be read in place. Raises SimError."""
    with expecting_known_answers(server.workload.name):
        return usage_of(server).search(login_to(platform, server), search)


def backlogs_of(platform: Deployed, server: Server) -> Sequence[Backlog]:
    """The queues of a broker that outlast their clients; none for another kind of server. Raises SimError."""
    usage = server.store.ledger.access.usage if server.store.ledger else None
    if usage is None or usage.backlogs is None:
        return ()
    with expecting_known_answers(server.workload.name):
        return usage.backlogs(_access_to_any_pod(platform, server))


def contents_of(platform: Deployed, server: Server) -> Contents:
    """Raises SimError."""
    with expecting_known_answers(server.workload.name):
        return usage_of(server).contents(_access_to_any_pod(platform, server))


def usage_of(server: Server) -> UsageAccess:
    """Raises RigError for a server that sim cannot ask."""
    why = why_no_login(server)
    if why or (usage := access_to(server).usage) is None:
        raise RigError(f"{server.workload.name} cannot be asked: {why or 'it does not tell how it is used'}.")
    return usage


def access_to_pod(platform: Deployed, server: Server, pod: Object) -> PodAccess:
    address = pod["status"]["podIP"]
    may_run_commands = platform.cluster.capabilities.may_change_workloads
    return PodAccess(
        login=platform.replication.login(server, ServiceBackend(name_of(pod), address, server.port)),
        endpoint_at=partial(platform.relay.endpoint, address),
        command=command_in(platform, server, pod) if may_run_commands else None,
        log=partial(recent_log, platform, pod, server.container.name),
    )


def _access_to_any_pod(platform: Deployed, server: Server) -> PodAccess:
    """Its login leads to the primary, and to all shards."""
    if not (pods := platform.view.ready_pods(server.workload)):
        raise Unreachable(f"{server.workload.name} has no ready pod.")
    return replace(access_to_pod(platform, server, pods[0]), login=login_to(platform, server))


def recent_log(platform: Deployed, pod: Object, container: str, within_s: float = 180) -> list[LogLine]:
    """The last minutes of the container's log, not redacted. Empty if it cannot be read."""
    path = PODS.path(namespace_of(pod), name_of(pod), "log")
    query = {"container": container, "sinceSeconds": f"{max(within_s, 1):.0f}", **_LOG_QUERY}
    try:
        text = platform.cluster.api.request("GET", path, parameters=query).text
    except Refused:
        return []
    now_s = time.time()
    return [
        LogLine(stamp, now_s - datetime.fromisoformat(stamp).timestamp(), line)
        for stamp, line in _STAMPED_LINE.findall(text)
    ]
