"""The metrics of containers that the alert sink serves, from the modelled processes."""

from __future__ import annotations

from sim.services.alert_sink.memory import LIMIT, USED
from sim.services.alert_sink.restarts import METRIC
from tests.memory.servers.model import Model
from tests.memory.servers.scrape import Scrape


def page(scrape: Scrape) -> str:
    processes = scrape.processes
    if not scrape.path.endswith("/cadvisor"):
        return "".join(
            f'{METRIC}{{namespace="{s.namespace}",pod="{s.hostname}"}} {processes[s.name].starts - 1}\n'
            for s in scrape.plan.servers
        )
    return "".join(
        f'{name}{{namespace="{s.namespace}",pod="{s.hostname}",container="{s.app}"}} {value}\n'
        for s in scrape.plan.servers
        for name, value in ((USED, processes[s.name].used_bytes), (LIMIT, processes[s.name].memory_limit_bytes))
    )


MODEL = Model(metrics=page)
