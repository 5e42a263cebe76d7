"""How the planned RabbitMQ nodes differ from those that the operator makes of the documented settings.

A setting has one name in ``rabbitmq.conf``, and often another in the running node.
"""

from __future__ import annotations

from sim.documented.topology.plan.access import broker_users
from sim.documented.topology.plan.draft import Differences, PlanDraft
from sim.servers.rabbitmq.cluster_operator import TOTAL_MEMORY


def declare_differences(draft: PlanDraft, *, administrator: str, probe_user: str) -> None:
    broker = draft.topology.broker
    declare = draft.differences_of(broker.name, broker.section)
    _declare_settings(declare)
    _declare_queues(declare)
    declare.departure(
        f"the virtual host {broker.vhost}, an administrator, and for each service a user limited to its queues",
        "the document names no account; the operator creates one administrator, whom all services would share",
        *(f"vhost {broker.vhost}", "vhost /=absent", "user guest=absent", "loopback_users*", f"user {administrator}"),
        *(f"user {user.name}" for user in broker_users(draft.topology)),
    )
    declare.departure(
        f"a user {probe_user} beside those of the services",
        "sim's own probes; it may use every queue and exchange",
        f"user {probe_user}",
    )


def _declare_settings(declare: Differences) -> None:
    declare.correction(
        "C17",
        "cluster members are listed (classic_config) instead of discovered (k8s)",
        "there is no Kubernetes API to ask; the documented plugin is enabled all the same",
        "cluster_formation*",
    )
    declare.departure(
        "the memory and disk alarms are the documented shares of the whole memory limit",
        "the operator would subtract a fifth of that limit, and override the disk limit with 2 GB",
        TOTAL_MEMORY,
        "disk_free_limit",
        "disk_limit_in_force",
    )
    declare.departure(
        "Erlang has one scheduler, without busy waiting",
        "three nodes share this machine's cores with all other servers",
        "RABBITMQ_*_ERL_ARGS=+S 1:1 +stbt u +sbwt none +sbwtdcpu none +sbwtdio none",
    )
    declare.plumbing(
        "node names and paths, the cookie, console logging, the import of definitions, and code that is loaded early",
        *("RABBITMQ_NODENAME", "RABBITMQ_USE_LONGNAME", "RABBITMQ_ERLANG_COOKIE", "cluster_name", "log", "log.*"),
        *("definitions*", "RABBITMQ_NODE_ONLY", "RABBITMQ_SERVER_START_ARGS", "file preload.erl"),
        *("data_dir", "feature_flags_file", "plugins_expand_dir"),
    )


def _declare_queues(declare: Differences) -> None:
    declare.correction(
        "C15",
        "sim's consumers acknowledge a message after they have processed it",
        "with automatic acknowledgement, a consumer's crash loses its messages",
    )
    declare.departure(
        "the virtual host has the topology's default queue type",
        "the document asks for quorum queues, but has no setting for them; each client would have to ask",
    )
    declare.departure(
        "policies set the TTL and the dead-letter exchange; the services' queues dead-letter at least once",
        "the document asks for both without any setting, and RabbitMQ's default can lose dead letters",
        *("policy dead-letter", "policy dead-letter-at-least-once", "policy dead-letters-are-kept"),
    )
    declare.departure(
        "queues of the imported definitions are grown to every node once the cluster is complete",
        "the first node imports them while it is alone; without `rabbitmq-queues grow` they would have one replica",
    )
