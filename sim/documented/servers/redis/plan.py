"""Redis (section 8): one instance with a password and its data in ``/data``."""

from __future__ import annotations

from collections.abc import Sequence

from sim.documented.servers.redis.arguments import Arguments
from sim.documented.servers.redis.differences import declare_differences
from sim.documented.topology.plan.access import cache_commands, cache_users
from sim.documented.topology.plan.draft import PlanDraft, pod_name, secret_name
from sim.topology.model import Cache, Topology
from sim.topology.plan.model import FileSpec, Healthcheck, PortSpec, ServerSpec
from sim.topology.plan.pod_labels import CACHE, own_labels

PASSWORD_SECRET = secret_name("redis", "password")
_CONFIG = "/etc/redis/sim.conf"
_USUAL_PORT = 6379


def plan_redis(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    """The one Redis instance, or nothing when the topology has no cache."""
    return (_server(draft, draft.topology.cache),) if draft.topology.cache else ()


def _server(draft: PlanDraft, cache: Cache) -> ServerSpec:
    declare_differences(draft, cache)
    return redis_server(draft, cache, draft.next_address())


def redis_server(
    draft: PlanDraft, cache: Cache, address: str, *, directives: Sequence[str] = (), more_commands: Sequence[str] = ()
) -> ServerSpec:
    """The documented server. A cluster's node has further ``directives``, and allows the services ``more_commands``."""
    namespace = draft.environment.namespace
    requests, limits = draft.limits(cache.resources)
    commands = (*cache_commands(draft.images["redis"].version_tuple), *more_commands)
    liveness = cache.probes.liveness
    return ServerSpec(
        name=cache.name,
        kind="redis",
        namespace=namespace,
        app=cache.name,
        hostname=pod_name(cache.name),
        address=address,
        aliases=draft.names(cache.name, namespace),
        image=draft.images["redis"],
        command=("redis-server", _CONFIG),
        environment={},
        files=(FileSpec(_CONFIG, _configuration(draft.topology, cache, " ".join(commands), directives)),),
        ports=(PortSpec("redis", cache.port),),
        requests=requests,
        limits=limits,
        section=cache.section,
        data_path=cache.data_path,
        persistent=draft.persistent,
        healthcheck=Healthcheck(
            (
                "sh",
                "-c",
                f'REDISCLI_AUTH="$(sed -n "s/^requirepass //p" {_CONFIG})" redis-cli{_port(cache)} ping | grep -q PONG',
            ),
            float(liveness.initial_delay_s),
            float(liveness.period_s),
        )
        if liveness
        else None,
        start_cost_cpu_s=0.1,
        facts={"password_secret": PASSWORD_SECRET},
        labels=own_labels(cache.name, CACHE),
    )


def _port(cache: Cache) -> str:
    return "" if cache.port == _USUAL_PORT else f" -p {cache.port}"


def _configuration(topology: Topology, cache: Cache, commands: str, directives: Sequence[str]) -> str:
    """The Redis configuration file.

    The default user is for the operator. Each service has its own user, restricted to its own keys and to no pub/sub
    channel. The documented arguments come last, because Redis uses the last value of a directive, as it does for
    arguments on its command line.
    """
    lines = (
        "bind 0.0.0.0",
        "protected-mode no",
        f"requirepass ${{{PASSWORD_SECRET}}}",
        *(
            f"user {user.name} on >${{{user.password_secret}}} ~{user.prefix}* resetchannels {commands}"
            for user in cache_users(topology)
        ),
        *(() if cache.port == _USUAL_PORT else (f"port {cache.port}",)),
        f"dir {cache.data_path}",
        "appendonly yes",
        "appendfsync everysec",
        *directives,
        *Arguments.of(cache.args).lines(f"${{{PASSWORD_SECRET}}}"),
    )
    return "".join(f"{line}\n" for line in lines)


PLANNERS = {"redis": plan_redis}
