"""The RabbitMQ cluster (section 6): three nodes, named as the RabbitMQ cluster operator names them."""

from __future__ import annotations

import json
from collections.abc import Mapping
from importlib.resources import files
from typing import Any

from sim.documented.servers.rabbitmq.declared_queues import declared_queues
from sim.documented.servers.rabbitmq.differences import declare_differences
from sim.documented.servers.rabbitmq.documented_policies import broker_policies
from sim.documented.topology.plan.access import broker_users, unclaimed_exchange, unclaimed_queue
from sim.documented.topology.plan.draft import PlanDraft, open_port_check, secret_name
from sim.errors import BadInput
from sim.servers.rabbitmq.cluster_operator import ERLANG_FLAGS, OPERATOR_GRACE_S
from sim.topology.model import Broker
from sim.topology.plan.model import FileSpec, PortSpec, ServerSpec
from sim.topology.plan.pod_labels import BROKER, operator_labels

USER_SECRET = secret_name("rabbitmq", "password")
ADMIN_SECRET = secret_name("rabbitmq-admin", "password")
COOKIE_SECRET = secret_name("rabbitmq", "erlang-cookie")
APPLICATION_USER = "ecommerce"
ADMIN_USER = "operator"


_DEFINITIONS = "/etc/rabbitmq/definitions.json"
_PRELOAD = "/etc/rabbitmq/preload.erl"
# The start script would put the boot before any argument that it is given.
_PRELOADING = {"RABBITMQ_NODE_ONLY": "true", "RABBITMQ_SERVER_START_ARGS": f"-run file eval {_PRELOAD} -s rabbit boot"}
_NEW_BOOT_SINCE = (3, 13)
"""Only earlier releases are known to load all their code at the start."""
_SHORT_PATTERNS_SINCE = (4, 2, 8)
"""The length limit for patterns applies from this release on; in 4.3 from 4.3.2 on (``rabbit_re``)."""
_LONGEST_PATTERN = 1024


def node_names(draft: PlanDraft) -> tuple[str, ...]:
    broker = draft.topology.broker
    return tuple(f"{broker.name}-server-{i}" for i in range(broker.replicas))


def imported_queues(node: ServerSpec) -> tuple[str, ...]:
    """The queues that the node declares at its first start."""
    definitions = next(file.content for file in node.files if file.path == _DEFINITIONS)
    return tuple(queue["name"] for queue in json.loads(definitions)["queues"])


def plan_rabbitmq(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    names = node_names(draft)
    declare_differences(draft, administrator=ADMIN_USER, probe_user=APPLICATION_USER)
    return tuple(_node(draft, name, names) for name in names)


def _node_name(draft: PlanDraft, name: str) -> str:
    broker = draft.topology.broker
    return f"{name}.{broker.name}-nodes.{broker.namespace}"


def node_host(draft: PlanDraft, name: str) -> str:
    """A node's fully qualified name on the pod network."""
    return f"{_node_name(draft, name)}.svc.{draft.topology.cluster_domain}"


def _node(draft: PlanDraft, name: str, names: tuple[str, ...]) -> ServerSpec:
    broker = draft.topology.broker
    requests, limits = draft.limits(broker.resources)
    nodes = f"{broker.name}-nodes"
    host = _node_name(draft, name)
    preloads = _has_old_boot(draft)
    return ServerSpec(
        name=name,
        kind="rabbitmq",
        namespace=broker.namespace,
        app=broker.name,
        hostname=name,
        address=draft.next_address(),
        aliases=(
            host,
            node_host(draft, name),
            *draft.names(broker.name, broker.namespace),
            *draft.names(nodes, broker.namespace),
        ),
        image=draft.images["rabbitmq"],
        command=("rabbitmq-server",),
        environment={
            "RABBITMQ_NODENAME": f"rabbit@{host}",
            "RABBITMQ_USE_LONGNAME": "true",
            "RABBITMQ_ERLANG_COOKIE": f"${{{COOKIE_SECRET}}}",
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": ERLANG_FLAGS,
            "RABBITMQ_CTL_ERL_ARGS": ERLANG_FLAGS,
            **(_PRELOADING if preloads else {}),
            **_moved(
                {"RABBITMQ_DIST_PORT": (broker.distribution_port, 25672), "ERL_EPMD_PORT": (broker.epmd_port, 4369)}
            ),
        },
        files=(
            FileSpec("/etc/rabbitmq/rabbitmq.conf", _configuration(draft, names, limits.memory_bytes)),
            FileSpec("/etc/rabbitmq/enabled_plugins", f"[{','.join(broker.plugins)}].\n"),
            FileSpec(_DEFINITIONS, _definitions(draft), 0o644),
            *([FileSpec(_PRELOAD, _preload_script())] if preloads else []),
        ),
        ports=(
            PortSpec("amqp", broker.amqp_port),
            PortSpec("management", broker.management_port),
            PortSpec("metrics", broker.metrics_port),
            PortSpec("distribution", broker.distribution_port, published=False),
            PortSpec("epmd", broker.epmd_port, published=False),
        ),
        requests=requests,
        limits=limits,
        labels=operator_labels(broker.name, BROKER),
        section=broker.section,
        data_path="/var/lib/rabbitmq/mnesia",
        persistent=draft.persistent,
        healthcheck=open_port_check(broker.amqp_port),
        stop_grace_s=OPERATOR_GRACE_S,
        start_cost_cpu_s=4.0,
        facts={
            "vhost": broker.vhost,
            "user": APPLICATION_USER,
            "password_secret": USER_SECRET,
            "admin_user": ADMIN_USER,
            "admin_password_secret": ADMIN_SECRET,
            "node_name": f"rabbit@{host}",
        },
    )


def _has_old_boot(draft: PlanDraft) -> bool:
    return draft.images["rabbitmq"].version_tuple < _NEW_BOOT_SINCE


def _preload_script() -> str:
    return (files("sim.servers.rabbitmq") / "official" / "preload.erl").read_text()


def _moved(ports: Mapping[str, tuple[int, int]]) -> dict[str, str]:
    """Setting → port, only for ports that differ from RabbitMQ's default. ``ports`` has (port, default port)."""
    return {name: str(port) for name, (port, usual) in ports.items() if port != usual}


def _configuration(draft: PlanDraft, names: tuple[str, ...], limit_bytes: int | None) -> str:
    broker = draft.topology.broker
    values = {
        **broker.config,
        **_moved(
            {
                "listeners.tcp.default": (broker.amqp_port, 5672),
                "management.tcp.port": (broker.management_port, 15672),
                "prometheus.tcp.port": (broker.metrics_port, 15692),
            }
        ),
        "cluster_partition_handling": broker.partition_handling,
        "cluster_formation.peer_discovery_backend": "classic_config",
        **{
            f"cluster_formation.classic_config.nodes.{i}": f"rabbit@{_node_name(draft, n)}"
            for i, n in enumerate(names, 1)
        },
        "definitions.import_backend": "local_filesystem",
        "definitions.local.path": _DEFINITIONS,
        "definitions.skip_if_unchanged": "true",
        "cluster_name": broker.name,
        # No default_queue_type: the virtual host has it. 3.12.14 would apply the node's to exclusive, auto-delete and
        # transient queues too, and refuse them, since a quorum queue can be none of these.
        "loopback_users.guest": "true",
        "log.console": "true",
        "log.console.level": "info",
        "log.console.use_colors": "off",
        "log.file": "false",
    }
    if limit_bytes is not None:
        # Otherwise the node would calculate its memory watermark from the host's memory instead of its limit. The
        # cluster operator also sets this key from the limit, so the documented deployment has it, too.
        values["total_memory_available_override_value"] = str(limit_bytes)
    return "".join(f"{key} = {value}\n" for key, value in values.items())


def _definitions(draft: PlanDraft) -> str:
    """The definitions that every node imports at boot.

    The services' queues are included only when the topology lacks the service that declares them.
    """
    broker = draft.topology.broker
    users = broker_users(draft.topology)
    unclaimed = unclaimed_exchange(broker)
    queues, bindings = declared_queues(draft.topology, coordinated=not draft.declares_queues)
    queue_type = {"default_queue_type": broker.default_queue_type}
    definitions = {
        # Before 4.0 the type is read from the metadata alone.
        "vhosts": [{"name": broker.vhost, **queue_type, "metadata": queue_type}],
        "users": [
            {"name": ADMIN_USER, "password": f"${{{ADMIN_SECRET}}}", "tags": ["administrator"]},
            {"name": APPLICATION_USER, "password": f"${{{USER_SECRET}}}", "tags": []},
            *({"name": user.name, "password": f"${{{user.password_secret}}}", "tags": []} for user in users),
        ],
        "permissions": [
            *(_permission(broker, user, ".*", ".*", ".*") for user in (ADMIN_USER, APPLICATION_USER)),
            *(_permission(broker, user.name, user.configure, user.write, user.read) for user in users),
        ],
        "exchanges": [
            *(_exchange(broker, exchange.name, exchange.type) for exchange in broker.exchanges),
            # Dead letters are routed by the name of the service that owns the queue; all others go to the unclaimed
            # queue.
            _exchange(broker, broker.dead_letter_exchange, "direct", {"alternate-exchange": unclaimed}),
            _exchange(broker, unclaimed, "fanout"),
        ],
        "queues": [
            {
                "name": unclaimed_queue(broker),
                "vhost": broker.vhost,
                "durable": True,
                "auto_delete": False,
                "arguments": {"x-queue-type": broker.default_queue_type},
            },
            *queues,
        ],
        "bindings": [
            {
                "source": unclaimed,
                "vhost": broker.vhost,
                "destination": unclaimed_queue(broker),
                "destination_type": "queue",
                "routing_key": "",
                "arguments": {},
            },
            *bindings,
        ],
        "policies": list(broker_policies(draft.topology)),
    }
    _refuse_long_patterns(draft, definitions)
    return json.dumps(definitions, indent=1) + "\n"


def _refuse_long_patterns(draft: PlanDraft, definitions: Mapping[str, Any]) -> None:
    """Raise BadInput for a pattern over RabbitMQ's length limit.

    RabbitMQ would only log a warning, start, and skip all definitions after that pattern.
    """
    version = draft.images["rabbitmq"].version_tuple
    if version < _SHORT_PATTERNS_SINCE or (4, 3) <= version < (4, 3, 2):
        return
    grants = {
        p["user"]: max(len(p[kind]) for kind in ("configure", "write", "read")) for p in definitions["permissions"]
    }
    policies = {f"policy {policy['name']}": len(policy["pattern"]) for policy in definitions["policies"]}
    for name, length in {**grants, **policies}.items():
        if length > _LONGEST_PATTERN:
            raise BadInput(
                f"The topology has too many services for RabbitMQ {'.'.join(map(str, version))}: it accepts patterns of"
                f" {_LONGEST_PATTERN} characters, and the names in that of {name} need {length}.",
                next_step="give the services shorter names, or run a release before 4.2.8",
            )


def _permission(broker: Broker, user: str, configure: str, write: str, read: str) -> dict[str, str]:
    return {"user": user, "vhost": broker.vhost, "configure": configure, "write": write, "read": read}


def _exchange(broker: Broker, name: str, kind: str, arguments: Mapping[str, str] | None = None) -> dict[str, Any]:
    return {
        "name": name,
        "vhost": broker.vhost,
        "type": kind,
        "durable": True,
        "auto_delete": False,
        "internal": False,
        "arguments": dict(arguments or {}),
    }


PLANNERS = {"rabbitmq": plan_rabbitmq}
