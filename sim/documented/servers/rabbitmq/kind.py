"""RabbitMQ: its row in the table of kinds."""

from __future__ import annotations

import re

from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.rabbitmq.variables import variables
from sim.servers.rabbitmq.start_logs import HUNG_IMPORT

FEATURE_FLAGS_RACE = re.compile(r"\{killed,\s*\{gen_statem,call,\s*\[rabbit_ff_controller,")
"""What a node logs before it exits, when its feature flags controller was killed during the boot.

That process takes a global name while it works. If two nodes connect while each has it, Erlang kills one of them.
"""

RABBITMQ = Kind(
    name="rabbitmq",
    package=__package__,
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
