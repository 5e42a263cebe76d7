"""The InnoDB cluster that section 5 plans: a group with a single primary, read replicas, and MySQL Router in front.

It runs beside the documented servers and has the schema and the account of each, with the same password. So a service
needs only another host and port to use it (the environment's ``clusters``), and a policy to leave its namespace.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from sim.documented.servers.mysql.plan import INIT_FILE, NO_BINARY_LOG, schema_sql
from sim.documented.servers.mysql_cluster import configuration, router
from sim.documented.servers.mysql_cluster.configuration import ACCOUNT_SECRET, MEMBER, REPLICA
from sim.documented.topology.plan.draft import PlanDraft, pod_name, secret_name
from sim.errors import RigError
from sim.servers.mysql.startup import DATA_PATH, server_flags
from sim.support.quantities import format_memory
from sim.topology.model import DatabaseCluster
from sim.topology.plan.model import FileSpec, Limits, PortSpec, ServerSpec
from sim.topology.plan.pod_labels import operator_labels

NODE_KIND: Final = "mysql-cluster"
ROUTER_KIND: Final = "mysql-router"
APP: Final = NODE_KIND
"""Of the router, too, so that this one name selects the whole cluster. It is also the namespace."""
ROUTER: Final = f"{APP}-router"
ROUTER_LABELS: Final = operator_labels(APP, "router")

_ROOT_SECRET: Final = secret_name(APP, "root-password")
_LEAST_MEMORY_BYTES: Final = 768 * 2**20
"""A member uses 410 MiB when it is new, and 530 MiB after some drills."""
_ROUTER_LIMITS: Final = Limits(128 * 2**20, 0.5)


def plan_nodes(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    """The group's members, then the read replicas; none for a topology that does not plan the cluster."""
    cluster = draft.topology.database_server.cluster
    if cluster is None or not draft.topology.databases:
        return ()
    roles = _roles(cluster)
    image = draft.images["mysql"]
    if image.software == "mariadb" and any(map(draft.requested, roles)):
        raise RigError(
            f"{APP} needs group replication, which MariaDB does not have.",
            evidence=f"the databases' image is {image.reference}",
            next_step="get an image of MySQL (sim images ensure mysql), or do not start the cluster",
        )
    _add_deviations(draft)
    addresses = {name: draft.next_address() for name in roles}
    members = [addresses[name] for name, role in roles.items() if role == MEMBER]
    nodes = []
    for server_id, (name, role) in enumerate(roles.items(), start=1):
        flags = configuration.node_flags(server_id, addresses[name], draft.topology.database_server.port)
        if role == MEMBER:
            flags += configuration.member_flags(addresses[name], members, cluster.expel_timeout_s)
        nodes.append(_node(draft, name, role, addresses[name], flags))
    return tuple(nodes)


def plan_router(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    shape = draft.topology.database_server
    if shape.cluster is None or not draft.topology.databases:
        return ()
    roles, name = _roles(shape.cluster), ROUTER
    seeds = [f"{draft.names(node, APP)[-1]}:{shape.port}" for node, role in roles.items() if role == MEMBER]
    deviation = "sim writes the metadata that the router reads"
    draft.add_deviation(name, deviation, "MySQL Shell, which usually does, is not in the image", shape.section)
    server = ServerSpec(
        name=name,
        kind=ROUTER_KIND,
        namespace=APP,
        app=APP,
        hostname=pod_name(name),
        address=draft.next_address(),
        aliases=draft.names(name, APP),
        image=draft.images[ROUTER_KIND],
        command=router.COMMAND,
        replaces_entrypoint=True,
        environment={},
        files=router.files(seeds),
        ports=(PortSpec("mysql", router.WRITE_PORT), PortSpec("read-only", router.READ_PORT)),
        requests=Limits(),
        limits=_ROUTER_LIMITS,
        section=shape.section,
        after=tuple(roles),
        facts={**_facts(draft), **_accounts(draft)},
        labels=ROUTER_LABELS,
    )
    return (server,)


def _roles(cluster: DatabaseCluster) -> Mapping[str, str]:
    members = {f"{APP}-{number}": MEMBER for number in range(cluster.members)}
    return members | {f"{APP}-replica-{number}": REPLICA for number in range(cluster.read_replicas)}


def _node(draft: PlanDraft, name: str, role: str, address: str, flags: tuple[str, ...]) -> ServerSpec:
    shape, image = draft.topology.database_server, draft.images["mysql"]
    requests, limits = _limits(draft)
    args = tuple(arg for arg in shape.args if arg not in NO_BINARY_LOG)
    schemas = [line for database in draft.topology.databases.values() for line in schema_sql(database)]
    return ServerSpec(
        name=name,
        kind=NODE_KIND,
        namespace=APP,
        app=APP,
        hostname=pod_name(name),
        address=address,
        aliases=draft.names(name, APP),
        image=image,
        # Of two flags with the same name the later one counts.
        command=("mysqld", *server_flags(image, args), *flags, f"--init-file={INIT_FILE}"),
        environment={},
        files=(FileSpec(INIT_FILE, configuration.init_sql(_ROOT_SECRET, schemas)),),
        ports=(PortSpec("mysql", shape.port),),
        requests=requests,
        limits=limits,
        section=shape.section,
        data_path=DATA_PATH,
        persistent=True,
        # Members from a snapshot first search for their old group until they give up.
        ready_timeout_s=240.0,
        start_cost_cpu_s=2.0,
        facts={**_facts(draft), "role": role},
        labels=operator_labels(APP, role),
    )


def _facts(draft: PlanDraft) -> Mapping[str, str]:
    """Probes, ledgers and shells use the first database."""
    database = next(iter(draft.topology.databases.values()))
    return {
        "schema": database.schema_name,
        "user": database.user,
        "password_secret": secret_name(database.deployment, "password"),
        "root_password_secret": _ROOT_SECRET,
        "account_secret": ACCOUNT_SECRET,
    }


def _accounts(draft: PlanDraft) -> Mapping[str, str]:
    """The ``schemas``, and the account of each."""
    databases = draft.topology.databases.values()
    return {
        "schemas": ",".join(one.schema_name for one in databases),
        **{f"{one.schema_name}.user": one.user for one in databases},
        **{f"{one.schema_name}.password_secret": secret_name(one.deployment, "password") for one in databases},
    }


def _limits(draft: PlanDraft) -> tuple[Limits, Limits]:
    requests, limits = draft.limits(draft.topology.database_server.resources)
    if limits.memory_bytes is not None:
        limits = replace(limits, memory_bytes=max(limits.memory_bytes, _LEAST_MEMORY_BYTES))
    return requests, limits


def _add_deviations(draft: PlanDraft) -> None:
    shape = draft.topology.database_server
    found = {
        f"it runs in the namespace {APP}, without network policies": "the document has no rule for its traffic",
    }
    for flag in sorted(NO_BINARY_LOG.intersection(shape.args)):
        found[f"{flag} is not passed"] = "replication needs the binary log"
    documented_bytes = draft.limits(shape.resources)[1].memory_bytes
    if documented_bytes is not None and documented_bytes < _LEAST_MEMORY_BYTES:
        deviation = f"a node may use {format_memory(_LEAST_MEMORY_BYTES)}, not {format_memory(documented_bytes)}"
        found[deviation] = "group replication and the performance schema, which the router reads, need more memory"
    if not draft.persistent:
        found["each node has a persistent volume"] = "a node must keep its data and its UUID when its image changes"
    for what, reason in found.items():
        draft.add_deviation(APP, what, reason, shape.section)


PLANNERS = {"mysql-cluster": plan_nodes}
