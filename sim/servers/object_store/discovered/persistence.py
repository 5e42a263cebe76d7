"""Where a running MinIO has its drives. It writes each object to them before it acknowledges it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sim.servers.discovered.persistence import Persistence, RunningPod


def persistence_of(info: Mapping[str, Any], pod: RunningPod) -> Persistence:
    """``info`` is the admin API's, and lists all servers. If none has the pod's name, the drives of all count."""
    servers = info["servers"]
    in_this_pod = [server for server in servers if server["endpoint"].split(":")[0].split(".")[0] == pod.hostname]
    drives = dict.fromkeys(drive["path"] for server in in_this_pod or servers for drive in server["drives"])
    return Persistence(directories=tuple(drives), settings=f"the drives {', '.join(drives)}")
