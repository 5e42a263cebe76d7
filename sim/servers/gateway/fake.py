"""The API gateway in memory."""

from __future__ import annotations

from sim.servers.fake.model import Model
from sim.servers.service.fake.clients import page

MODEL = Model(metrics=page)
