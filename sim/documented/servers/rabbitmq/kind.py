"""RabbitMQ: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.rabbitmq.plan import FEATURE_FLAGS_RACE, plan_rabbitmq
from sim.documented.servers.rabbitmq.variables import variables
from sim.servers.rabbitmq.cluster_operator import HUNG_IMPORT

RABBITMQ = Kind(
    name="rabbitmq",
    package=__package__,
    plan=plan_rabbitmq,
    has_documented_settings=True,
    image="rabbitmq",
    memory_bytes=160 * MIB,
    hung_start=HUNG_IMPORT,
    transient_crash=FEATURE_FLAGS_RACE,
    variables=variables,
    cluster_name="the broker",
    workload="StatefulSet",
    web_page=("management", "/"),
    on_kubernetes="overlay",
)
