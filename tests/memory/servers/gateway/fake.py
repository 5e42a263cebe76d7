"""The API gateway in memory."""

from __future__ import annotations

from tests.memory.servers.model import Model
from tests.memory.servers.service.fake.clients import page

MODEL = Model(metrics=page)
