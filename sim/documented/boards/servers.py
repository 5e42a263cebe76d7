"""The boards of what the shop runs on: the broker, the databases, and the machines with the monitoring itself."""

from __future__ import annotations

from sim.documented.boards.alerts import alert_panels
from sim.documented.boards.model import Board, Panel, PanelThreshold, Query, Variable
from sim.topology.model import Topology

_RATE = "[$__rate_interval]"
_NEARLY_FULL = 0.9


def broker(topology: Topology) -> Board:
    node = '{pod=~"$node"}'

    def flow(event: str, legend: str) -> Query:
        return Query(f"sum(rate(rabbitmq_global_messages_{event}_total{node}{_RATE}))", legend)

    return Board(
        key="rabbitmq",
        title="RabbitMQ messaging",
        description="Do messages flow, where do they wait, and is the cluster complete?",
        variable=Variable("node", "rabbitmq_identity_info", "pod"),
        panels=(
            *alert_panels(topology, "broker"),
            Panel(
                "Nodes",
                "Nodes of the cluster that are up. Quorum queues need a majority.",
                "none",
                (Query("count(rabbitmq_identity_info)", "nodes"),),
                PanelThreshold(topology.broker.replicas, below=True),
            ),
            Panel(
                "Messages in queues",
                "Messages that wait for a consumer, and those that a consumer has and did not yet acknowledge.",
                "none",
                (
                    Query(f"sum by (pod) (rabbitmq_queue_messages_ready{node})", "{{pod}} ready"),
                    Query(f"sum by (pod) (rabbitmq_queue_messages_unacked{node})", "{{pod}} unacknowledged"),
                ),
            ),
            Panel(
                "Message flow",
                "Messages from publishers, those to consumers, and those that consumers acknowledged.",
                "ops",
                (
                    flow("received", "published"),
                    flow("delivered", "delivered"),
                    flow("acknowledged", "acknowledged"),
                ),
            ),
            Panel(
                "Messages in trouble",
                "Messages that were redelivered, unroutable, or dead-lettered because a consumer rejected them.",
                "ops",
                (
                    flow("redelivered", "delivered again"),
                    flow("unroutable_returned", "returned"),
                    flow("unroutable_dropped", "dropped"),
                    flow("dead_lettered_rejected", "refused"),
                ),
            ),
            Panel(
                "Memory",
                "Memory in use, as a share of the limit at which the node blocks its publishers.",
                "percentunit",
                (
                    Query(
                        f"rabbitmq_process_resident_memory_bytes{node} / rabbitmq_resident_memory_limit_bytes{node}",
                        "{{pod}}",
                    ),
                ),
                PanelThreshold(1),
            ),
            Panel(
                "Disk space left",
                "Free disk space above the limit at which the node blocks its publishers.",
                "bytes",
                (
                    Query(
                        f"rabbitmq_disk_space_available_bytes{node} - rabbitmq_disk_space_available_limit_bytes{node}",
                        "{{pod}}",
                    ),
                ),
                PanelThreshold(0, below=True),
            ),
            Panel(
                "Connections and channels",
                "Open connections of clients, and the channels on them.",
                "none",
                (
                    Query(f"sum by (pod) (rabbitmq_connections{node})", "{{pod}} connections"),
                    Query(f"sum by (pod) (rabbitmq_channels{node})", "{{pod}} channels"),
                ),
            ),
        ),
    )


def databases(topology: Topology) -> Board:
    of_it = '{instance=~"$database"}'

    def rate(status: str, legend: str = "{{instance}}") -> Query:
        return Query(f"rate(mysql_global_status_{status}{of_it}{_RATE})", legend)

    return Board(
        key="mysql",
        title="MySQL databases",
        description="Which database is down, busy, or short of connections?",
        variable=Variable("database", "mysql_up", "instance"),
        panels=(
            *alert_panels(topology, "databases"),
            Panel("Queries", "Statements that the server executed.", "ops", (rate("queries"),)),
            Panel(
                "Connections in use",
                "Open connections as a share of those allowed. At the limit, new ones are refused.",
                "percentunit",
                (
                    Query(
                        f"mysql_global_status_threads_connected{of_it} / mysql_global_variables_max_connections{of_it}",
                        "{{instance}}",
                    ),
                ),
                PanelThreshold(_NEARLY_FULL),
            ),
            Panel(
                "Statements in progress",
                "Connections that execute a statement at this moment.",
                "none",
                (Query(f"mysql_global_status_threads_running{of_it}", "{{instance}}"),),
            ),
            Panel(
                "Slow queries",
                "Statements that took longer than long_query_time.",
                "ops",
                (rate("slow_queries"),),
            ),
            Panel(
                "Waits for row locks",
                "Times that a transaction waited for a row that another one had locked.",
                "ops",
                (rate("innodb_row_lock_waits"),),
            ),
            Panel(
                "Reads from disk",
                "Pages that were not in the buffer pool. Many of them mean that it is too small.",
                "ops",
                (rate("innodb_buffer_pool_reads"),),
            ),
            Panel(
                "Traffic",
                "Bytes that the server sent to its clients.",
                "Bps",
                (rate("bytes_sent"),),
            ),
        ),
    )


def infrastructure(topology: Topology) -> Board:
    return Board(
        key="infrastructure",
        title="Infrastructure",
        description="Do the nodes have spare capacity, do servers stay up, and does the monitoring itself work?",
        panels=(
            *alert_panels(topology, "node", "kube-state-metrics"),
            Panel(
                "Targets that answer",
                "Share of each scrape job's targets that are up. The others provide no metrics.",
                "percentunit",
                (Query("sum by (job) (up) / count by (job) (up)", "{{job}}"),),
                PanelThreshold(1, below=True),
            ),
            Panel(
                "Processor time",
                "Share of each node's CPU time that is in use.",
                "percentunit",
                (
                    Query(
                        f'1 - avg by (instance) (rate(node_cpu_seconds_total{{mode="idle"}}{_RATE}))',
                        "{{instance}}",
                    ),
                ),
                PanelThreshold(_NEARLY_FULL),
            ),
            Panel(
                "Disk space in use",
                "Share of the fullest file system of each machine.",
                "percentunit",
                (
                    Query(
                        "max by (instance) (1 - node_filesystem_avail_bytes / node_filesystem_size_bytes)",
                        "{{instance}}",
                    ),
                ),
                PanelThreshold(_NEARLY_FULL),
            ),
            Panel(
                "Disks at work",
                "Share of the time in which a disk was busy.",
                "percentunit",
                (
                    Query(
                        f"max by (instance) (rate(node_disk_io_time_seconds_total{_RATE}))",
                        "{{instance}}",
                    ),
                ),
                PanelThreshold(_NEARLY_FULL),
            ),
            Panel(
                "Notifications that failed",
                "Notifications of alerts that could not be delivered, by channel.",
                "ops",
                (
                    Query(
                        f"sum by (integration) (rate(alertmanager_notifications_failed_total{_RATE}))",
                        "{{integration}}",
                    ),
                ),
            ),
            Panel(
                "Series in Prometheus",
                "Time series that each Prometheus holds in memory.",
                "none",
                (Query("prometheus_tsdb_head_series", "{{pod}}"),),
            ),
        ),
    )
