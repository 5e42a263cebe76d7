"""The ingress: what Traefik must do in front of the gateway."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from sim.documented.checks.alerted import judge_alerted
from sim.documented.servers.certificate_monitor.exporter import WINDOW_END
from sim.scenario import Capability, Evidence, Scenario, ScenarioContext
from sim.topology.model import Ingress
from sim.topology.plan.model import ServerKind
from sim.topology.requirements import Requirement, alert
from sim.verdict import Verdict

from . import bans, certificates, outages, revocation, routing
from .checks import bans as bans_checks
from .checks import certificates as certificates_checks
from .checks import outages as outages_checks
from .checks import revocation as revocation_checks
from .checks import routing as routing_checks


def _ingress(what: str, has: Callable[[Ingress], object]) -> Requirement:
    return Requirement(what, lambda topology: topology.ingress is not None and bool(has(topology.ingress)))


_TLS = _ingress("TLS at the ingress", lambda ingress: ingress.tls_termination)
_MONITORED = Requirement(
    "scrape job for certificates",
    lambda topology: any(job.target == "certificates" for job in topology.monitoring.prometheus.scrape_jobs),
)


def _scenario(
    name: str,
    claim: str,
    run: Callable[[ScenarioContext], None],
    judge: Callable[[Evidence], Verdict],
    *requires: Requirement,
    section: str = "3",
    needs: tuple[ServerKind, ...] = ("traefik",),
    essential: bool = False,
    parameters: Mapping[str, float] | None = None,
    source: str = "Traefik documentation",
    expected_duration_s: float = 0.0,
    tolerates_load: bool = False,
    self_contained: bool = True,
    capabilities: tuple[Capability, ...] = (),
) -> Scenario:
    return Scenario(
        name=f"edge/{name}",
        claim=claim,
        section=section,
        needs=needs,
        run=run,
        judge=judge,
        essential=essential,
        source=source,
        parameters=parameters or {},
        expected_duration_s=expected_duration_s,
        tolerates_load=tolerates_load,
        self_contained=self_contained,
        requires=(_TLS, *requires),
        capabilities=capabilities,
    )


def _bans(status: int) -> Requirement:
    return _ingress(f"bans for status {status}", lambda ingress: any(ban.status == status for ban in ingress.bans))


_FAULTS, _PROBES = (Capability.FAULTS,), (Capability.POLICIES,)
_ACME = ("traefik", "gateway", "acme-server")
_ACME_SOURCE = "Traefik documentation, ACME certificate resolvers"
_FAIL2BAN_SOURCE = "Fail2Ban manual, jail.conf(5)"
_FAIL2BAN = ("traefik", "gateway", "fail2ban")
_WITH_FAIL2BAN = (*_PROBES, *_FAULTS, Capability.PLANNED_SERVERS)  # the overlay has none

SCENARIOS: tuple[Scenario, ...] = (
    _scenario(
        "certificate",
        "Traefik has a valid certificate for the platform's host; only clients that trust its CA accept it.",
        routing.certificate,
        routing_checks.judge_certificate,
        essential=True,
    ),
    _scenario(
        "certificate-issued",
        "An additional host gets its certificate by ACME, and clients that trust that CA accept it.",
        certificates.issued,
        certificates_checks.judge_issued,
        needs=_ACME,
        source=_ACME_SOURCE,
    ),
    _scenario(
        "certificate-renewed",
        "A certificate is renewed under load before it expires, and no request fails.",
        certificates.renewed,
        certificates_checks.judge_renewed,
        needs=_ACME,
        source=_ACME_SOURCE,
        expected_duration_s=60.0,
    ),
    _scenario(
        "certificate-authority-away",
        "No request fails while the certificate authority is down, and the overdue renewal follows once it is back.",
        certificates.authority_away,
        certificates_checks.judge_authority_away,
        needs=_ACME,
        source=_ACME_SOURCE,
        expected_duration_s=80.0,
        capabilities=_FAULTS,
    ),
    _scenario(
        "certificate-expired",
        "When a certificate expires an alert fires, reaches its channels, and resolves after the renewal.",
        certificates.expired,
        judge_alerted(certificates_checks.EXPIRED, shown=certificates_checks.check_expiry),
        alert(certificates_checks.EXPIRED, "traefik_tls_certs_not_after"),
        needs=(*_ACME, "prometheus", "alertmanager", "alert-sink"),
        parameters={"fires_within_s": 300, "clears_within_s": 180},
        source="Traefik documentation, Metrics; Prometheus documentation, Alerting rules",
        expected_duration_s=170.0,
        tolerates_load=True,
        capabilities=_FAULTS,
    ),
    _scenario(
        "certificate-revoked",
        "When the certificate in use is revoked an alert fires, reaches its channels, and resolves after the renewal.",
        revocation.revoked,
        revocation_checks.judge_revoked,
        alert(revocation_checks.REVOKED, WINDOW_END),
        _MONITORED,
        needs=(*_ACME, "certificate-monitor", "prometheus", "alertmanager", "alert-sink"),
        parameters={"fires_within_s": 60, "clears_within_s": 180},
        source="RFC 8555, Certificate Revocation; RFC 9773, ACME Renewal Information",
        expected_duration_s=85.0,
        tolerates_load=True,
        capabilities=_FAULTS,
    ),
    _scenario(
        "https-redirect",
        "A request without TLS is redirected to the same URL with HTTPS, and never reaches the gateway.",
        routing.redirect,
        routing_checks.judge_redirect,
        _ingress("redirect to HTTPS", lambda ingress: ingress.https_redirect),
        essential=True,
    ),
    _scenario(
        "unknown-host",
        "A request for an unknown host or path is refused by Traefik.",
        routing.unknown_host,
        routing_checks.judge_unknown_host,
        essential=True,
        needs=("traefik", "gateway"),
    ),
    _scenario(
        "client-address",
        "The gateway sees each client's real address and trace id, even if the client forges an address.",
        routing.client_address,
        routing_checks.judge_client_address,
        essential=True,
        needs=("traefik", "gateway"),
    ),
    _scenario(
        "gateway-from-traefik-only",
        "Traefik reaches the gateway, and pods of other namespaces do not, while the NetworkPolicies are enforced.",
        routing.no_other_way,
        routing_checks.judge_no_other_way,
        section="10",
        needs=("traefik", "gateway"),
        source="Kubernetes documentation, Network Policies",
        self_contained=False,  # it probes from every namespace that has a pod
        capabilities=_PROBES,
    ),
    _scenario(
        "access-log",
        "Each request is in the access log exactly once, with its status and client address.",
        routing.access_log,
        routing_checks.judge_access_log,
        parameters={"requests": 100},
    ),
    _scenario(
        "rate-limit",
        "A client that exceeds the rate limit is refused, and other clients are not.",
        outages.rate_limit,
        outages_checks.judge_rate_limit,
        _ingress("rate limit at the ingress", lambda ingress: ingress.rate_limit),
        parameters={"refusals": 20, "longest_s": 30},
        essential=True,
    ),
    _scenario(
        "unhealthy-gateway",
        "A gateway pod that fails its health check gets no requests until it is healthy again.",
        outages.unhealthy_gateway,
        outages_checks.judge_unhealthy_gateway,
        _ingress("health checks at the ingress", lambda ingress: ingress.health_checks),
        capabilities=(Capability.PLANNED_SERVERS, *_FAULTS),  # on a cluster the kubelet checks, and not Traefik
    ),
    _scenario(
        "circuit-breaker",
        "The circuit breaker opens when no gateway accepts requests, and closes once one does again.",
        outages.circuit_breaker,
        outages_checks.judge_circuit_breaker,
        _ingress("circuit breaker at the ingress", lambda ingress: ingress.circuit_breaker),
        capabilities=_FAULTS,
    ),
    _scenario(
        "traefik-killed",
        "When Traefik is killed, the platform can be reached again as soon as its container runs.",
        outages.killed,
        outages_checks.judge_killed,
        capabilities=_FAULTS,
    ),
    _scenario(
        "ban-passwords",
        "A client that guesses passwords is banned within a second of the limit; one with a guess fewer is served.",
        bans.guessed_passwords,
        bans_checks.judge_banned_in_time(401),
        _bans(401),
        needs=(*_FAIL2BAN, "service"),
        source=_FAIL2BAN_SOURCE,
        self_contained=False,  # it would bring every service and database into the small stacks
        capabilities=_WITH_FAIL2BAN,
    ),
    _scenario(
        "ban-scans",
        "A client that scans for paths is banned within a second of the limit, and the address it forges is not.",
        bans.scanned_paths,
        bans_checks.judge_banned_in_time(404),
        _bans(404),
        essential=True,
        needs=_FAIL2BAN,
        source=_FAIL2BAN_SOURCE,
        capabilities=_WITH_FAIL2BAN,
    ),
    _scenario(
        "ban-ends",
        "A ban ends on time.",
        bans.ban_ends,
        bans_checks.judge_ban_ends,
        _bans(404),
        needs=_FAIL2BAN,
        parameters={"ban_s": 4},
        source=_FAIL2BAN_SOURCE,
        capabilities=_WITH_FAIL2BAN,
    ),
    _scenario(
        "ban-outlives-restart",
        "A restart of Fail2Ban lifts no ban.",
        bans.ban_outlives_restart,
        bans_checks.judge_ban_outlives_restart,
        _bans(404),
        needs=_FAIL2BAN,
        source=_FAIL2BAN_SOURCE,
        capabilities=_WITH_FAIL2BAN,
    ),
    _scenario(
        "ban-floods",
        "A flood is admitted at the documented rate at most and its sender is banned, while other clients are served.",
        bans.flood,
        bans_checks.judge_flood,
        _ingress("rate limit at the ingress", lambda ingress: ingress.rate_limit),
        _bans(429),
        needs=_FAIL2BAN,
        parameters={"requests": 500, "connections": 50, "longest_s": 30},
        source=_FAIL2BAN_SOURCE,
        capabilities=_WITH_FAIL2BAN,
    ),
)
