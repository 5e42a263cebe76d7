"""Finds custom resources that refer to others which do not exist, or that manage the same thing twice."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase
from pathlib import PurePosixPath
from typing import NamedTuple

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


class _Reference(NamedTuple):
    """The field at ``path`` of one object names another. ``fields`` has its name, and may have kind and namespace."""

    object_id: ObjectId
    path: FieldPath
    default_kind: str
    fields: Data


class _Source(NamedTuple):
    """One source of an Argo CD Application: where it is written, its fields, and the Application's destination."""

    application: ObjectId
    path: FieldPath
    fields: Data
    destination: Data


def _references(audited: Audited) -> Iterator[_Reference]:
    """Yields each reference to a custom resource."""
    for object_id, data in audited.of(*_REFERENCES):
        keys, kind = _REFERENCES[object_id.kind]
        yield _Reference(object_id, (*keys, "name"), kind, mapping(at(data, *keys)))
    for object_id, data in audited.of("IngressRoute"):
        for route_path, route in members(data, (), "spec", "routes"):
            for path, middleware in members(route, route_path, "middlewares"):
                yield _Reference(object_id, path, "Middleware", middleware)
    for object_id, data in audited.of("Ingress"):
        for key, name in labels(at(data, "metadata", "annotations")).items():
            if key in _ISSUERS:
                yield _Reference(object_id, ("metadata", "annotations", key), _ISSUERS[key], {"name": name})
    for object_id, data in audited.of("Application"):
        project = at(data, "spec", "project")
        if project != "default" and not audited.named("AppProject", project):
            yield _Reference(object_id, ("spec", "project"), "AppProject", {"name": project})


def _missing(audited: Audited) -> Iterator[Remark]:
    """Finds references to custom resources, and to the credentials of secret stores, that the manifests lack."""
    for reference in _references(audited):
        remark = _check_reference(audited, reference)
        if remark is not None:
            yield remark
    yield from _missing_store_credentials(audited)


def _check_reference(audited: Audited, reference: _Reference) -> Remark | None:
    """Returns a remark if the reference leads nowhere."""
    object_id, path = reference.object_id, reference.path
    kind = str(reference.fields.get("kind") or reference.default_kind)
    name = reference.fields.get("name")
    # flux bootstrap creates its own source, and Traefik's name@provider is defined outside of the manifests.
    if not name or (kind, name) == _OF_FLUX_BOOTSTRAP or "@" in str(name):
        return None
    namespaces_with_it = audited.named(kind, name)
    if namespaces_with_it and is_cluster_wide(kind):
        return None
    if str(reference.fields.get("namespace") or object_id.created_in) in namespaces_with_it:
        return None
    other_kind = kind.removeprefix("Cluster") if is_cluster_wide(kind) else f"Cluster{kind}"
    if audited.named(other_kind, name):
        message = f"{name} is a {other_kind}, but the reference asks for a {kind}"
        return Remark(object_id, message, path, facts=Facts.about(name, other_kind, kind))
    facts = audited.absence_facts(kind, name)
    comes_with_the_cluster = kind in _OF_THE_PLATFORM and not any(audited.of(kind))
    message = audited.absence(kind, name)
    return Remark(
        object_id, message, path, doubtful=not namespaces_with_it, expected=comes_with_the_cluster, facts=facts
    )


def _missing_store_credentials(audited: Audited) -> Iterator[Remark]:
    secrets = contents(audited)
    for object_id, data in audited.of("SecretStore"):
        for path, name in _secret_references(at(data, "spec", "provider"), ("spec", "provider")):
            if (object_id.created_in, "Secret", name) not in secrets:
                facts = audited.absence_facts("Secret", name)
                yield Remark(
                    object_id,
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
    """Finds Secrets that an ExternalSecret or a Certificate creates, and that another object defines too."""
    owners: dict[tuple[str, str], ObjectId] = {}
    for object_id, data in audited.of("Secret"):
        if data.get("data") or data.get("stringData"):
            owners[object_id.created_in, object_id.name] = object_id
    for object_id, data in audited.of("ExternalSecret", "Certificate"):
        if at(data, "spec", "target", "creationPolicy") in ("Merge", "None"):
            continue
        is_certificate = object_id.kind == "Certificate"
        path = ("spec", "secretName") if is_certificate else ("spec", "target", "name")
        name = str(at(data, *path) or object_id.name)
        owner = owners.setdefault((object_id.created_in, name), object_id)
        if owner == object_id:
            continue
        is_written = owner.kind == "Secret"
        conflict = "is also written in these manifests" if is_written else f"is also made by {owner}"
        message = f"its Secret {name} {conflict}"
        yield Remark(object_id, message, path, doubtful=is_written and is_certificate, facts=Facts.about(name, owner))


def _overlap(audited: Audited) -> Iterator[Remark]:
    """Finds Applications that overlap by their paths. Those that were followed are compared by their objects."""
    sources = _unfollowed_sources(audited)
    yield from _deployed_twice(sources)
    yield from _inside_a_recursed_folder(sources)


def _unfollowed_sources(audited: Audited) -> list[_Source]:
    """The folders and charts of the Applications whose objects sim has not read."""
    sources = []
    for application, data in audited.of("Application"):
        if application in audited.found.beyond.followed:
            continue
        destination = mapping(at(data, "spec", "destination"))
        single_source = (("spec", "source"), mapping(at(data, "spec", "source")))
        for path, fields in (single_source, *members(data, (), "spec", "sources")):
            if fields.get("path") or fields.get("chart"):
                sources.append(_Source(application, path, fields, destination))
    return sources


def _deployed_twice(sources: Sequence[_Source]) -> Iterator[Remark]:
    """Finds sources that deploy the same folder, with the same options, to the same namespace."""
    first_to_deploy: dict[tuple[str, ...], ObjectId] = {}
    for source in sources:
        folder = _folder_of(source)
        options = (_release_name(source), source.fields.get("kustomize"), _file_filters(source))
        deployment = (*_place(source, folder), str(source.destination.get("namespace")), str(options))
        first = first_to_deploy.setdefault(deployment, source.application)
        if first != source.application:
            message = f"{first} deploys {folder} to the same place"
            yield Remark(source.application, message, source.path, facts=Facts.about(first, folder))


def _inside_a_recursed_folder(sources: Sequence[_Source]) -> Iterator[Remark]:
    """Finds sources below a folder that another Application deploys with all its subfolders."""
    recursing: dict[tuple[str, ...], ObjectId] = {}
    for source in sources:
        if mapping(source.fields.get("directory")).get("recurse") and not any(_file_filters(source)):
            recursing.setdefault(_place(source, _folder_of(source)), source.application)
    for source in sources:
        inner_folder = source.fields.get("path")
        for folder in PurePosixPath(str(inner_folder or "")).parents:
            outer = recursing.get(_place(source, str(folder)))
            if outer is not None and outer != source.application:
                message = f"{outer} deploys {folder} with all its folders, also {inner_folder}"
                facts = Facts.about(outer, folder, inner_folder)
                yield Remark(source.application, message, (*source.path, "path"), facts=facts)


def _folder_of(source: _Source) -> str:
    return str(PurePosixPath(str(source.fields.get("path") or source.fields.get("chart"))))


def _file_filters(source: _Source) -> tuple[Plain, Plain]:
    directory = mapping(source.fields.get("directory"))
    return directory.get("include"), directory.get("exclude")


def _release_name(source: _Source) -> Plain:
    """The name of the Helm release, which is the Application's by default. Empty for a source that is no chart."""
    is_chart = source.fields.get("chart") or "helm" in source.fields
    default = source.application.name if is_chart else ""
    return at(source.fields, "helm", "releaseName") or default


def _place(source: _Source, folder: str) -> tuple[str, ...]:
    """Identifies a folder of the source's repository on its destination cluster."""
    repository = str(source.fields.get("repoURL")).removesuffix("/").removesuffix(".git")
    cluster = str(source.destination.get("server") or source.destination.get("name"))
    return repository, cluster, folder


def _not_permitted(audited: Audited) -> Iterator[Remark]:
    """Finds Applications whose namespace or repository their AppProject does not allow."""
    projects: dict[str, Data] = {}
    for object_id, data in audited.of("AppProject"):
        projects.setdefault(object_id.name, mapping(data.get("spec")))
    for object_id, data in audited.of("Application"):
        name = str(at(data, "spec", "project"))
        project = projects.get(name)
        if project is None:
            continue
        if not project and name == "default":  # an empty spec leaves Argo CD's own default project as it is
            continue
        namespace = at(data, "spec", "destination", "namespace")
        allowed = [str(at(destination, "namespace") or "") for destination in entries(project.get("destinations"))]
        if namespace and not _permits(allowed, str(namespace)):
            message = f"project {name} does not permit namespace {namespace}"
            yield Remark(object_id, message, ("spec", "destination", "namespace"), facts=Facts.about(name, namespace))
        repository = at(data, "spec", "source", "repoURL")
        if repository and not _permits(texts(project.get("sourceRepos")), str(repository)):
            message = f"project {name} does not permit its repository"
            yield Remark(object_id, message, ("spec", "source", "repoURL"), facts=Facts.about(name))


def _permits(patterns: list[str], text: str) -> bool:
    """Whether one of the patterns matches. Any that excludes (``!name``) counts as a match: it is left to Argo CD."""
    for pattern in map(_normalised, patterns):
        if pattern.startswith("!") or fnmatchcase(_normalised(text), pattern):
            return True
    return False


def _normalised(url_or_name: str) -> str:
    return url_or_name.lower().removesuffix("/").removesuffix(".git")


def _never_ready(audited: Audited) -> Iterator[Remark]:
    """Finds RabbitmqClusters whose image cannot pass the operator's startup probe."""
    for object_id, data in audited.of("RabbitmqCluster"):
        if fails_startup_probe(data):
            image = at(data, "spec", "image")
            message = f"{image} lacks the path that the operator probes"
            yield Remark(object_id, message, ("spec", "image"), facts=Facts.about(image))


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
