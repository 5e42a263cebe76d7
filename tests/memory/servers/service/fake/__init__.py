"""The shop in memory: the gateway and the thirteen services as their callers see them, with their committed data.

``model`` has the state and the bugs that tests can turn on, ``gateway`` is the gateway, ``event_delivery`` delivers
events, ``availability`` tells which services can answer, one module per group of services handles their routes, and
``shop`` combines them.
"""

from __future__ import annotations

from tests.memory.servers.model import Model
from tests.memory.servers.service.fake.clients import page

MODEL = Model(metrics=page)
