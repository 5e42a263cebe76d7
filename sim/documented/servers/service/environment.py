"""The environment variables of the gateway and the services: those of the contract, and a program's own."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Iterable, Mapping
from urllib.parse import urlsplit

from sim.documented.servers.jaeger.plan import otlp_endpoint
from sim.documented.servers.rabbitmq.plan import node_host, node_names
from sim.documented.topology.plan.access import broker_secret, bucket_users, cache_users, exchange
from sim.documented.topology.plan.draft import PlanDraft, secret_name
from sim.services.contract.environment import (
    AUTH_ONLY,
    BROKER_SERVICE_ONLY,
    BUCKET_URLS,
    EVERY_SERVICE,
    GATEWAY_ONLY,
    NEIGHBOURS,
    WITH_BUCKET,
    WITH_CACHE,
    WITH_DATABASE,
    WITH_TOKENS,
    WITH_TRACES,
)
from sim.topology import programs
from sim.topology.model import Gateway, Service, Topology
from sim.topology.names import cache_of, service_fqdn
from sim.topology.plan.model import ENDPOINT_HOST

AUTH = "auth"
"""Key of the service that signs tokens and creates the first administrator."""
TOKEN_SECRET = secret_name("jwt", "secret")
ADMIN_EMAIL = "admin@example.com"

# Three replicas of a service, each with one connection per worker and a few more, stay far below MySQL's limit of 151.
_WORKERS = 8
_REGION = "us-east-1"
_EXCHANGES = ("direct", "topic", "fanout", "headers")


def admin_secret(topology: Topology) -> str:
    return secret_name(topology.services[AUTH].name, "admin-password")


def gateway_environment(draft: PlanDraft) -> Mapping[str, str]:
    topology = draft.topology
    gateway = topology.gateway
    values = {
        **_every(draft, gateway),
        **_tokens(topology),
        "SERVICES": _services(topology),
        "REQUEST_TIMEOUT_S": f"{gateway.request_timeout_s:g}",
        "MAX_IN_FLIGHT": str(gateway.max_in_flight),
        "MAX_BODY_BYTES": str(gateway.max_body_bytes),
        "RATE_LIMIT_PER_S": str(gateway.rate_limit.requests_per_s),
        "RATE_LIMIT_BURST": str(gateway.rate_limit.burst),
        "TRUSTED_PROXIES": ",".join(_proxies(draft)),
    }
    found = _chosen(values, (EVERY_SERVICE, WITH_TOKENS, GATEWAY_ONLY)) | _traces(draft, gateway)
    upstreams = [
        f"{key}={_url(draft, service)}{(service.base_path or f'/api/{key}').rstrip('/')}"
        for key, service in programs.called(topology, gateway).items()
    ]
    return found | ({"HTTP_SERVICES": ",".join(upstreams)} if upstreams and gateway.keeps_contract else {})


def with_own_variables(
    draft: PlanDraft, program: Gateway | Service, contract: Mapping[str, str]
) -> tuple[dict[str, str], dict[str, str]]:
    """(the variables that sim gives, the container's whole environment), from those of the contract."""
    topology, broker = draft.topology, draft.topology.broker
    given = {name: value for name, value in contract.items() if value or name != "HTTP_PORT"}
    given |= {
        programs.url_variable(service): _url(draft, service)
        for service in programs.called(topology, program).values()
        if programs.http_port(topology, service)
    }
    common = {"RABBITMQ_HOST": service_fqdn(broker.name, broker.namespace, topology.cluster_domain)}
    common |= {"PORT": given["HTTP_PORT"]} if "HTTP_PORT" in given else {}
    templates = programs.templates(topology, program)
    referred = {name for template in templates.values() for name in programs.REFERENCE.findall(template)}
    given |= {name: value for name, value in common.items() if name in referred or not program.keeps_contract}
    if ENDPOINT_HOST in referred:
        given[ENDPOINT_HOST] = urlsplit(given["AWS_ENDPOINT_URL"]).netloc
    # Whoever has the tokens' key can sign in as anybody, so a program gets it only if it asks.
    given |= {name: value for name, value in _tokens(topology).items() if name in referred}
    return given, given | expanded(templates, given)


def expanded(templates: Mapping[str, str], given: Mapping[str, str]) -> dict[str, str]:
    """The values of a program's own variables; secrets as the plan's placeholders."""

    def value(reference: re.Match[str]) -> str:
        name = reference[1].removeprefix(programs.SECRET)
        return given[name] if name == reference[1] else f"${{{secret_name('own', name)}}}"

    return {name: programs.REFERENCE.sub(value, template) for name, template in templates.items()}


def _url(draft: PlanDraft, service: Service) -> str:
    host = service_fqdn(service.name, draft.environment.namespace, draft.topology.cluster_domain)
    return f"http://{host}:{programs.http_port(draft.topology, service)}"


def _proxies(draft: PlanDraft) -> Iterable[str]:
    """The bridge, from which requests from outside arrive as from an ingress, and the ingress if there is one."""
    addresses = (str(ipaddress.ip_network(draft.subnet)[1]), draft.ingress_address)
    return (f"{address}/32" for address in addresses if address)


def service_environment(draft: PlanDraft, key: str, service: Service, *, coordinates: bool) -> Mapping[str, str]:
    tables = [EVERY_SERVICE, NEIGHBOURS]
    values = {**_every(draft, service), "SERVICES": _services(draft.topology)}
    if service.database:
        tables.append(WITH_DATABASE)
        values |= _database(draft, service.database)
    if service.cache_use:
        tables.append(WITH_CACHE)
        values |= _cache(draft, service)
    if service.bucket:
        tables += [WITH_BUCKET, BUCKET_URLS]
        values |= _bucket(draft, service)
    if key == AUTH:
        tables += [WITH_TOKENS, AUTH_ONLY]
        values |= {**_tokens(draft.topology), **_first_administrator(draft.topology)}
    if coordinates:
        tables.append(BROKER_SERVICE_ONLY)
    return _chosen(values, tables) | _traces(draft, service)


def _chosen(values: Mapping[str, str], tables: Iterable[Mapping[str, str]]) -> dict[str, str]:
    """The values for exactly the names in the tables. Raises KeyError for a name without a value."""
    return {name: values[name] for table in tables for name in table}


def _every(draft: PlanDraft, program: Gateway | Service) -> dict[str, str]:
    broker, deployment = draft.topology.broker, program.name
    return {
        "SERVICE_NAME": deployment,
        "HTTP_PORT": str(programs.http_port(draft.topology, program) or ""),
        "METRICS_PORT": str(program.metrics_port),
        "LOG_LEVEL": "info",
        "RABBITMQ_HOSTS": ",".join(node_host(draft, node) for node in node_names(draft)),
        "RABBITMQ_PORT": str(broker.amqp_port),
        "RABBITMQ_VHOST": broker.vhost,
        "RABBITMQ_USER": deployment,
        "RABBITMQ_PASSWORD": f"${{{broker_secret(deployment)}}}",
        "RABBITMQ_HEARTBEAT_S": broker.config.get("heartbeat", "60"),
        **{f"RABBITMQ_EXCHANGE_{kind.upper()}": exchange(broker, kind) for kind in _EXCHANGES},
        "RABBITMQ_EXCHANGE_DEAD_LETTER": broker.dead_letter_exchange,
        "WORKERS": str(_WORKERS),
    }


def _traces(draft: PlanDraft, owner: Gateway | Service) -> dict[str, str]:
    """Empty where this stack collects no traces, or none from this service."""
    endpoint = otlp_endpoint(draft)
    if not (endpoint and owner.tracing):
        return {}
    values = {
        "OTEL_EXPORTER_OTLP_ENDPOINT": endpoint,
        "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
        "OTEL_SERVICE_NAME": owner.name,
    }
    return _chosen(values, (WITH_TRACES,))


def _database(draft: PlanDraft, key: str) -> dict[str, str]:
    database = draft.topology.databases[key]
    return {
        "DB_HOST": service_fqdn(database.deployment, draft.environment.namespace, draft.topology.cluster_domain),
        "DB_PORT": str(draft.topology.database_server.port),
        "DB_DATABASE": database.schema_name,
        "DB_USERNAME": database.user,
        "DB_PASSWORD": f"${{{secret_name(database.deployment, 'password')}}}",
    }


def _cache(draft: PlanDraft, service: Service) -> dict[str, str]:
    cache = cache_of(draft.topology)
    user = next(user for user in cache_users(draft.topology) if user.name == service.name)
    return {
        "REDIS_HOST": service_fqdn(cache.name, draft.environment.namespace, draft.topology.cluster_domain),
        "REDIS_PORT": str(cache.port),
        "REDIS_USERNAME": user.name,
        "REDIS_PASSWORD": f"${{{user.password_secret}}}",
        "REDIS_PREFIX": user.prefix,
    }


def _bucket(draft: PlanDraft, service: Service) -> dict[str, str]:
    topology = draft.topology
    store = topology.object_store
    user = next(user for user in bucket_users(topology) if user.name == service.name)
    host = service_fqdn(store.name, store.namespace, topology.cluster_domain)
    return {
        "AWS_ENDPOINT_URL": f"http://{host}:{store.api_port}",
        # Instead of the ingress: this machine can reach the pod's address, as pods can, but cannot resolve its name.
        "AWS_URL": f"http://{draft.object_store_address}:{store.api_port}",
        "AWS_ACCESS_KEY_ID": user.name,
        "AWS_SECRET_ACCESS_KEY": f"${{{user.secret_key_secret}}}",
        "AWS_BUCKET": user.bucket,
        "AWS_DEFAULT_REGION": _REGION,
    }


def _tokens(topology: Topology) -> dict[str, str]:
    tokens = topology.tokens
    return {"JWT_SECRET": f"${{{TOKEN_SECRET}}}", "JWT_ISSUER": tokens.issuer, "JWT_AUDIENCE": tokens.audience}


def _first_administrator(topology: Topology) -> dict[str, str]:
    return {
        "ADMIN_EMAIL": ADMIN_EMAIL,
        "ADMIN_PASSWORD": f"${{{admin_secret(topology)}}}",
        "JWT_TTL_S": f"{topology.tokens.ttl_s:.0f}",
        "JWT_REFRESH_TTL_S": f"{topology.tokens.refresh_ttl_s:.0f}",
    }


def _services(topology: Topology) -> str:
    return ",".join(f"{key}={service.name}" for key, service in programs.contract_services(topology).items())
