"""Which failures follow from which others. Its patterns are for what Kubernetes, servers and applications say."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass

from sim.facts import Facts, Problem
from sim.result import Result
from sim.support.log_excerpts import NETWORK_ERROR
from sim.verify.causes.edits import name_of, namespace_of, namespaced_name
from sim.verify.checks.rule_names import CLIENT_ERRORS
from sim.verify.events.drill_names import DRAINED, PARTITION, ROLLOUT

About = Callable[[Result], Iterable[str]]
"""The things that a result is about. A cause and its effect have one in common."""
Condition = Callable[[Facts], bool]


def _subject(result: Result) -> Iterable[str]:
    return [result.subject] if result.subject else []


def _namespace(result: Result) -> Iterable[str]:
    return [namespace_of(result.subject)]


def _name(result: Result) -> Iterable[str]:
    return [namespaced_name(result.subject)]


def _referenced(result: Result) -> Iterable[str]:
    return [result.facts.referenced]


def _faulted(result: Result) -> Iterable[str]:
    return result.facts.faulted


def _clients(result: Result) -> Iterable[str]:
    return result.facts.clients


def _subject_in_drill(result: Result) -> Iterable[str]:
    return [f"{result.subject} {drill}" for drill in result.facts.drills]


def _variable(result: Result) -> Iterable[str]:
    """The variable, by its pod and by its value: another step may report it at the ConfigMap that has it."""
    variable, host = result.facts.variable, result.facts.host
    return [f"{result.subject} {variable}", f"{namespace_of(result.subject)} {variable} {host}"]


def _service_of_host(result: Result) -> Iterable[str]:
    name, _, domain = result.facts.host.partition(".")
    namespace = domain.partition(".")[0] or namespace_of(result.subject)
    return [f"{namespace}/{name}"]


def _referenced_name(result: Result) -> Iterable[str]:
    return [f"{namespace_of(result.subject)}/{name_of(result.facts.referenced)}"]


def _always(_: Facts) -> bool:
    return True


def _quoted_text(facts: Facts) -> str:
    return "\n".join((facts.reason, *facts.quotes))


def _quotes(pattern: str) -> Condition:
    """Holds if Kubernetes' reason, an event or a log line matches."""
    return lambda facts: bool(re.search(pattern, _quoted_text(facts), re.IGNORECASE))


def _has(problem: Problem) -> Condition:
    return lambda facts: facts.problem is problem


def _is_seen_in_drill(drill: str) -> Condition:
    return lambda facts: drill in facts.drills


def _follows_a_liveness_kill(facts: Facts) -> bool:
    return facts.probe == "livenessProbe"


def _lacks_selector(facts: Facts) -> bool:
    return facts.field == "spec.selector" and facts.problem is Problem.FIELD_MISSING


def _has_old_api(facts: Facts) -> bool:
    return bool(facts.api_version)


def _lost_all_pods_in_a_drain(facts: Facts) -> bool:
    return facts.problem is Problem.ALL_PODS_DOWN and DRAINED in facts.drills


def _stayed_down_without_data(facts: Facts) -> bool:
    return facts.problem is Problem.NO_PVC and bool(facts.reason)


def _is_about_readiness(facts: Facts) -> bool:
    return facts.probe == "readinessProbe"


def _missing_key(facts: Facts) -> str:
    return facts.key


def _missing_object(facts: Facts) -> str:
    return name_of(facts.referenced)


def _kind_of_probe(facts: Facts) -> str:
    return facts.probe.removesuffix("Probe")


def _host_in_variable(facts: Facts) -> str:
    return facts.host.partition(".")[0] if facts.variable else ""


def _first_port(facts: Facts) -> str:
    return str(facts.ports[0]) if facts.ports else ""


@dataclass(frozen=True, slots=True)
class CausalLink:
    """A failure of one of the ``effects`` follows from one of the ``causes`` that is ``about`` the same thing.

    That two findings have one subject is no reason, so the effect must meet the condition ``when``, and the cause
    ``cause_when``. With ``quoted_name``, that name of the cause must also occur in what the effect quotes.
    With ``keeps_key``, a release has reported the effect as a cause of its own, whose key must go on accepting it.
    """

    effects: str
    causes: str
    when: Condition = _always
    cause_when: Condition = _always
    quoted_name: Callable[[Facts], str] | None = None
    about: About = _subject
    cause_about: About | None = None
    keeps_key: bool = False

    def is_named_by(self, effect: Result, cause: Result) -> bool:
        """Whether the effect quotes the name that this link asks for, if it asks for one."""
        if self.quoted_name is None:
            return True
        name = self.quoted_name(cause.facts)
        return bool(name) and _quotes(rf"(?<![\w-]){re.escape(name)}(?![\w-])")(effect.facts)


_DOWN = "does-not-start does-not-recover upgrade-does-not-finish server-crashed-at-start server-restarted cronjob-fails"
_WRONG_ANSWERS = "requests-fail url-fails route-fails journey-fails"
_FAILING = f"{_DOWN} container-crashes probe-fails {_WRONG_ANSWERS}"
_WRONG_PORTS = "service-port-unknown port-undeclared"
_WRONG_ACCOUNT = "client-password-differs client-account-unknown client-without-password"
_LOGIN_ERROR = _quotes(r"access.denied|access.refused|authenticat|NOAUTH|WRONGPASS|password|unknown database")
_NETWORK_ERROR = _quotes(NETWORK_ERROR.pattern)
LINKS = (
    CausalLink(_DOWN, "key-missing", _quotes("ConfigError|FailedMount"), quoted_name=_missing_key),
    CausalLink(_DOWN, "reference-missing", _quotes("not found"), quoted_name=_missing_object),
    CausalLink(_DOWN, "root-refused", _quotes("non-root|as root")),
    CausalLink(_DOWN, "pod-refused", _quotes("FailedCreate")),
    CausalLink(_DOWN, "quota-exceeded", _quotes("quota"), about=_namespace),
    CausalLink(_DOWN, "storage-class-empty", _quotes("unbound"), about=_namespace),
    CausalLink(_DOWN, "affinity-without-pods", _quotes("pod affinity")),
    CausalLink(_DOWN, "single-writer-volume", _quotes("FailedAttachVolume|Multi-Attach")),
    CausalLink(_DOWN, "probe-creates-erlang-cookie", _quotes(r"erlang\.cookie")),
    CausalLink(_DOWN, "data-directory-not-empty", _quotes(r"lost\+found|not empty|has files in it")),
    CausalLink(
        _DOWN, "data-not-persistent", _quotes("pg_upgrade|postgres/issues/37"), cause_when=_has(Problem.MOUNT_REFUSED)
    ),
    CausalLink(_DOWN, "data-directory-shared", _quotes(r"\block")),
    CausalLink(_DOWN, "cache-outgrows-limit", _quotes("OOMKilled")),
    CausalLink(
        _FAILING,
        "probe-port-unknown port-undeclared variable-not-expanded",
        _quotes("probe"),
        quoted_name=_kind_of_probe,
    ),
    CausalLink(_DOWN, "broker-too-old-for-operator", _quotes("startup probe")),
    CausalLink(_DOWN, "liveness-before-start", _quotes("(liveness|startup) probe")),
    CausalLink(_FAILING, _WRONG_ACCOUNT, _LOGIN_ERROR),
    CausalLink(_WRONG_ANSWERS, "login-rejected"),
    CausalLink(_WRONG_ANSWERS, "service-port-dead", about=_referenced, cause_about=_subject),
    CausalLink("login-rejected", _WRONG_ACCOUNT),
    CausalLink(_FAILING, "dns-blocked", _quotes(r"resol(ve|ution)|getaddrinfo|EAI_AGAIN|lookup|unknown ?host")),
    CausalLink(
        f"{_FAILING} bucket-missing",
        "host-without-service host-port-unknown host-blocked host-unreachable",
        _NETWORK_ERROR,
        quoted_name=_host_in_variable,
    ),
    CausalLink("cronjob-fails", "host-blocked", _has(Problem.CONNECTION_DROPPED)),
    CausalLink("does-not-start", "start-up-deadlock", _quotes("Unhealthy|NotReady|NotListening")),
    CausalLink("does-not-start", "job-gives-up", _NETWORK_ERROR),
    CausalLink("requests-fail", "journey-fails url-fails route-fails"),
    CausalLink("bucket-missing", "host-blocked dns-blocked"),
    CausalLink("bucket-missing", "server-unreachable", _NETWORK_ERROR, quoted_name=_first_port, about=_namespace),
    CausalLink("bucket-missing", "job-cannot-fail"),
    CausalLink("not-applied", "manifest-refused api-not-served pod-refused address-taken"),
    CausalLink("not-applied", "namespace-missing", _quotes("namespaces .* not found"), about=_namespace),
    CausalLink("manifest-refused", "manifest-refused api-not-served", _lacks_selector, cause_when=_has_old_api),
    CausalLink("service-port-dead", f"{_WRONG_PORTS} service-without-pods"),
    CausalLink("host-unreachable", "host-blocked", _has(Problem.CONNECTION_DROPPED), about=_variable),
    CausalLink(
        "host-unreachable",
        "server-unreachable",
        _has(Problem.CONNECTION_DROPPED),
        about=_service_of_host,
        cause_about=_name,
    ),
    CausalLink("host-unreachable", "host-without-service", _has(Problem.NAME_NOT_FOUND), about=_variable),
    CausalLink("host-unreachable", "host-port-unknown", _has(Problem.SERVICE_LACKS_PORT), about=_variable),
    CausalLink(
        "host-unreachable",
        "service-without-pods",
        _has(Problem.SERVICE_WITHOUT_PODS),
        about=_service_of_host,
        cause_about=_name,
    ),
    CausalLink(
        "host-unreachable",
        f"{_WRONG_PORTS} service-port-dead",
        _has(Problem.CONNECTION_REFUSED),
        about=_service_of_host,
        cause_about=_name,
    ),
    CausalLink(
        "host-without-service", "backend-missing", about=_service_of_host, cause_about=_referenced_name, keeps_key=True
    ),
    CausalLink("password-literal server-password-weak", "documented-credentials"),
    CausalLink("upgrade-loses-data", "data-not-persistent"),
    CausalLink("writes-lost", "unsafe-flush", _has(Problem.WRITES_BUFFERED), cause_when=_has(Problem.WRITES_BUFFERED)),
    CausalLink("writes-lost", "split-brain", _is_seen_in_drill(PARTITION)),
    CausalLink("journey-loses-writes", "writes-lost files-lost unsafe-flush", _has(Problem.STORED_DATA_LOST)),
    CausalLink("journey-loses-writes", "queue-not-durable cache-outgrows-limit"),
    CausalLink("journey-writes-stuck", "does-not-reconnect"),
    CausalLink("single-point-of-failure", "documented-replicas"),
    CausalLink("service-interrupted requests-dropped", "rollout-stops-all", _is_seen_in_drill(ROLLOUT)),
    CausalLink("service-interrupted", "documented-budget", _lost_all_pods_in_a_drain),
    CausalLink("service-interrupted", "liveness-cascades", _follows_a_liveness_kill, keeps_key=True),
    CausalLink("service-interrupted", "no-failover traffic-before-ready", _has(Problem.DOWN_WITH_A_POD_LEFT)),
    CausalLink("requests-dropped", "sigterm-ignored"),
    CausalLink("traffic-before-ready", "documented-probes", cause_when=_is_about_readiness),
    CausalLink(
        "does-not-recover service-interrupted",
        "writes-lost",
        cause_when=_stayed_down_without_data,
        about=_subject_in_drill,
        keeps_key=True,
    ),
    CausalLink(
        "does-not-reconnect does-not-recover",
        "writes-lost data-not-persistent",
        _has(Problem.STORED_DATA_LOST),
        about=_faulted,
        cause_about=_subject,
        keeps_key=True,
    ),
    CausalLink(" ".join((*CLIENT_ERRORS, "login-rejected")), "server-not-set-up", cause_about=_clients, keeps_key=True),
    CausalLink("server-not-set-up", _WRONG_ACCOUNT, about=_clients, cause_about=_subject),
    CausalLink("upgrade-breaks-requests", "url-fails route-fails", _has(Problem.FAILS_WHEN_FRESH), keeps_key=True),
)
"""The first that fits counts."""
