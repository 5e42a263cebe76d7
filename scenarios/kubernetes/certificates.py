"""Has cert-manager obtain the rendered Certificate from Pebble through Traefik, and renew it under requests."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from http import HTTPStatus

from sim.checks import operations as ops
from sim.cluster.operators.kinds import CERTIFICATES
from sim.cluster.resources import PODS, SECRETS, Object, Resource, name_of, namespace_of
from sim.errors import Refused
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.support.waiting import poll, wait_until
from sim.topology.requirements import Requirement
from sim.verdict import Fidelity

from .acme_authority import VALID_S, Authority, new_object, start_authority
from .checks.certificates import BLOCKED_S, NO_SOLVER_POLICY, judge_certificates
from .pods import condition_of, container_of, is_ready, kubectl, largest_environment, small, start
from .scratch import DEADLINE_S, POLL_S, Scratch, scratch

_PROGRAMS = ("cert-manager", "traefik-provider")
_CHALLENGES = Resource("acme.cert-manager.io/v1", "challenges", "Challenge")
_SOLVER_LABEL = "acme.cert-manager.io/http01-solver"
_INVALID = frozenset({"400", "403", "422"})
"""How the API server and cert-manager's webhook reject an object for what it says."""
_SETTLED_S = 30.0
_RENEWED_AFTER_S = 15
_GATEWAY = """
import http.server, sys
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
http.server.ThreadingHTTPServer(("", int(sys.argv[1])), Handler).serve_forever()
"""


def issue_and_renew(context: ScenarioContext) -> None:
    real = {part.component for part in context.plan.cluster_parts if part.fidelity is not Fidelity.STAND_IN}
    if not real.issuperset(_PROGRAMS):
        return  # the stand-ins run no solver
    cluster, environment = context.cluster, largest_environment(context.topology)
    with (
        cluster.real_controller("cert-manager"),
        cluster.real_controller("traefik"),
        scratch(context, environment) as outside,
    ):
        authority = start_authority(outside)
        with scratch(context, environment) as place, _opened(place, authority) as site:
            if not _obtain(site):
                return
            _renew(site)
        with scratch(context, environment) as place:
            place.objects = [found for found in place.objects if _SOLVER_LABEL not in _selected_labels(found)]
            with _opened(place, authority) as site:
                _obtain(site, NO_SOLVER_POLICY)


def _selected_labels(policy: Object) -> list[str]:
    return list(policy.get("spec", {}).get("podSelector", {}).get("matchLabels", ()))


@dataclass(frozen=True, slots=True)
class _Site:
    """One copy of the rendered ingress. ``host`` replaces the rendered one, which the cluster's DNS cannot resolve."""

    place: Scratch
    authority: Authority
    certificate: Object
    host: str

    def challenges(self) -> list[Object]:
        return self.place.context.cluster.api.items(_CHALLENGES, self.place.namespace)

    def condition(self, found: Object, kind: str = "Ready") -> Object:
        live = self.place.context.cluster.api.get(self.place.resource(found), namespace_of(found), name_of(found))
        return condition_of(live or {}, kind)

    def is_issued(self) -> bool:
        return self.condition(self.certificate).get("status") == "True"

    def has_failed(self) -> bool:
        """cert-manager has given up for an hour, or may not create its solver."""
        return self.condition(self.certificate, "Issuing").get("reason") == "Failed" or "forbidden" in self.message()

    def message(self) -> str:
        reasons = (challenge.get("status", {}).get("reason") for challenge in self.challenges())
        return str(next(filter(None, reasons), "") or self.condition(self.certificate, "Issuing").get("message", ""))

    def solver_address(self) -> str:
        """Empty until it listens. It has no probe, so it is Ready before that."""
        context, namespace = self.place.context, self.place.namespace
        for pod in filter(is_ready, context.cluster.api.items(PODS, namespace, labelSelector=_SOLVER_LABEL)):
            if "starting listener" in kubectl(context, "logs", "--namespace", namespace, name_of(pod)):
                return f"{pod['status']['podIP']}:{pod['spec']['containers'][0]['ports'][0]['containerPort']}"
        return ""


@contextmanager
def _opened(place: Scratch, authority: Authority) -> Iterator[_Site]:
    """All but the Certificate itself, with an issuer that is Ready."""
    context, gateway = place.context, place.context.topology.gateway
    site = _Site(place, authority, place.named("Certificate", gateway.name), f"www.{place.namespace}.svc.cluster.local")
    rendered, spec = str(context.topology.environments[place.environment].ingress_host), site.certificate["spec"]
    spec["dnsNames"] = [name.replace(rendered, site.host) for name in spec["dnsNames"]]
    spec["issuerRef"]["name"] = place.namespace
    for route in (route for found in place.of_kind("IngressRoute") for route in found["spec"]["routes"]):
        route["match"] = route["match"].replace(rendered, site.host)
    issuer = authority.issuer(place.namespace)
    place.open([place.namespace])
    place.create([issuer, *place.of_kind("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding")])
    own = place.of_kind("NetworkPolicy", "Middleware", "TLSOption", "IngressRoute")
    own = [place.named("Service", gateway.name), *(found for found in own if namespace_of(found) == place.namespace)]
    place.create(own)
    try:
        wait_until(
            lambda: None if (ready := site.condition(issuer)).get("status") == "True" else ready.get("message", ""),
            "cert-manager has an account with Pebble",
            context.clock,
            deadline_s=DEADLINE_S,
            poll_s=POLL_S,
            next_step="kubectl -n cert-manager logs deployment/cert-manager",
        )
        yield site
    finally:
        # A Challenge has a finalizer, which only cert-manager removes. Its owners go first, or they would replace it.
        kinds = "certificates,certificaterequests,orders,challenges"
        context.cluster.kubectl("delete", kinds, "--all", "--namespace", place.namespace, f"--timeout={_SETTLED_S}s")
        place.delete([issuer, *own])
        context.cluster.api.delete(SECRETS, "cert-manager", name_of(issuer))


def _obtain(site: _Site, control: str = "") -> bool:
    """Returns whether the certificate was issued."""
    context = site.place.context
    began_s, before = context.clock.now_s(), site.authority.validations()
    try:
        site.place.create([site.certificate])
    except Refused as error:
        if error.code not in _INVALID:
            raise
        outcome, message = Outcome.FAILED, error.evidence
    else:
        outcome, message = _follow_challenge(site, control), site.message()
    seen: Object = {"waited_s": context.clock.now_s() - began_s, "validations": site.authority.validations() - before}
    context.record(
        ops.CERTIFICATE_ISSUANCE, name_of(site.certificate), outcome, control=control, message=message, **seen
    )
    return outcome is Outcome.OK


def _follow_challenge(site: _Site, control: str) -> Outcome:
    clock = site.place.context.clock
    poll(lambda: site.solver_address() or site.has_failed(), clock, deadline_s=DEADLINE_S, poll_s=POLL_S)
    if (address := site.solver_address()) and _reach_solver(site, address, control):
        poll(lambda: site.is_issued() or site.has_failed(), clock, deadline_s=DEADLINE_S, poll_s=POLL_S)
    if site.is_issued():
        return Outcome.OK
    return Outcome.FAILED if site.has_failed() else Outcome.INDETERMINATE


def _reach_solver(site: _Site, address: str, control: str) -> bool:
    """Points the host name at Traefik, and returns whether the challenge can be fetched there."""
    context, ask = site.place.context, site.authority.ask
    path = f"/.well-known/acme-challenge/{site.challenges()[0]['spec']['token']}"
    # A new pod is open until its node has seen it, and Traefik would keep a connection that it made in that moment.
    is_isolated = poll(lambda: ask("probe", address, "/")["status"] == 0, context.clock, deadline_s=_SETTLED_S)
    ingress = context.topology.ingress
    alias = {"type": "ExternalName", "externalName": f"traefik.{ingress and ingress.namespace}.svc.cluster.local"}
    site.place.create([new_object("Service", "v1", "www", namespace=site.place.namespace, spec=alias)])

    def is_reached() -> bool:
        answer, beside = ask("probe", site.host, path), ask("probe", site.host, "/")
        seen = {"control": control, "isolated": is_isolated, "ingress_status": beside["status"]}
        context.record(ops.SOLVER_REQUEST, address, _outcome(answer), **seen, **answer)
        return _outcome(answer) is Outcome.OK

    return poll(is_reached, context.clock, deadline_s=2 * BLOCKED_S, poll_s=POLL_S)


def _renew(site: _Site) -> None:
    place, context, ask = site.place, site.place.context, site.authority.ask
    gateway, ingress = context.topology.gateway, context.topology.ingress
    deployment = small(context, place.named("Deployment", gateway.name), _GATEWAY, str(gateway.http_port))
    deployment["spec"]["replicas"] = 1
    container_of(deployment)["readinessProbe"] = {"tcpSocket": {"port": gateway.http_port}, "periodSeconds": 1}
    start(place, [deployment])
    target = site.host, ingress.paths[0] if ingress and ingress.paths else "/", site.authority.root()
    first = poll(
        lambda: ask("request", *target),
        context.clock,
        deadline_s=_SETTLED_S,
        satisfied=lambda answer: _outcome(answer) is Outcome.OK,
    )
    context.record(ops.HTTPS_REQUEST, site.host, _outcome(first), **first)
    if _outcome(first) is not Outcome.OK:
        return
    # Instead of a short lifetime, which a busy machine would let expire. cert-manager's own timer starts the renewal.
    early = {"spec": {"renewBefore": f"{VALID_S - _RENEWED_AFTER_S}s"}}
    context.cluster.api.patch(CERTIFICATES, place.namespace, name_of(site.certificate), early)
    began_s = context.clock.now_s()
    for answer in ask("requests_until_renewed", *target, first["serial"], DEADLINE_S):
        context.record_at(began_s + answer.pop("after_s"), ops.HTTPS_REQUEST, site.host, _outcome(answer), **answer)
    seen: Object = {"waited_s": context.clock.now_s() - began_s, "validations": site.authority.validations()}
    context.record(ops.CERTIFICATE_RENEWAL, name_of(site.certificate), Outcome.OK, message=site.message(), **seen)


def _outcome(answer: Object) -> Outcome:
    return Outcome.OK if answer["status"] == HTTPStatus.OK else Outcome.FAILED


SCENARIO = Scenario(
    name="kubernetes/cert-manager",
    claim="cert-manager issues the rendered Certificate by HTTP-01, and renews it without a failed HTTPS request.",
    section="3",
    needs=(),
    run=issue_and_renew,
    judge=judge_certificates,
    essential=False,
    cluster="bare",
    product_claim=True,
    stand_ins=("cert-manager", "traefik-provider", "kubelet", "pod-network"),
    skips_stand_ins=True,
    requires=(Requirement("an ingress that terminates TLS", lambda t: bool(t.ingress and t.ingress.tls_termination)),),
    expected_duration_s=180.0,
    source="RFC 8555, 8.3 HTTP Challenge",
)
