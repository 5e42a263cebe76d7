from __future__ import annotations

from tests.memory.servers.model import Model
from tests.memory.servers.rabbitmq.fake.cluster import page

MODEL = Model(metrics=page)
