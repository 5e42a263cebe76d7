"""In-memory exporters: the node exporter's metrics, the MySQL exporter's probe, and the client that reads them."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from tests.memory.servers.model import Model
from tests.memory.servers.processes import FakeProcesses
from tests.memory.servers.scrape import Scrape, process_page


@dataclass(slots=True)
class FakeHost:
    """What the node exporter reports, and the metrics that it does not offer."""

    memory_bytes: int = 8 * 2**30
    cpus: int = 2
    withheld: set[str] = field(default_factory=set)

    def node_metrics(self) -> str:
        free_bytes = self.memory_bytes // 2
        lines = [
            f"node_memory_MemTotal_bytes {self.memory_bytes}",
            f"node_memory_MemAvailable_bytes {free_bytes}",
            *(f'node_cpu_seconds_total{{cpu="{cpu}",mode="idle"}} 0' for cpu in range(self.cpus)),
            "node_filesystem_size_bytes 1e11",
            "node_filesystem_avail_bytes 6e10",
            "node_disk_io_time_seconds_total 0",
        ]
        return _without("\n".join(lines) + "\n", self.withheld)


def _without(text: str, names: set[str]) -> str:
    return "".join(line + "\n" for line in text.splitlines() if line.partition("{")[0].partition(" ")[0] not in names)


class FakeExporterServer:
    """The client of one server's metrics endpoint. ``answer``: (path, query parameters) → metrics in text format."""

    def __init__(self, name: str, processes: FakeProcesses, answer: Callable[[str, Mapping[str, str]], str]) -> None:
        self.name = name
        self._processes = processes
        self._answer = answer

    def metrics(self, path: str = "/metrics", parameters: Mapping[str, str] | None = None) -> str:
        self._processes.require(self.name)
        return self._answer(path, parameters or {})


_STEADY_METRICS = {
    "variables_max_connections": 151,
    "status_threads_connected": 5,
    "status_threads_running": 2,
    **dict.fromkeys(("status_queries", "status_bytes_sent", "status_uptime"), 1000),
    **dict.fromkeys(("status_slow_queries", "status_innodb_row_lock_waits", "status_innodb_buffer_pool_reads"), 0),
}
"""Metrics without a model behind them."""


def mysql_page(scrape: Scrape) -> str:
    """``/probe?target=HOST:PORT``: like the real exporter, reports 1 when it can log in to that server."""
    if scrape.path != "/probe":
        return process_page(scrape)
    host = scrape.target.partition(":")[0]
    named = [s.name for s in scrape.plan.of_kind("mysql") if host in {s.name, *s.aliases, s.address}]
    up = bool(named) and scrape.processes.answers(named[0]) and ("exporter", "%") in scrape.databases[named[0]].accounts
    page = f"# TYPE mysql_up gauge\nmysql_up {int(up)}\n"
    return page + "".join(f"mysql_global_{name} {value}\n" for name, value in _STEADY_METRICS.items()) if up else page


def node_page(scrape: Scrape) -> str:
    return scrape.host.node_metrics()


def page(scrape: Scrape) -> str:
    return mysql_page(scrape) if scrape.plan.server(scrape.server).kind == "mysql-exporter" else node_page(scrape)


MODEL = Model(metrics=page)
