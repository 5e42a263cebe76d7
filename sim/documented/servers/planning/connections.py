"""Connection settings for programs on this machine: the services' contract variables, with published ports."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from urllib.parse import quote, urlsplit

from sim.documented.servers.kinds import KINDS, trace_stores
from sim.documented.servers.rabbitmq.balanced import balanced_ports
from sim.topology.plan.model import ENDPOINT_HOST, LOOPBACK, PLACEHOLDER, Plan, ServerSpec

PublishedPort = Callable[[str, int], int]
"""(server, container port) → the port published for it. Raises SimError when the server has none."""

# Variables that give a server's host and port. RABBITMQ_HOSTS lists all nodes; this machine gets one address.
_HOST_AND_PORT = (("DB_HOST", "DB_PORT"), ("REDIS_HOST", "REDIS_PORT"), ("RABBITMQ_HOSTS", "RABBITMQ_PORT"))
_ENDPOINT_URLS = ("AWS_ENDPOINT_URL", "OTEL_EXPORTER_OTLP_ENDPOINT")


def service_variables(
    plan: Plan,
    service: ServerSpec,
    published: PublishedPort,
    secrets: Mapping[str, str],
    changed: Mapping[str, str] | None = None,
) -> dict[str, str]:
    """The environment of the service's container, with addresses reachable from this machine, and connection URLs.

    ``changed`` replaces variables of the contract, also where the service's own refer to them.
    """
    given = service.program.given if service.program else service.environment
    found = {name: with_secrets(value, secrets) for name, value in given.items()}
    found = _from_this_machine(found, plan, published, secrets, keeps_contract=service.keeps_contract)
    # Names of the pod network do not resolve on this machine, so a program there needs the other services' addresses.
    for other in plan.of_kind("service"):
        if other.app != service.app:
            found |= server_variables(other, published, secrets)
    found |= {**_urls(found), **(changed or {})}
    if ENDPOINT_HOST in found:
        found[ENDPOINT_HOST] = urlsplit(found["AWS_ENDPOINT_URL"]).netloc
    if service.program:
        from sim.documented.servers.service.environment import expanded  # noqa: PLC0415 - loads the topology's models

        own = expanded(service.program.templates, {**given, **found})
        found |= {name: with_secrets(value, secrets) for name, value in own.items()}
    return found


def _from_this_machine(
    variables: Mapping[str, str],
    plan: Plan,
    published: PublishedPort,
    secrets: Mapping[str, str],
    *,
    keeps_contract: bool,
) -> dict[str, str]:
    """The variables with each server's address replaced by its published port."""
    found = dict(variables)
    broker = _server_or_none(plan, found["RABBITMQ_HOSTS"].split(",")[0])
    if broker is None and not keeps_contract:  # a program without queues is started without the broker
        del found["RABBITMQ_HOSTS"]
    if not trace_stores(plan):  # traces are optional, so a stack without their store works too
        found = {name: value for name, value in found.items() if not name.startswith("OTEL_")}
    for host_name, port_name in _HOST_AND_PORT:
        if host_name in found:
            server = _server_at(plan, found[host_name].split(",")[0])
            found[port_name] = str(balanced_ports(server).get("amqp") or published(server.name, int(found[port_name])))
            found[host_name] = LOOPBACK
    if "RABBITMQ_HOST" in found:
        found["RABBITMQ_HOST"] = LOOPBACK
    if "REDIS_CLUSTER_NODES" in found:
        cluster = server_variables(plan.of_kind("redis-cluster")[0], published, secrets)
        found |= {name: cluster[name] for name in ("REDIS_CLUSTER_NODES", "REDIS_CLUSTER_ADDRESS_MAP")}
    for name in _ENDPOINT_URLS:
        if name in found:
            url = urlsplit(found[name])
            server = _server_at(plan, url.hostname or "")
            found[name] = f"{url.scheme}://{LOOPBACK}:{published(server.name, url.port or 80)}"
    return found


def server_variables(server: ServerSpec, published: PublishedPort, secrets: Mapping[str, str]) -> dict[str, str]:
    """One server's address and operator credentials, under the names of the services' contract."""
    if cluster_variables := KINDS[server.kind].cluster_variables:
        return cluster_variables(server, published, secrets)
    ports = {port.name: published(server.name, port.number) for port in server.ports if port.published}
    variables = KINDS[server.kind].variables
    prefix = server.app.replace("-", "_").upper()
    if variables:
        found = dict(variables(server, ports, secrets))
    elif "http" in ports:
        found = {f"{prefix}_URL": f"http://{LOOPBACK}:{ports['http']}"}
    else:
        found = {f"{prefix}_{name.replace('-', '_').upper()}_PORT": str(port) for name, port in ports.items()}
    return found | _urls(found)


def stack_variables(plan: Plan, published: PublishedPort, secrets: Mapping[str, str]) -> dict[str, str]:
    """The operator's access to the stack: the gateway, its first administrator, each server, one URL per database."""
    found: dict[str, str] = {}
    seen: set[str] = set()
    for server in plan.servers:
        if server.kind == "mysql":
            variables = server_variables(server, published, secrets)
            found[f"{variables['DB_DATABASE'].upper()}_URL"] = variables["DATABASE_URL"]
        elif server.kind not in {"service", *seen}:
            seen.add(server.kind)
            found |= server_variables(server, published, secrets)
        elif "admin_email" in server.facts:
            found["ADMIN_EMAIL"] = server.facts["admin_email"]
            found["ADMIN_PASSWORD"] = secrets[server.facts["admin_password_secret"]]
    return found


def with_secrets(text: str, secrets: Mapping[str, str]) -> str:
    """Replace each ``${NAME}`` with this stack's secret."""
    return PLACEHOLDER.sub(lambda match: secrets[match[1]], text)


def _server_at(plan: Plan, host: str) -> ServerSpec:
    """The server with this host name or address on the pod network. Raises KeyError when there is none."""
    server = _server_or_none(plan, host)
    if server is None:
        raise KeyError(f"no server of this plan is called {host}")
    return server


def _server_or_none(plan: Plan, host: str) -> ServerSpec | None:
    return next((server for server in plan.pods if host in {server.name, server.address, *server.aliases}), None)


def _urls(found: Mapping[str, str]) -> dict[str, str]:
    """One URL per server, in the form that most client libraries accept."""
    urls: dict[str, str] = {}
    if "DB_HOST" in found:
        login = _login(found["DB_USERNAME"], found["DB_PASSWORD"])
        urls["DATABASE_URL"] = f"mysql://{login}@{found['DB_HOST']}:{found['DB_PORT']}/{found['DB_DATABASE']}"
    if "RABBITMQ_HOSTS" in found:
        login = _login(found["RABBITMQ_USER"], found["RABBITMQ_PASSWORD"])
        vhost = quote(found["RABBITMQ_VHOST"], safe="")
        urls["RABBITMQ_URL"] = f"amqp://{login}@{found['RABBITMQ_HOSTS']}:{found['RABBITMQ_PORT']}/{vhost}"
    if "REDIS_HOST" in found:
        login = _login(found["REDIS_USERNAME"], found["REDIS_PASSWORD"])
        urls["REDIS_URL"] = f"redis://{login}@{found['REDIS_HOST']}:{found['REDIS_PORT']}/0"
    return urls


def _login(user: str, password: str) -> str:
    return f"{quote(user, safe='')}:{quote(password, safe='')}"
