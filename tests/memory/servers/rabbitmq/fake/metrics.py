"""The metrics page of an in-memory RabbitMQ node."""

from __future__ import annotations

from tests.memory.servers.rabbitmq.fake.queues import FakeBroker

_STEADY_METRICS = {
    "rabbitmq_identity_info": 1,
    "rabbitmq_erlang_uptime_seconds": 1000,
    "rabbitmq_queue_messages_unacked": 0,
    **{
        f"rabbitmq_global_messages_{event}_total": count
        for event, count in {
            **dict.fromkeys(("received", "delivered", "acknowledged"), 1000),
            **dict.fromkeys(("redelivered", "unroutable_returned", "unroutable_dropped", "dead_lettered_rejected"), 0),
        }.items()
    },
    "rabbitmq_process_resident_memory_bytes": 2**27,
    "rabbitmq_resident_memory_limit_bytes": 2**30,
    "rabbitmq_disk_space_available_bytes": 2**35,
    "rabbitmq_disk_space_available_limit_bytes": 2**32,
    "rabbitmq_global_messages_dead_lettered_delivery_limit_total": 0,
    "rabbitmq_alarms_memory_used_watermark": 0,
    "rabbitmq_alarms_free_disk_space_watermark": 0,
    "rabbitmq_unreachable_cluster_peers_count": 0,
    "rabbitmq_connections": 14,
    "rabbitmq_channels": 28,
}
"""Metrics without a model behind them."""


def metrics_page(broker: FakeBroker, node: str) -> str:
    queues = broker.queues.values()
    ready = sum(len(queue.messages) for queue in queues if queue.leader == node)
    own = broker.nodes[node]
    samples = {
        "rabbitmq_build_info": f'rabbitmq_build_info{{rabbitmq_version="{own.version}"}} 1',
        "rabbitmq_queues": f"rabbitmq_queues {sum(queue.leader == node for queue in queues)}",
        "rabbitmq_queue_messages_ready": f"rabbitmq_queue_messages_ready {ready}",
        **{name: f"{name} {value}" for name, value in _STEADY_METRICS.items()},
    }
    return "".join(f"# TYPE {n} gauge\n{line}\n" for n, line in samples.items() if n not in own.withheld)
