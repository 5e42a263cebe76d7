"""The certificate monitor in memory."""

from __future__ import annotations

from sim.servers.fake.model import Model
from sim.servers.fake.scrape import Scrape


def page(scrape: Scrape) -> str:
    return "".join(ingress.monitor_metrics() for ingress in scrape.ingresses.values())


MODEL = Model(metrics=page)
