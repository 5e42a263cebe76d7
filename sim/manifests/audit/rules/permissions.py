"""Finds bindings to roles and accounts that do not exist, and permissions that amount to far more than they seem."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, Data, members
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.discover.connections.spelling import misspelling_of
from sim.manifests.discover.containers import at
from sim.manifests.read.kinds import is_custom
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.values import texts
from sim.support.object_id import ObjectId
from sim.support.plain import walk

_BINDINGS = ("RoleBinding", "ClusterRoleBinding")
_BUILT_IN_ROLES = frozenset({"cluster-admin", "admin", "edit", "view", "extension-apiserver-authentication-reader"})
_ROLE_NAME = ("roleRef", "name")
_WATCHES_SECRETS = re.compile(
    r"operator|controller|kube-state-metrics|prometheus|event-exporter|ingress|traefik|cert-manager|external-secrets"
    r"|reloader|reflector|argocd|velero|datadog"
)
"""In the names of add-ons whose own manifests ask for that."""
# Resource, verbs, and what any of them allows without resourceNames.
_WIDE = (
    ("*", {"*"}, "do everything"),
    ("secrets", {"get", "list", "watch"}, "read every Secret"),
    ("serviceaccounts/token", {"create"}, "act as every ServiceAccount"),
    ("pods/exec", {"create"}, "run commands in every pod"),
)


def _role_of(audited: Audited, binding: ObjectId, data: Data) -> ObjectId | None:
    kind = str(at(data, "roleRef", "kind"))
    found = audited.named(kind, at(data, *_ROLE_NAME))
    return found.get(binding.created_in) if kind == "Role" else next(iter(found.values()), None)


def _role(audited: Audited) -> Iterator[Remark]:
    for known, data in audited.of(*_BINDINGS):
        kind = str(at(data, "roleRef", "kind"))
        name = str(at(data, *_ROLE_NAME))
        built_in = name.startswith("system:") or (
            name in _BUILT_IN_ROLES and (kind != "Role" or known.namespace == "kube-system")
        )
        if not built_in and _role_of(audited, known, data) is None:
            is_expected = kind == "ClusterRole" and _may_come_with_the_cluster(name, audited)
            facts = audited.absence_facts(kind, name)
            yield Remark(known, audited.absence(kind, name), _ROLE_NAME, facts=facts, expected=is_expected)


def _may_come_with_the_cluster(cluster_role: str, audited: Audited) -> bool:
    """Whether no role here can be meant: none has nearly that name, and each is bound already."""
    roles = {role.name for role, _ in audited.of("Role", "ClusterRole")}
    bound = {str(at(binding, *_ROLE_NAME)) for _, binding in audited.of(*_BINDINGS)}
    is_meant = cluster_role in roles or misspelling_of(cluster_role, (*roles, *_BUILT_IN_ROLES))
    return not is_meant and roles <= bound


def _accounts(audited: Audited) -> Iterator[tuple[ObjectId, FieldPath, str, str]]:
    for known, data in audited.of(*_BINDINGS):
        for path, subject in members(data, (), "subjects"):
            if subject.get("kind") == "ServiceAccount" and subject.get("name") != "default":
                yield (
                    known,
                    (*path, "name"),
                    str(subject.get("namespace") or known.created_in),
                    str(subject.get("name")),
                )


def _account(audited: Audited) -> Iterator[Remark]:
    populated = {workload.namespace for workload in audited.pods.workloads}
    used = {
        (workload.namespace, str(workload.spec.get("serviceAccountName") or workload.spec.get("serviceAccount")))
        for workload in audited.pods.workloads
    }
    custom_specs = [data.get("spec") for known, data in audited.objects.items() if is_custom(known)]
    mentioned = {text for _, text in walk(custom_specs) if isinstance(text, str)}
    mentioned |= {
        str(at(data, "metadata", "annotations", "kubernetes.io/service-account.name"))
        for _, data in audited.of("Secret")
    }
    for known, path, namespace, name in _accounts(audited):
        found = audited.named("ServiceAccount", name)
        if namespace in found:
            if namespace in populated and (namespace, name) not in used and name not in mentioned:
                yield Remark(known, f"no pod runs as ServiceAccount {name}", path, facts=Facts.about(name))
        elif not all(account.namespace for account in found.values()) or audited.pods.named_by_operator(
            namespace, name, "ServiceAccount"
        ):
            continue  # one without a namespace goes where it is applied
        elif found or namespace in populated:
            where = f", but {min(found)} has" if found else ""
            facts = Facts.about(namespace, name, min(found, default=None))
            remark = Remark(known, f"namespace {namespace} has no ServiceAccount {name}{where}", path, facts=facts)
            yield audited.unless_operated(remark, namespace, name)


def _wide(audited: Audited) -> Iterator[Remark]:
    for known, data in audited.of(*_BINDINGS):
        scope = None if known.kind == "ClusterRoleBinding" else known.created_in
        where = f"namespace {scope}" if scope else "the cluster"
        subjects = ", ".join(
            str(subject.get("name"))
            for _, subject in members(data, (), "subjects")
            if subject.get("kind") == "ServiceAccount"
        )
        role = _role_of(audited, known, data)
        if subjects and at(data, *_ROLE_NAME) == "cluster-admin":
            yield Remark(known, f"{subjects} may do everything in {where}", _ROLE_NAME, facts=Facts.about(subjects))
        for path, rule in members(audited.objects[role], (), "rules") if role and subjects else ():
            resources = set(texts(rule.get("resources")))
            verbs = set(texts(rule.get("verbs")))
            if role and not rule.get("resourceNames") and {"", "*"} & set(texts(rule.get("apiGroups"))):
                allowed = [
                    (name, what) for name, any_of, what in _WIDE if resources & {name, "*"} and verbs & {*any_of, "*"}
                ]
                if allowed:
                    resource, what = allowed[0]
                    facts = Facts.about(subjects, resource, scope)
                    message = f"{subjects} may {what} in {where}"
                    is_expected = resource == "secrets" and bool(_WATCHES_SECRETS.search(subjects))
                    yield Remark(role, message, (*path, "resources"), facts=facts, expected=is_expected)


RULES = (
    AuditRule(
        "role-missing",
        Severity.WARNING,
        "A binding refers to a role that does not exist",
        finds="The `roleRef` of a RoleBinding or ClusterRoleBinding refers to a role that is not in the manifests. "
        "For a ClusterRole it is a note, unless a role here has nearly that name or no binding.",
        reason="The API server accepts the binding, but it grants no permissions: the application gets 403 Forbidden.",
        fix="Correct roleRef; a Role must be in the binding's namespace.",
        check=_role,
    ),
    AuditRule(
        "binding-without-pods",
        Severity.WARNING,
        "A role is bound to a ServiceAccount that no pod uses",
        finds="The ServiceAccount in a binding's `subjects` does not exist, or no pod has it as its "
        "`serviceAccountName`.",
        reason="The intended pods run as the `default` ServiceAccount, without the permissions, and get 403 Forbidden.",
        fix="Set serviceAccountName in the pods and the right namespace in the subject, or remove the binding.",
        check=_account,
    ),
    AuditRule(
        "role-too-wide",
        Severity.WARNING,
        "A ServiceAccount has overly broad permissions",
        finds="A ServiceAccount may do everything, read every Secret, impersonate every ServiceAccount or exec into "
        "every pod, in a namespace or the cluster. It is a note if an operator, a controller or a well-known add-on "
        "may read Secrets.",
        reason="An attacker who takes over one such pod gets the credentials of all others. Operators and ingress "
        "controllers may need that; applications do not, because the kubelet mounts their Secrets.",
        fix="Remove the rule from the role, or limit it with resourceNames.",
        check=_wide,
    ),
)
