"""Traefik: terminates TLS in front of the gateway and routes to its pods (section 3, layer 2)."""

from __future__ import annotations

from typing import Any

from sim.documented.servers.service.plan import pod_fqdn
from sim.documented.servers.traefik import access_log, acme
from sim.documented.servers.traefik.routing import TLS_OPTIONS, entrances, middlewares, routing_rule
from sim.documented.topology.plan.draft import PlanDraft, pod_name, secret_name
from sim.documented.topology.plan.monitored import http_check
from sim.servers.traefik.entry_points import HTTP_PORT, KIND, PING_PATH, PLAIN, SECURE
from sim.support.marked_yaml import dump_yaml
from sim.topology.model import Ingress
from sim.topology.names import pod_names
from sim.topology.plan.cluster import node_address
from sim.topology.plan.model import FileSpec, PortSpec, ServerSpec
from sim.topology.plan.pod_labels import operator_labels
from sim.topology.programs import readiness

FAIL2BAN = "fail2ban"
"""The kind of the sidecar that reads the access log."""

_FOLDER = "/etc/traefik"
_CONFIGURATION = f"{_FOLDER}/traefik.yaml"
_DYNAMIC = f"{_FOLDER}/dynamic"
_METRICS_PORT = 8080
_ALIAS_HEADERS_SINCE = (3, 7, 12)
# As the gateway's readiness probe in a cluster, where that decides in place of this check, only more often: a restarted
# gateway is back within a second.
_HEALTH_CHECK = {"interval": "5s", "unhealthyInterval": "1s", "timeout": "3s"}
# The secret holds key and certificates, with ``\n`` for line breaks, which YAML reads between double quotes.
_CERTIFICATE = 'tls: {{certificates: [{{certFile: "${{{0}}}", keyFile: "${{{0}}}"}}]}}\n'


def plan_traefik(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    topology = draft.topology
    documented, ingress = topology.servers.get(KIND), topology.ingress
    if documented is None or ingress is None:
        return ()
    name, namespace = documented.name, ingress.namespace
    certificate = secret_name(name, "certificate")
    watched = FAIL2BAN in topology.servers and draft.runs(topology.servers[FAIL2BAN].name)
    certified = acme.certified_hosts(draft)
    requests, limits = draft.limits(documented.resources)
    if not _deletes_alias_headers(draft):
        draft.add_deviation(
            name,
            "request headers such as X_User and X.User, which PHP reads as X-User, are passed on",
            f"Traefik {draft.images[KIND].version} has no aliasHeadersStrategy; it came with 3.7.12",
            documented.section,
        )
    server = ServerSpec(
        name=name,
        kind=KIND,
        namespace=namespace,
        app=name,
        hostname=pod_name(name),
        address=draft.next_address(),
        # The ACME server must resolve this host for its HTTP challenge.
        aliases=(*draft.names(name, namespace), *certified),
        image=draft.images[KIND],
        command=access_log.command(_CONFIGURATION) if watched else ("traefik", f"--configFile={_CONFIGURATION}"),
        replaces_entrypoint=True,
        environment={},
        files=(
            FileSpec(_CONFIGURATION, _static_configuration(draft, documented.port, watched=watched)),
            FileSpec(f"{_DYNAMIC}/routes.yaml", _routes(draft, ingress)),
            FileSpec(f"{_DYNAMIC}/certificate.yaml", _CERTIFICATE.format(certificate)),
            *([access_log.copying_program(ban.status for ban in ingress.bans)] if watched else []),
            *(acme.authority_file() for _ in certified),
        ),
        shared_path=access_log.SHARED if watched else None,
        ports=(
            PortSpec("https", documented.port),
            PortSpec("http", HTTP_PORT),
            PortSpec("metrics", metrics_port(draft)),
        ),
        requests=requests,
        limits=limits,
        section=documented.section,
        healthcheck=http_check(metrics_port(draft), PING_PATH),
        start_cost_cpu_s=0.4,
        # It asks for a certificate once, when it starts.
        after=(
            *pod_names(topology.gateway.name, draft.environment.replicas),
            *(acme.ACME_SERVER for _ in certified),
        ),
        facts={"host": draft.environment.ingress_host, "certificate_secret": certificate},
        labels=operator_labels(name, "ingress"),
    )
    if draft.runs(name):
        draft.ingress_address = server.address
    return (server,)


def metrics_port(draft: PlanDraft) -> int:
    """The port in the topology's scrape job for the ingress."""
    jobs = draft.topology.monitoring.prometheus.scrape_jobs
    return next((job.port for job in jobs if job.target == "ingress"), _METRICS_PORT)


def _deletes_alias_headers(draft: PlanDraft) -> bool:
    """An earlier Traefik does not start with the option. A tag such as ``v3`` means the last version that begins so."""
    version = draft.images[KIND].version_tuple
    return version >= _ALIAS_HEADERS_SINCE[: len(version)]


def _static_configuration(draft: PlanDraft, https_port: int, *, watched: bool) -> str:
    """The load balancer in front of Traefik (layer 1) may send PROXY headers; here the host takes its place."""
    # PHP, which the services are written in, reads X_User as X-User: a client could forge what is set here.
    aliases = {"http": {"aliasHeadersStrategy": "delete"}} if _deletes_alias_headers(draft) else {}

    def entry_point(port: int) -> dict[str, Any]:
        return {
            "address": f":{port}",
            "proxyProtocol": {"trustedIPs": [f"{draft.source_address or node_address(draft.subnet)}/32"]},
            **aliases,
        }

    # The trace leads from the access log to the gateway's and the services' lines.
    logged = {"headers": {"names": {"Traceparent": "keep", "User-Agent": "keep"}}}
    return dump_yaml(
        {
            "global": {"checkNewVersion": False, "sendAnonymousUsage": False},
            "entryPoints": {
                PLAIN: entry_point(HTTP_PORT),
                SECURE: entry_point(https_port),
                "traefik": {"address": f":{metrics_port(draft)}", **aliases},
            },
            "ping": {},
            "metrics": {"prometheus": {}},
            "accessLog": {**({"filePath": access_log.PIPE} if watched else {}), "format": "json", "fields": logged},
            "log": {"format": "json", "level": "INFO"},
            "providers": {"file": {"directory": _DYNAMIC, "watch": False}},
            **({"certificatesResolvers": acme.resolvers(draft)} if acme.certified_hosts(draft) else {}),
        }
    )


def _routes(draft: PlanDraft, ingress: Ingress) -> str:
    gateway = draft.topology.gateway

    def router(entry_point: str, host: str, **tls: str) -> dict[str, Any]:
        through = entrances(ingress)[entry_point]
        return {
            "entryPoints": [entry_point],
            "rule": routing_rule(ingress, host),
            "service": gateway.name,
            **({"middlewares": through} if through else {}),
            **({"tls": tls} if entry_point == SECURE else {}),
        }

    routers = {f"{gateway.name}-{name}": router(name, draft.environment.ingress_host) for name in entrances(ingress)}
    for host in acme.certified_hosts(draft):
        routers[f"{gateway.name}-{acme.RESOLVER}"] = router(SECURE, host, certResolver=acme.RESOLVER)
    pods = [pod_fqdn(draft, gateway.name, number) for number in range(draft.environment.replicas)]
    balancer: dict[str, Any] = {"servers": [{"url": f"http://{pod}:{gateway.http_port}"} for pod in pods]}
    own = readiness(draft.topology, gateway)
    if ingress.health_checks and (path := own.http_path if own else gateway.health_path):
        balancer["healthCheck"] = {"path": path, **_HEALTH_CHECK}
    found = middlewares(ingress)
    return dump_yaml(
        {
            "http": {
                "routers": routers,
                **({"middlewares": found} if found else {}),
                "services": {gateway.name: {"loadBalancer": balancer}},
            },
            "tls": {"options": {"default": TLS_OPTIONS}},
        }
    )


PLANNERS = {"traefik": plan_traefik}
