"""The certificate monitor in memory."""

from __future__ import annotations

from tests.memory.servers.model import Model
from tests.memory.servers.scrape import Scrape


def page(scrape: Scrape) -> str:
    return "".join(ingress.monitor_metrics() for ingress in scrape.ingresses.values())


MODEL = Model(metrics=page)
