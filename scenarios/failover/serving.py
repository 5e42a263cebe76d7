"""Checks whether a server of any kind works, with a request in its own protocol."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from sim.errors import SimError
from sim.scenario import ScenarioContext
from sim.topology.plan.model import ServerKind


def serves(context: ScenarioContext, server: str) -> bool:
    """True if the server answered; False for no answer or an error."""
    try:
        return _ask(context, server)
    except SimError:
        return False


def ready(context: ScenarioContext) -> Callable[[str], bool]:
    """The same check as a function of the server's name, for healing faults."""
    return lambda server: serves(context, server)


def _ask(context: ScenarioContext, server: str) -> bool:
    """A kind without a request of its own here is asked by its readiness probe."""
    servers = context.servers
    asks: Mapping[ServerKind, Callable[[], object]] = {
        "rabbitmq": lambda: server in servers.broker().running_nodes(server),
        "mysql": lambda: servers.sql(server).version(),
        "redis": lambda: servers.cache().version(),
        "object-store": lambda: servers.object_store().buckets(),
        "object-store-cluster": lambda: servers.client(server).has_read_quorum(),
        "prometheus": lambda: servers.prometheus(server).version(),
        "alertmanager": lambda: servers.alertmanager(server).version(),
        "alert-sink": lambda: servers.alert_sink().deliveries("") is not None,
        "node-exporter": lambda: servers.exporter(server).metrics(),
        "mysql-exporter": lambda: servers.exporter(server).metrics(),
        "jaeger": lambda: servers.client(server).services() is not None,
        "acme-server": lambda: servers.client(server).root(),
        "certificate-monitor": lambda: servers.exporter(server).metrics(),
        "fail2ban": lambda: servers.client(server).banned() is not None,
        "traefik": lambda: servers.exporter(server).metrics(),
        "gateway": lambda: servers.service(server).health("ready").accepted,
        "service": lambda: servers.service(server).health("ready").accepted,
    }
    spec = context.plan.server(server)
    ask = asks.get(spec.kind) if spec.keeps_contract else None
    return bool(ask()) if ask else context.control.ready(server)
