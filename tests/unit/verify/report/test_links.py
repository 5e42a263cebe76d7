"""The causes here come from the rules themselves. Each has a twin without the evidence."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.facts import Facts, Problem
from sim.result import Result, Rule, Severity, Step
from sim.verify.causes.links import LINKS
from sim.verify.causes.tracer import Tracer
from sim.verify.checks.isolated.host_names import UNREACHABLE
from sim.verify.checks.starts.service_ports import DEAD_PORT
from sim.verify.checks.starts.workloads import NOT_STARTED
from tests.unit.samples.auditing import audit_manifests
from tests.unit.samples.repositories import deployment, made, service

_WEB = "Deployment web"


@pytest.fixture(scope="module")
def audited(tmp_path_factory: pytest.TempPathFactory) -> list[Result]:
    variables = [
        {"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": "tokens", "key": "api"}}},
        {"name": "API_URL", "value": "http://api:81"},
        {"name": "MAIL_URL", "value": "http://mail:80"},
    ]
    probes = {
        "readinessProbe": {"tcpSocket": {"port": "htp"}},
        "livenessProbe": {"exec": {"command": ["a", "$(TOKEN)"]}},
    }
    folder = tmp_path_factory.mktemp("links")
    objects = [deployment("web", env=variables, **probes), made("v1", "Secret", "tokens", stringData={"other": "x"})]
    objects += [deployment("api"), service("api", target="htp"), service("mail")]
    (folder / "all.yaml").write_text("".join(objects))
    return list(audit_manifests(folder, folder).findings)


def _down(event: str) -> Result:
    return NOT_STARTED.failed(_WEB, "It does not become Ready.", facts=Facts(quotes=(event,)))


def _unreachable(variable: str, host: str, problem: Problem) -> Result:
    return UNREACHABLE.failed(_WEB, "It is not reached.", facts=Facts(variable=variable, host=host, problem=problem))


@pytest.mark.parametrize(
    ("effect", "cause"),
    [
        (_down("CreateContainerConfigError: couldn't find key api in Secret tokens"), "key-missing"),
        (_down("CreateContainerConfigError: couldn't find key mail in Secret others"), ""),
        (_down("Readiness probe errored"), "probe-port-unknown"),
        (_down("Liveness probe failed"), "variable-not-expanded"),
        (_down("Startup probe failed"), ""),
        (_down("dial tcp api:81: i/o timeout"), "host-port-unknown"),
        (_down("dial tcp search:81: i/o timeout"), ""),
        (_unreachable("API_URL", "api", Problem.SERVICE_LACKS_PORT), "host-port-unknown"),
        (_unreachable("SEARCH_URL", "search", Problem.SERVICE_LACKS_PORT), ""),
        (_unreachable("MAIL_URL", "mail", Problem.SERVICE_WITHOUT_PODS), "service-without-pods"),
        (_unreachable("API_URL", "api", Problem.SERVICE_WITHOUT_PODS), ""),
        (_unreachable("API_URL", "api.default.svc", Problem.CONNECTION_REFUSED), "service-port-unknown"),
        (_unreachable("API_URL", "api.other.svc", Problem.CONNECTION_REFUSED), ""),
        (DEAD_PORT.failed("Service api", "It takes no connection."), "service-port-unknown"),
        (DEAD_PORT.failed("Service search", "It takes no connection."), ""),
    ],
)
def test_a_failure_follows_from_the_finding_that_it_names(audited: list[Result], effect: Result, cause: str) -> None:
    assert Tracer([*audited, effect], {}).root(effect).rule.name == (cause or effect.rule.name)


_EVENTS = {
    "root-refused": "container has runAsNonRoot and image will run as root",
    "pod-refused": "FailedCreate",
    "quota-exceeded": "exceeded quota: compute",
    "storage-class-empty": "pod has unbound immediate PersistentVolumeClaims",
    "affinity-without-pods": "3 node(s) didn't match pod affinity rules",
    "single-writer-volume": "Multi-Attach error for volume",
    "probe-creates-erlang-cookie": "Error when reading /var/lib/rabbitmq/.erlang.cookie: eacces",
    "data-directory-not-empty": "It contains a lost+found directory",
    "data-directory-shared": "Unable to lock ./ibdata1",
    "data-not-persistent": "See https://github.com/docker-library/postgres/issues/37 for a (long)",
    "cache-outgrows-limit": "OOMKilled",
    "broker-too-old-for-operator": "Startup probe failed",
    "liveness-before-start": "Liveness probe failed",
    "client-password-differs": "Access denied for user",
    "dns-blocked": "getaddrinfo EAI_AGAIN db",
    "start-up-deadlock": "Unhealthy",
    "job-gives-up": "connection refused",
}


@pytest.mark.parametrize(("rule", "event"), _EVENTS.items())
def test_a_workload_is_down_for_a_foreseen_reason_only_if_its_event_shows_it(rule: str, event: str) -> None:
    facts = Facts(problem=Problem.MOUNT_REFUSED if rule == "data-not-persistent" else None)
    foreseen = Rule(rule, Step.ACCEPTED, Severity.WARNING, "A title").failed(_WEB, "Foreseen.", facts=facts)
    effect = _down(event)
    twins = [_down("division by zero"), replace(effect, subject="Deployment other/web")]
    tracer = Tracer([foreseen, effect, *twins], {})
    assert [tracer.root(each) for each in (effect, *twins)] == [foreseen, *twins]


def test_every_link_from_a_start_has_a_case_here() -> None:
    plain = [each for each in LINKS if "does-not-start" in each.effects.split() and not each.quoted_name]
    plain = [link for link in plain if not link.cause_about]  # such a cause names the workloads that it explains
    assert not [each.causes for each in plain if _EVENTS.keys().isdisjoint(each.causes.split())]
