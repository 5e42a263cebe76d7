"""The agent that collects every server's log into Redis Streams (sections 8 and 9), in FluentBit's place."""

from __future__ import annotations

from typing import Final

from sim.documented.servers.log_agent.configuration import LOGS, STATE, configuration
from sim.documented.servers.log_agent.kind import HEALTH
from sim.documented.servers.redis.plan import PASSWORD_SECRET
from sim.documented.topology.plan.draft import PlanDraft
from sim.documented.topology.plan.monitored import http_check, monitoring_server
from sim.topology.names import server_names
from sim.topology.plan.model import FileSpec, PortSpec, ServerSpec

KIND: Final = "log-agent"
_CONFIG: Final = "/etc/syslog-ng/syslog-ng.conf"
_SHARE: Final = 0.25
"""Of the cache's memory, for all logs together."""
_UNLIMITED_CACHE_BYTES: Final = 256 * 2**20


def plan_log_agent(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    """Empty when the topology has no log agent or no Redis."""
    documented, cache = draft.topology.servers.get(KIND), draft.topology.cache
    if documented is None or cache is None:
        return ()
    image, name = draft.images[KIND], documented.name
    declare = draft.differences_of(name, documented.section)
    declare.correction(
        "C33", f"{image.software} collects the logs in place of FluentBit", "FluentBit cannot write to Redis"
    )
    declare.departure(
        "it logs in to Redis as the operator", f"{image.software} sends a password there, and no user's name"
    )
    memory_bytes = draft.limits(cache.resources)[1].memory_bytes or _UNLIMITED_CACHE_BYTES
    most_bytes = int(memory_bytes * _SHARE / len(server_names(draft.topology, draft.environment_name)))
    server = monitoring_server(
        draft,
        name,
        name,
        kind=KIND,
        image=image,
        command=(
            *("sh", "-c"),
            f"busybox httpd -p {documented.port} -h /srv && exec syslog-ng --foreground --no-caps",
        ),
        files=(FileSpec(_CONFIG, configuration(draft, cache, PASSWORD_SECRET, most_bytes)),),
        ports=(PortSpec("http", documented.port),),
        resources=documented.resources,
        section=documented.section,
        healthcheck=http_check(documented.port, HEALTH),
        # On Kubernetes its read offsets and disk buffer persist on the node, so that a replacement pod resumes.
        data_path=STATE,
        persistent=True,
        container_logs=LOGS,
        start_cost_cpu_s=0.1,
        after=(cache.name,),
        facts={"password_secret": PASSWORD_SECRET, "most_bytes": str(most_bytes)},
    )
    return (server,)


PLANNERS = {"log-agent": plan_log_agent}
