"""What ``--fix`` sets for RabbitMQ."""

from __future__ import annotations

from sim.servers.discovered.corrections import Concern, Correction, Corrections

_PAUSE = Correction(
    "cluster_partition_handling",
    "pause_minority",
    cost="A node that is cut off from the majority serves no clients until it rejoins.",
    line="cluster_partition_handling = pause_minority",
    file="rabbitmq.conf",
)

CORRECTIONS: Corrections = {Concern.PARTITION: lambda _container, _amount: [_PAUSE]}
