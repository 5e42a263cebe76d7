"""The edit that a failure asks for, taken by itself. Rules of different steps can ask for the same one.

Only the fields of results are read, so a stored report has the same causes. A rule that is not named here is an edit
of its own.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from sim.facts import Problem
from sim.result import Result
from sim.verify.checks.rule_names import HOST_ASPECTS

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

_PLAIN_FIELD = re.compile(r"[\w./\[\]-]+")
_LIST_INDEX = re.compile(r"\[\d+\]")


@dataclass(frozen=True, slots=True)
class Edit:
    """``target`` tells apart the edits of one ``kind``: a policy, a bucket, a server's software."""

    kind: str
    target: str = ""

    @property
    def key(self) -> str:
        """The key of its cause. It needs no quotes in YAML or a shell, and has no line or count that may change."""
        target = re.sub(r"[^\w./-]+", "-", self.target.lower()).strip("-")
        return f"{self.kind}/{target}" if target else self.kind


def edit_of(failure: Result, servers: Servers) -> Edit:
    find_edit = _EDITS.get(failure.rule.name)
    return find_edit(failure, servers) if find_edit else Edit(failure.rule.name)


def name_of(subject: str) -> str:
    """The subject without its kind: ``shop/db``, or ``db`` if it has no namespace."""
    return subject.rpartition(" ")[2]


def namespace_of(subject: str) -> str:
    return name_of(subject).rpartition("/")[0] or "default"


def namespaced_name(subject: str) -> str:
    """The subject as ``namespace/name``."""
    return f"{namespace_of(subject)}/{name_of(subject).rpartition('/')[2]}"


def _add_pvc(failure: Result, servers: Servers) -> Edit:
    return Edit(NO_PVC, servers.get(failure.subject) or failure.facts.server)


def _documented_storage(failure: Result, servers: Servers) -> Edit:
    is_only_too_small = not failure.severity.is_error
    return Edit(failure.rule.name) if is_only_too_small else _add_pvc(failure, servers)


def _lost_writes(failure: Result, servers: Servers) -> Edit:
    if failure.facts.problem is Problem.NO_PVC:
        return _add_pvc(failure, servers)
    return _edit_for_software(failure, servers)


def _edit_for_software(failure: Result, servers: Servers) -> Edit:
    return Edit(failure.rule.name, servers.get(failure.subject, ""))


def _close_connection(failure: Result, _: Servers) -> Edit:
    if failure.subject.startswith("NetworkPolicy "):
        return Edit(OPEN_POLICY, namespaced_name(failure.subject))
    if failure.facts.policy:
        return Edit(OPEN_POLICY, failure.facts.policy)
    return Edit(NO_POLICY, namespace_of(failure.subject))


def _documented_policy(failure: Result, _: Servers) -> Edit:
    if failure.subject.startswith("Namespace "):
        return Edit(NO_POLICY, name_of(failure.subject))
    return Edit(failure.rule.name)


def _blocked_client(failure: Result, _: Servers) -> Edit:
    if "ingress" in failure.facts.denied:
        return Edit(INGRESS_BLOCKED, namespaced_name(failure.facts.referenced))
    return Edit(EGRESS_BLOCKED, namespace_of(failure.subject))


def _blocked_server(failure: Result, _: Servers) -> Edit:
    if failure.facts.denied == ("egress",):
        return Edit(EGRESS_BLOCKED, namespace_of(failure.facts.policy))
    return Edit(INGRESS_BLOCKED, namespaced_name(failure.subject))


def _unreachable_host(failure: Result, _: Servers) -> Edit:
    problem = failure.facts.problem
    if problem is Problem.DNS_BLOCKED:
        return Edit("dns-blocked")
    return Edit(failure.rule.name, HOST_ASPECTS[problem] if problem else "")


def _close_bucket(failure: Result, _: Servers) -> Edit:
    return Edit(PUBLIC_BUCKET, failure.facts.bucket)


def _rejected_manifest(failure: Result, _: Servers) -> Edit:
    facts = failure.facts
    if facts.api_version:
        return Edit(OLD_API, facts.api_version)
    if failure.subject and _PLAIN_FIELD.fullmatch(facts.field):
        return Edit(failure.rule.name, _LIST_INDEX.sub("", facts.field))
    return _edit_for_file(failure, _)


def _edit_for_file(failure: Result, _: Servers) -> Edit:
    return Edit(failure.rule.name, failure.place.file)


def _edit_for_referenced_object(failure: Result, _: Servers) -> Edit:
    return Edit(failure.rule.name, failure.facts.referenced)


def _edit_for_reason(failure: Result, _: Servers) -> Edit:
    return Edit(failure.rule.name, failure.facts.reason)


def _edit_for_aspect(failure: Result, _: Servers) -> Edit:
    return Edit(failure.rule.name, failure.aspect)


def _single_point(failure: Result, servers: Servers) -> Edit:
    """A server needs replication, and an application only more replicas."""
    return Edit(failure.rule.name, "servers" if failure.subject in servers else "")


def _share_data(_failure: Result, _: Servers) -> Edit:
    return Edit("replicas-diverge")


_EDITS: Mapping[str, Callable[[Result, Servers], Edit]] = {
    "data-not-persistent": _add_pvc,
    "documented-storage": _documented_storage,
    "writes-lost": _lost_writes,
    "unsafe-flush": _edit_for_software,
    "deny-all-voided": _close_connection,
    "documented-open": _close_connection,
    "foreign-database-reached": _close_connection,
    "service-reaches-service": _close_connection,
    "gateway-reached-from-inside": _close_connection,
    "server-open-to-cluster": _close_connection,
    "documented-policy": _documented_policy,
    "documented-blocked": _blocked_server,
    "server-unreachable": _blocked_server,
    "host-blocked": _blocked_client,
    "host-unreachable": _unreachable_host,
    "bucket-public": _close_bucket,
    "documented-bucket": _close_bucket,
    "bucket-open": _close_bucket,
    "api-not-served": _rejected_manifest,
    "manifest-refused": _rejected_manifest,
    "build-failed": _edit_for_file,
    "reference-missing": _edit_for_referenced_object,
    "key-missing": _edit_for_referenced_object,
    "does-not-start": _edit_for_reason,
    "does-not-recover": _edit_for_reason,
    "cronjob-fails": _edit_for_reason,
    "service-interrupted": _edit_for_aspect,
    "single-point-of-failure": _single_point,
    "database-replicas-diverge": _share_data,
    "target-no-room": _edit_for_reason,
    "target-zone-loss": _edit_for_reason,
    "target-class-missing": _edit_for_referenced_object,
}
RULE_ORDER = {name: rank for rank, name in enumerate(_EDITS)}
"""Of the rules that ask for one edit, the first knows best where and how to make it."""
