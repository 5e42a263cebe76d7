"""Which failures follow from which others."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from sim.result import Result
from sim.verify.causes.edits import found_in, in_namespace, namespace_of
from sim.verify.checks.starts import NETWORK_ERROR

About = Callable[[Result], Iterable[str]]


def _subject(result: Result) -> Iterable[str]:
    return [result.subject] * bool(result.subject)


def _namespace(result: Result) -> Iterable[str]:
    return [namespace_of(result.subject)]


def _name(result: Result) -> Iterable[str]:
    return [in_namespace(result.subject)]


def _variable(result: Result) -> Iterable[str]:
    """One step may report it at the pod, and another at the ConfigMap that has it."""
    variable = found_in(result.message, r"^([\w.-]+)")
    host = found_in(result.message, r"^\S+ (?:names |\()([\w.-]+)")
    return [f"{result.subject} {variable}", f"{namespace_of(result.subject)} {variable} {host}"]


def _named_service(result: Result) -> Iterable[str]:
    name, _, rest = found_in(result.message, r"^\S+ \(([\w.-]+)").partition(".")
    return [f"{rest.partition('.')[0] or namespace_of(result.subject)}/{name}"]


def _subject_and_fix(result: Result) -> Iterable[str]:
    return [f"{result.subject} {result.mend.partition('. ')[0].rstrip('.')}"]


@dataclass(frozen=True, slots=True)
class Link:
    """A failure of one of the ``effects`` follows from one of the ``causes`` that is about the same thing.

    Only if its message or evidence matches ``shows``, and the cause's message matches ``says``: that two findings have
    one subject is no reason. With ``names``, what that pattern finds in the cause's message must be in its evidence.
    """

    effects: str
    causes: str
    shows: str = ""
    says: str = ""
    names: str = ""
    about: About = _subject
    cause_about: About | None = None


_DOWN = "does-not-start does-not-recover upgrade-does-not-finish server-crashed-at-start server-restarted"
_LOGIN = r"access.denied|access.refused|authenticat|NOAUTH|WRONGPASS|password|unknown database"
_PORTS = "service-port-unknown port-undeclared"

LINKS = (
    Link(_DOWN, "key-missing", "ConfigError|FailedMount", names=r"has no key ([\w.-]+)"),
    Link(_DOWN, "reference-missing", "not found", names=r"^\w+ ([\w.-]+)"),
    Link(_DOWN, "root-refused", "non-root|as root"),
    Link(_DOWN, "pod-refused", "FailedCreate"),
    Link(_DOWN, "quota-exceeded", "quota", about=_namespace),
    Link(_DOWN, "storage-class-empty", "unbound", about=_namespace),
    Link(_DOWN, "affinity-without-pods", "pod affinity"),
    Link(_DOWN, "single-writer-volume", "FailedAttachVolume|Multi-Attach"),
    Link(_DOWN, "probe-creates-erlang-cookie", r"erlang\.cookie"),
    Link(_DOWN, "data-directory-not-empty", r"lost\+found|not empty|has files in it"),
    Link(_DOWN, "data-directory-shared", r"\block"),
    Link(_DOWN, "cache-outgrows-limit", "OOMKilled"),
    Link(_DOWN, "probe-port-unknown port-undeclared variable-not-expanded", "probe", names=r"^(\w+)Probe"),
    Link(_DOWN, "broker-too-old-for-operator", "startup probe"),
    Link(_DOWN, "liveness-before-start", "(liveness|startup) probe"),
    Link(_DOWN, "client-password-differs client-account-unknown client-without-password", _LOGIN),
    Link(_DOWN, "dns-blocked", r"resol(ve|ution)|getaddrinfo|EAI_AGAIN|lookup|unknown ?host"),
    Link(
        f"{_DOWN} bucket-missing",
        "host-without-service host-port-unknown host-blocked host-unreachable",
        names=r"^\S+ (?:names |\()([\w-]+)",
        shows=NETWORK_ERROR.pattern,
    ),
    Link("does-not-start", "start-up-deadlock", "Unhealthy|NotReady|NotListening"),
    Link("does-not-start", "job-gives-up", NETWORK_ERROR.pattern),
    Link("bucket-missing", "host-blocked dns-blocked"),
    Link("bucket-missing", "server-unreachable", NETWORK_ERROR.pattern, names=r"on port (\d+)", about=_namespace),
    Link("bucket-missing", "job-cannot-fail"),
    Link("not-applied", "manifest-refused api-not-served pod-refused address-taken"),
    Link("not-applied", "namespace-missing", "namespaces .* not found", about=_namespace),
    Link("manifest-refused", "manifest-refused api-not-served", r"^spec\.selector: required", "is not served"),
    Link("service-port-dead", f"{_PORTS} service-without-pods"),
    Link("host-unreachable", "host-blocked", "policies drop", about=_variable),
    Link("host-unreachable", "server-unreachable", "policies drop", about=_named_service, cause_about=_name),
    Link("host-unreachable", "host-without-service", "does not resolve", about=_variable),
    Link("host-unreachable", "host-port-unknown", "no such port", about=_variable),
    Link("host-unreachable", "service-without-pods", "selects none", about=_named_service, cause_about=_name),
    Link("host-unreachable", f"{_PORTS} service-port-dead", "is refused", about=_named_service, cause_about=_name),
    Link("password-literal server-password-weak", "documented-credentials"),
    Link("upgrade-loses-data", "data-not-persistent"),
    Link("writes-lost", "unsafe-flush queue-not-durable queue-on-one-node", about=_subject_and_fix),
    Link("writes-lost", "split-brain", "partition"),
    Link("single-point-of-failure", "documented-replicas"),
    Link("service-interrupted requests-dropped", "rollout-stops-all", "rollout"),
    Link("service-interrupted", "documented-budget", "drained.*at once"),
    Link("service-interrupted", "no-failover traffic-before-ready", "a pod was left"),
    Link("requests-dropped", "sigterm-ignored"),
    Link("traffic-before-ready", "documented-probes", says="readiness"),
)
"""The first that fits counts."""
