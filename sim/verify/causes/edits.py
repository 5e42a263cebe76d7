"""The edit that a failure asks for, taken by itself. Rules of different steps can ask for the same one.

Only results are read, so a stored report has the same causes. A rule that is not named here is an edit of its own.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from sim.result import Result, Severity

Servers = Mapping[str, str]
"""A workload → the name of its software, such as MySQL."""

NO_PVC = "data-not-persistent"
OPEN_POLICY = "policy-too-wide"
NO_POLICY = "policy-missing"
INGRESS_BLOCKED = "ingress-blocked"
EGRESS_BLOCKED = "egress-blocked"
PUBLIC_BUCKET = "bucket-public"
OLD_API = "api-not-served"
EXPLAINED_BY = {
    OPEN_POLICY: "deny-all-voided",
    NO_POLICY: "server-open-to-cluster",
    INGRESS_BLOCKED: "server-unreachable",
    EGRESS_BLOCKED: "host-blocked",
}
"""The kinds of edit that are not named after a rule → the rule that ``sim docs`` prints for their keys."""


@dataclass(frozen=True, slots=True)
class Edit:
    """``target`` tells apart the edits of one ``kind``: a policy, a bucket, a server's software."""

    kind: str
    target: str = ""

    @property
    def key(self) -> str:
        """Needs no quotes in YAML or a shell, and has no line or count that changes between runs."""
        target = re.sub(r"[^\w./-]+", "-", self.target.lower()).strip("-")
        return f"{self.kind}/{target}" if target else self.kind


def edit_of(result: Result, servers: Servers) -> Edit:
    read = _EDITS.get(result.rule.name)
    return read(result, servers) if read else Edit(result.rule.name)


def found_in(text: str, pattern: str) -> str:
    match = re.search(pattern, text)
    return match[1] if match else ""


def name_of(subject: str) -> str:
    """With its namespace, and without its kind."""
    return subject.rpartition(" ")[2]


def namespace_of(subject: str) -> str:
    return name_of(subject).rpartition("/")[0] or "default"


def in_namespace(subject: str) -> str:
    return f"{namespace_of(subject)}/{name_of(subject).rpartition('/')[2]}"


def _storage(result: Result, servers: Servers) -> Edit:
    return Edit(NO_PVC, servers.get(result.subject) or found_in(result.message, r"the data of (.+?) (?:in|is) "))


def _documented_storage(result: Result, servers: Servers) -> Edit:
    """Its warning is about a volume's size."""
    return Edit(result.rule.name) if result.severity is Severity.WARNING else _storage(result, servers)


def _lost_writes(result: Result, servers: Servers) -> Edit:
    if re.match(r"Keep \S+ on a PersistentVolumeClaim", result.mend):
        return _storage(result, servers)
    return Edit(result.rule.name, servers.get(result.subject, ""))


def _open(result: Result, _: Servers) -> Edit:
    if result.subject.startswith("NetworkPolicy "):
        return Edit(OPEN_POLICY, in_namespace(result.subject))
    policy = found_in("\n".join(result.evidence), r"allowed by (\S+)")
    return Edit(OPEN_POLICY, policy) if policy else Edit(NO_POLICY, namespace_of(result.subject))


def _documented_policy(result: Result, _: Servers) -> Edit:
    is_namespace = result.subject.startswith("Namespace ")
    return Edit(NO_POLICY, name_of(result.subject)) if is_namespace else Edit(result.rule.name)


def _blocked_client(result: Result, _: Servers) -> Edit:
    target = found_in(result.message, r"the ingress of (\S+ \S+)")
    return Edit(INGRESS_BLOCKED, in_namespace(target)) if target else Edit(EGRESS_BLOCKED, namespace_of(result.subject))


def _blocked_server(result: Result, _: Servers) -> Edit:
    said = "\n".join(result.evidence)
    if "no ingress rule" not in said and (namespace := found_in(said, r"no egress rule allows it in ([^/\s]+)/")):
        return Edit(EGRESS_BLOCKED, namespace)
    return Edit(INGRESS_BLOCKED, in_namespace(result.subject))


def _unreachable(result: Result, _: Servers) -> Edit:
    problem = result.aspect.partition(": ")[2]
    return Edit("dns-blocked") if problem.startswith("DNS") else Edit(result.rule.name, problem)


def _bucket(result: Result, _: Servers) -> Edit:
    return Edit(PUBLIC_BUCKET, result.aspect.removeprefix("bucket ") or found_in(result.message, r"bucket (\S+)"))


def _rejected(result: Result, _: Servers) -> Edit:
    if version := found_in(result.message, r"([\w./]+)'? is not served"):
        return Edit(OLD_API, version)
    field = re.sub(r"\[\d+\]", "", found_in(result.message, r"^([\w.\[\]/-]+): "))
    return Edit(result.rule.name, field if result.subject and field else result.place.file)


def _by(pattern: str) -> Callable[[Result, Servers], Edit]:
    return lambda result, _: Edit(result.rule.name, found_in(result.message, pattern))


_EDITS: Mapping[str, Callable[[Result, Servers], Edit]] = {
    "data-not-persistent": _storage,
    "documented-storage": _documented_storage,
    "writes-lost": _lost_writes,
    "unsafe-flush": lambda result, servers: Edit(result.rule.name, servers.get(result.subject, "")),
    **dict.fromkeys(("deny-all-voided", "documented-open", "foreign-database-reached"), _open),
    **dict.fromkeys(("service-reaches-service", "gateway-reached-from-inside", "server-open-to-cluster"), _open),
    "documented-policy": _documented_policy,
    **dict.fromkeys(("documented-blocked", "server-unreachable"), _blocked_server),
    "host-blocked": _blocked_client,
    "host-unreachable": _unreachable,
    **dict.fromkeys(("bucket-public", "documented-bucket", "bucket-open"), _bucket),
    **dict.fromkeys(("api-not-served", "manifest-refused"), _rejected),
    "build-failed": lambda result, _: Edit(result.rule.name, result.place.file),
    **dict.fromkeys(("reference-missing", "key-missing"), _by(r"^([A-Z]\w+ [\w.-]+) (?:is|has) ")),
    "does-not-start": _by(r"\((\w+)\)\.$"),
    "does-not-recover": _by(r": (\w+)\.$"),
    "service-interrupted": lambda result, _: Edit(result.rule.name, result.aspect),
    "single-point-of-failure": lambda result, servers: Edit(result.rule.name, "servers" * (result.subject in servers)),
    "database-replicas-diverge": lambda *_: Edit("replicas-diverge"),
}
RULE_ORDER = {name: rank for rank, name in enumerate(_EDITS)}
"""Of the rules that ask for one edit, the first knows best where and how to make it."""
