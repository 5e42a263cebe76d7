"""Finds references to objects and keys that do not exist."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, Data, members
from sim.manifests.audit.model import Remark, Rule, Severity
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.read.kinds import is_cluster_wide, is_custom
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.values import labels, mapping
from sim.topology.object_id import ObjectId
from sim.topology.problems import near

_ALWAYS_THERE = frozenset({("ConfigMap", "kube-root-ca.crt"), ("ServiceAccount", "default")})
# A GitOps controller is there before what it deploys.
_BUILT_IN_NAMESPACES = frozenset(
    {"", "default", "kube-system", "kube-public", "kube-node-lease", "flux-system", "argocd"}
)
_MOST_SUGGESTED = 200  # keys among which a similar one is looked for
Contents = Mapping[tuple[str, str, str], frozenset[str] | None]
"""Namespace, kind and name of each Secret and ConfigMap → its keys; None if only a cluster knows them."""


@dataclass(frozen=True, slots=True)
class Reference:
    kind: str
    name: str
    path: FieldPath
    key: str = ""


def contents(audited: Audited) -> Contents:
    """Also of the Secrets that other objects make. One without data is there for a controller to fill."""
    found: dict[tuple[str, str, str], frozenset[str] | None] = {}
    for known, data in audited.of("Secret", "ConfigMap"):
        keys = frozenset(key for field in ("data", "stringData", "binaryData") for key in mapping(data.get(field)))
        filled = data.get("type") == "kubernetes.io/service-account-token"
        found[known.created_in, known.kind, known.name] = keys if keys and not filled else None
    for known, name, made in _made_secrets(audited):
        place = known.created_in, "Secret", name
        written = found.get(place, frozenset())
        found[place] = None if made is None or written is None else made | written
    return found


def _made_secrets(audited: Audited) -> Iterator[tuple[ObjectId, str, frozenset[str] | None]]:
    for known, data in audited.of("ExternalSecret"):
        template = mapping(at(data, "spec", "target", "template"))
        keys = set(mapping(template.get("data")))
        if not keys or template.get("mergePolicy") == "Merge":
            keys |= {str(each.get("secretKey")) for _, each in members(data, (), "spec", "data")}
        unknown = not keys or at(data, "spec", "dataFrom") or template.get("templateFrom")
        yield known, str(at(data, "spec", "target", "name") or known.name), None if unknown else frozenset(keys)
    for known, data in audited.of("SealedSecret"):
        sealed = frozenset(
            {*mapping(at(data, "spec", "encryptedData")), *mapping(at(data, "spec", "template", "data"))}
        )
        yield known, known.name, sealed or None
    for known, data in audited.of("Certificate"):
        yield known, str(at(data, "spec", "secretName") or known.name), None
    for known, data in audited.of("Ingress"):
        if any("cert-manager.io/" in key or "tls-acme" in key for key in labels(at(data, "metadata", "annotations"))):
            yield from ((known, str(each.get("secretName")), None) for _, each in members(data, (), "spec", "tls"))
    for known, data in audited.of("SecretProviderClass"):
        yield from (
            (known, str(each.get("secretName")), None) for _, each in members(data, (), "spec", "secretObjects")
        )


def _required(kind: str, source: Data, path: FieldPath, field: str) -> Iterator[Reference]:
    """What ``source[field]`` refers to, unless it is optional."""
    reference, path = mapping(source.get(field)), (*path, field)
    name_key = next((key for key in ("name", "secretName", "claimName") if reference.get(key)), None)
    if name_key is not None and reference.get("optional") is not True:
        name = str(reference[name_key])
        yield Reference(kind, name, (*path, name_key))
        for where, each in ((path, reference), *members(reference, path, "items")):
            if each.get("key"):
                yield Reference(kind, name, (*where, "key"), str(each["key"]))


def required_by(workload: Workload) -> Iterator[Reference]:
    """Each object and key that the pod cannot start without."""
    for key, kind in (("serviceAccountName", "ServiceAccount"), ("priorityClassName", "PriorityClass")):
        if workload.spec.get(key):
            yield Reference(kind, str(workload.spec[key]), (*workload.path, key))
    mounts = (mount for container in workload.containers for _, mount in members(container.spec, (), "volumeMounts"))
    mounted = {str(mount.get("name")) for mount in mounts}
    for path, volume in members(workload.spec, workload.path, "volumes"):
        yield from _required("PersistentVolumeClaim", volume, path, "persistentVolumeClaim")
        if str(volume.get("name")) not in mounted:
            continue  # the scheduler waits for any PVC, but the kubelet sets up only what a container mounts
        for where, source in ((path, volume), *members(volume, path, "projected", "sources")):
            yield from _required("ConfigMap", source, where, "configMap")
            yield from _required("Secret", source, where, "secret")
    for container in workload.containers:
        for path, source in members(container.spec, container.path, "envFrom"):
            yield from _required("ConfigMap", source, path, "configMapRef")
            yield from _required("Secret", source, path, "secretRef")
        for path, variable in members(container.spec, container.path, "env"):
            if source := mapping(variable.get("valueFrom")):
                yield from _required("ConfigMap", source, (*path, "valueFrom"), "configMapKeyRef")
                yield from _required("Secret", source, (*path, "valueFrom"), "secretKeyRef")


def _pod_references(audited: Audited) -> Iterator[Remark]:
    known = contents(audited)
    for workload in audited.templates:
        data, namespace = audited.objects[workload.id], workload.namespace
        claims = members(data, (), "spec", "volumeClaimTemplates")
        told = {*_ALWAYS_THERE, *(("PersistentVolumeClaim", str(at(each, "metadata", "name"))) for _, each in claims)}
        for each in required_by(workload):
            if each.kind == "PriorityClass":
                there = bool(audited.named(each.kind, each.name)) or each.name.startswith("system-")
            else:
                there = (namespace, each.kind, each.name) in known or namespace in audited.named(each.kind, each.name)
                there = there or (namespace != "kube-system" and audited.pods.named_by_operator(namespace, each.name))
            if not there and (each.kind, each.name) not in told:
                told.add((each.kind, each.name))
                message = f"{audited.absence(each.kind, each.name)}: pods wait for it"
                yield Remark(workload.id, message, each.path, facts=audited.absence_facts(each.kind, each.name))
    for ingress, routes in audited.of("Ingress"):
        for path, tls in members(routes, (), "spec", "tls"):
            name = tls.get("secretName")
            if name and (ingress.created_in, "Secret", str(name)) not in known:
                message = f"{audited.absence('Secret', name)}: clients get the controller's default certificate"
                yield Remark(ingress, message, (*path, "secretName"), facts=audited.absence_facts("Secret", name))


def _keys(audited: Audited) -> Iterator[Remark]:
    known = contents(audited)
    for workload in audited.templates:
        for each in required_by(workload):
            keys = known.get((workload.namespace, each.kind, each.name))
            if each.key and keys is not None and each.key not in keys:
                similar = near(each.key, sorted(keys)) if len(keys) <= _MOST_SUGGESTED else None
                hint = f"; did you mean {similar}?" if similar else ""
                facts = Facts(referenced=f"{each.kind} {each.name}", key=each.key)
                yield Remark(workload.id, f"{facts.referenced} has no key {each.key}{hint}", each.path, facts=facts)
        yield from _sub_paths(workload, known)


def _sub_paths(workload: Workload, known: Contents) -> Iterator[Remark]:
    volumes = {str(each.get("name")): each for _, each in members(workload.spec, (), "volumes")}
    for container in workload.containers:
        for path, mount in members(container.spec, container.path, "volumeMounts"):
            volume, file = volumes.get(str(mount.get("name")), {}), str(mount.get("subPath") or "")
            for kind, source in (("ConfigMap", volume.get("configMap")), ("Secret", volume.get("secret"))):
                name = at(source, "name") or at(source, "secretName")
                keys = known.get((workload.namespace, kind, str(name)))
                if file and keys is not None and not at(source, "items") and file not in keys:
                    message = f"{kind} {name} has no key {file}: subPath mounts an empty folder in place of the file"
                    facts = Facts(referenced=f"{kind} {name}", key=file, field="subPath")
                    yield Remark(workload.id, message, (*path, "subPath"), doubtful=True, facts=facts)


def _namespace_missing(audited: Audited) -> Iterator[Remark]:
    told = {*_BUILT_IN_NAMESPACES, *audited.namespaces}
    for known in audited.objects if audited.namespaces else ():
        if known.namespace not in told and not is_cluster_wide(known.kind):
            told.add(known.namespace)
            message = f"namespace {known.namespace} is not among those that these manifests create"
            yield Remark(known, message, ("metadata", "namespace"), facts=Facts.about(known.namespace))


def _namespace_omitted(audited: Audited) -> Iterator[Remark]:
    by_part: dict[Path, list[ObjectId]] = defaultdict(list)
    for known, manifest in audited.found.manifests.items():
        if not is_cluster_wide(known.kind) and not is_custom(known) and known.kind != "PodSecurityPolicy":
            by_part[manifest.part].append(known)
    for together in by_part.values():
        omitted = [known for known in together if not known.namespace]
        if 2 * len(omitted) < sum(known.namespace not in {"", "default"} for known in together):
            for known in omitted:
                yield Remark(known, "has no namespace, unlike the objects beside it", ("metadata", "name"))


RULES = (
    Rule(
        "key-missing",
        Severity.ERROR,
        "A Secret or ConfigMap lacks a key that pods need",
        finds="A `secretKeyRef`, `configMapKeyRef` or volume item refers to a key that its Secret or ConfigMap does "
        "not have. The keys that an ExternalSecret or a SealedSecret lists count. A `subPath` that is not a key is "
        "a warning.",
        reason="The container never starts (CreateContainerConfigError or FailedMount). With a wrong `subPath` it "
        "starts with an empty directory in place of the file.",
        mend="Correct the key or add it to the object, or set optional: true on the reference.",
        check=_keys,
    ),
    Rule(
        "reference-missing",
        Severity.WARNING,
        "Pods refer to an object that does not exist",
        finds="A pod uses a ConfigMap, Secret, PVC, ServiceAccount or PriorityClass that is not in the manifests, "
        "or an Ingress uses such a TLS Secret.",
        reason="Unless the cluster already has the object, the pods are not created or never start. An Ingress "
        "serves the controller's default certificate.",
        mend="Add the object to the same namespace, or give sim the path that has it as well.",
        check=_pod_references,
    ),
    Rule(
        "namespace-missing",
        Severity.WARNING,
        "Objects are in a namespace that is not created",
        finds="The manifests create some Namespaces, but not the one that these objects are in. Only the first such "
        "object is reported.",
        reason="On a new cluster the API server rejects every object in that namespace. Often the name is misspelt.",
        mend="Correct metadata.namespace, or add a Namespace object of that name.",
        check=_namespace_missing,
    ),
    Rule(
        "namespace-omitted",
        Severity.WARNING,
        "One object lacks the namespace that the others have",
        finds="An object has no `metadata.namespace`, although the objects beside it have one.",
        reason="It is created in the namespace of the current kubectl context, usually `default`, where the pods "
        "cannot use it.",
        mend="Set metadata.namespace, or `namespace` in the kustomization or its generator.",
        check=_namespace_omitted,
    ),
)
