"""Finds custom resources that refer to others which do not exist, or that manage the same thing twice."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import PurePosixPath

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, Data, members
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.audit.pod_references import contents
from sim.manifests.discover.containers import at
from sim.manifests.read.kinds import is_cluster_wide
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.values import entries, labels, mapping, texts
from sim.servers.rabbitmq.cluster_operator import LEGACY_PROBE, fails_startup_probe
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId

# Kind → the keys that lead to a reference with a name, and the kind that it means unless it says another.
_REFERENCES = {
    "ExternalSecret": (("spec", "secretStoreRef"), "SecretStore"),
    "Certificate": (("spec", "issuerRef"), "Issuer"),
    "HelmRelease": (("spec", "chart", "spec", "sourceRef"), "HelmRepository"),
    "Kustomization": (("spec", "sourceRef"), "GitRepository"),
    "IngressRoute": (("spec", "tls", "options"), "TLSOption"),
}
_OF_FLUX_BOOTSTRAP = ("GitRepository", "flux-system")
_OF_THE_PLATFORM = frozenset({"ClusterIssuer", "ClusterSecretStore", "SecretStore", "AppProject", "GitRepository"})
"""The kinds that usually come with the cluster, unless the manifests have some of their own."""
_ISSUERS = {"cert-manager.io/cluster-issuer": "ClusterIssuer", "cert-manager.io/issuer": "Issuer"}


def _references(audited: Audited) -> Iterator[tuple[ObjectId, FieldPath, str, Data]]:
    for known, data in audited.of(*_REFERENCES):
        path, kind = _REFERENCES[known.kind]
        yield known, (*path, "name"), kind, mapping(at(data, *path))
    for known, data in audited.of("IngressRoute"):
        for where, route in members(data, (), "spec", "routes"):
            yield from (
                (known, path, "Middleware", middleware) for path, middleware in members(route, where, "middlewares")
            )
    for known, data in audited.of("Ingress"):
        for key, name in labels(at(data, "metadata", "annotations")).items():
            if key in _ISSUERS:
                yield known, ("metadata", "annotations", key), _ISSUERS[key], {"name": name}
    for known, data in audited.of("Application"):
        if at(data, "spec", "project") != "default" and not audited.named("AppProject", at(data, "spec", "project")):
            yield known, ("spec", "project"), "AppProject", {"name": at(data, "spec", "project")}


def _missing(audited: Audited) -> Iterator[Remark]:
    for known, path, usual, reference in _references(audited):
        kind = str(reference.get("kind") or usual)
        name = reference.get("name")
        found = audited.named(kind, name)
        if (kind, name) == _OF_FLUX_BOOTSTRAP or not name or "@" in str(name) or (found and is_cluster_wide(kind)):
            continue
        if str(reference.get("namespace") or known.created_in) not in found:
            other = kind.removeprefix("Cluster") if is_cluster_wide(kind) else f"Cluster{kind}"
            if audited.named(other, name):
                facts = Facts.about(name, other, kind)
                yield Remark(known, f"{name} is a {other}, but the reference asks for a {kind}", path, facts=facts)
            else:
                facts = audited.absence_facts(kind, name)
                is_outside = kind in _OF_THE_PLATFORM and not any(audited.of(kind))
                message = audited.absence(kind, name)
                yield Remark(known, message, path, doubtful=not found, expected=is_outside, facts=facts)
    secrets = contents(audited)
    for known, data in audited.of("SecretStore"):
        for path, name in _secret_references(at(data, "spec", "provider"), ("spec", "provider")):
            if (known.created_in, "Secret", name) not in secrets:
                facts = audited.absence_facts("Secret", name)
                yield Remark(
                    known,
                    f"{audited.absence('Secret', name)}: the store cannot log in",
                    path,
                    doubtful=True,
                    expected=not audited.named("Secret", name),  # no store can supply its own login
                    facts=facts,
                )


def _secret_references(value: Plain, path: FieldPath) -> Iterator[tuple[FieldPath, str]]:
    for key, inner in mapping(value).items():
        if key.lower().endswith("secretref") and at(inner, "name"):
            yield (*path, key), str(at(inner, "name"))
        else:
            yield from _secret_references(inner, (*path, key))


def _owned_twice(audited: Audited) -> Iterator[Remark]:
    first = {
        (known.created_in, known.name): known
        for known, data in audited.of("Secret")
        if data.get("data") or data.get("stringData")
    }
    for known, data in audited.of("ExternalSecret", "Certificate"):
        path = ("spec", "secretName") if known.kind == "Certificate" else ("spec", "target", "name")
        name = str(at(data, *path) or known.name)
        if at(data, "spec", "target", "creationPolicy") in ("Merge", "None"):
            continue
        other = first.setdefault((known.created_in, name), known)
        if other != known:
            also = "is also written in these manifests" if other.kind == "Secret" else f"is also made by {other}"
            facts = Facts.about(name, other)
            yield Remark(
                known,
                f"its Secret {name} {also}",
                path,
                doubtful=other.kind == "Secret" and known.kind == "Certificate",
                facts=facts,
            )


def _overlap(audited: Audited) -> Iterator[Remark]:
    """Finds Applications that overlap by their paths. Those that were followed are compared by their objects."""
    sources = [
        (known, path, source, mapping(at(data, "spec", "destination")))
        for known, data in audited.of("Application")
        for path, source in (
            (("spec", "source"), mapping(at(data, "spec", "source"))),
            *members(data, (), "spec", "sources"),
        )
        if (source.get("path") or source.get("chart")) and known not in audited.found.beyond.followed
    ]
    whole: dict[tuple[str, ...], ObjectId] = {}
    recursing: dict[tuple[str, ...], ObjectId] = {}
    for known, path, source, destination in sources:
        place = _place(source, destination, str(PurePosixPath(str(source.get("path") or source.get("chart")))))
        directory = mapping(source.get("directory"))
        filters = directory.get("include"), directory.get("exclude")
        if directory.get("recurse") and not any(filters):
            recursing.setdefault(place, known)
        release = at(source, "helm", "releaseName") or (known.name if source.get("chart") or "helm" in source else "")
        same = (*place, str(destination.get("namespace")), str((release, source.get("kustomize"), filters)))
        if whole.setdefault(same, known) != known:
            facts = Facts.about(whole[same], place[-1])
            yield Remark(known, f"{whole[same]} deploys {place[-1]} to the same place", path, facts=facts)
    for known, path, source, destination in sources:
        for folder in PurePosixPath(str(source.get("path") or "")).parents:
            outer = recursing.get(_place(source, destination, str(folder)), known)
            if outer != known:
                facts = Facts.about(outer, folder, source["path"])
                yield Remark(
                    known,
                    f"{outer} deploys {folder} with all its folders, also {source['path']}",
                    (*path, "path"),
                    facts=facts,
                )


def _place(source: Data, destination: Data, folder: str) -> tuple[str, ...]:
    repository = str(source.get("repoURL")).removesuffix("/").removesuffix(".git")
    return repository, str(destination.get("server") or destination.get("name")), folder


def _not_permitted(audited: Audited) -> Iterator[Remark]:
    projects: dict[str, list[Data]] = defaultdict(list)
    for known, data in audited.of("AppProject"):
        projects[known.name].append(mapping(data.get("spec")))
    for known, data in audited.of("Application"):
        name = str(at(data, "spec", "project"))
        namespace = at(data, "spec", "destination", "namespace")
        repository = at(data, "spec", "source", "repoURL")
        # An empty spec leaves Argo CD's own default project as it is.
        for project in (project for project in projects[name][:1] if project or name != "default"):
            namespaces = [
                str(at(destination, "namespace") or "") for destination in entries(project.get("destinations"))
            ]
            if namespace and not _permits(namespaces, str(namespace)):
                facts = Facts.about(name, namespace)
                yield Remark(
                    known,
                    f"project {name} does not permit namespace {namespace}",
                    ("spec", "destination", "namespace"),
                    facts=facts,
                )
            if repository and not _permits(texts(project.get("sourceRepos")), str(repository)):
                facts = Facts.about(name)
                yield Remark(
                    known, f"project {name} does not permit its repository", ("spec", "source", "repoURL"), facts=facts
                )


def _permits(patterns: list[str], text: str) -> bool:
    """Patterns that exclude (``!name``) are left to Argo CD."""
    plain, *allowed = (pattern.lower().removesuffix("/").removesuffix(".git") for pattern in (text, *patterns))
    return any(pattern.startswith("!") or fnmatchcase(plain, pattern) for pattern in allowed)


def _never_ready(audited: Audited) -> Iterator[Remark]:
    for known, data in audited.of("RabbitmqCluster"):
        if fails_startup_probe(data):
            facts = Facts.about(at(data, "spec", "image"))
            yield Remark(
                known,
                f"{at(data, 'spec', 'image')} lacks the path that the operator probes",
                ("spec", "image"),
                facts=facts,
            )


OVERLAP = AuditRule(
    "applications-overlap",
    Severity.WARNING,
    "Two GitOps objects deploy the same manifests",
    finds="Two Argo CD Applications or other GitOps objects deploy the same manifests to the same place, also when "
    "one folder contains the other.",
    reason="Each takes ownership of the objects from the other, both stay out of sync, and pruning one deletes what "
    "the other needs.",
    fix="Give each its own path, or exclude the inner folder from the outer one (directory.exclude in Argo CD).",
    check=_overlap,
)
RULES = (
    AuditRule(
        "resource-missing",
        Severity.ERROR,
        "A custom resource refers to one that does not exist",
        finds="A custom resource refers to a secret store or its credentials, an issuer, a Traefik middleware or "
        "TLS option, an Argo CD project or a Flux source that is not in the manifests. It is an error if that name "
        "exists in another namespace or as the other kind (Issuer and ClusterIssuer), and otherwise a warning. "
        "It is a note for a ClusterIssuer, a secret store, a project or a GitRepository if the manifests have none of "
        "that kind, and for a store's credentials.",
        reason="The API server accepts the resource, but its operator never creates the Secret, certificate, route "
        "or release.",
        fix="Add it to that namespace, or use the cluster-scoped kind and set `kind` in the reference.",
        check=_missing,
    ),
    AuditRule(
        "secret-owned-twice",
        Severity.ERROR,
        "Two objects define the same Secret",
        finds="An ExternalSecret or a Certificate creates a Secret that the manifests also contain, or that another "
        "object also "
        "creates.",
        reason="The ExternalSecret replaces the Secret's keys with its own, and each apply writes the others back. "
        "Pods get whichever came last, or miss a key.",
        fix="Keep one source, or set target.creationPolicy: Merge in the ExternalSecret.",
        check=_owned_twice,
    ),
    AuditRule(
        "broker-too-old-for-operator",
        Severity.ERROR,
        "A RabbitmqCluster's image cannot pass its operator's startup probe",
        finds="A RabbitmqCluster has an image older than RabbitMQ 4.2.4. From version 2.22 on, the Cluster Operator "
        "probes an HTTP path that such an image does not have.",
        reason="No node becomes Ready, and each is restarted after five minutes. With an older operator the cluster "
        "works until the operator is upgraded.",
        fix=f'Annotate the RabbitmqCluster with `{LEGACY_PROBE}: "true"`.',
        check=_never_ready,
    ),
    AuditRule(
        "application-not-permitted",
        Severity.ERROR,
        "An Application's AppProject does not permit it",
        finds="The destination namespace or the repository of an Argo CD Application is not allowed by its AppProject.",
        reason="Argo CD marks the Application with InvalidSpecError and never syncs it, so nothing is deployed.",
        fix="Add the namespace to the AppProject's destinations, or the repository to its sourceRepos.",
        check=_not_permitted,
    ),
    OVERLAP,
)
