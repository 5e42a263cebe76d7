from __future__ import annotations

from sim.servers.fake.model import Model
from sim.servers.rabbitmq.fake.cluster import page

MODEL = Model(metrics=page)
