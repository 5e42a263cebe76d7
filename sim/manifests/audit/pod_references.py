"""What pods refer to, and which keys the Secrets and ConfigMaps of the manifests have."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from sim.manifests.audit.audited import Audited, Data, members
from sim.manifests.discover.containers import at
from sim.manifests.discover.mirrored import mirror_sources
from sim.manifests.discover.model import Workload
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.values import labels, mapping
from sim.support.object_id import ObjectId

Contents = Mapping[tuple[str, str, str], frozenset[str] | None]
"""Namespace, kind and name of each Secret and ConfigMap → its keys; None if only a cluster knows them."""


@dataclass(frozen=True, slots=True)
class Reference:
    kind: str
    name: str
    path: FieldPath
    key: str = ""


def contents(audited: Audited) -> Contents:
    """Returns the objects' keys, also of the Secrets that other objects make.

    One without data is there for a controller to fill.
    """
    found: dict[tuple[str, str, str], frozenset[str] | None] = {}
    for known, data in audited.of("Secret", "ConfigMap"):
        keys = frozenset(key for field in ("data", "stringData", "binaryData") for key in mapping(data.get(field)))
        filled = data.get("type") == "kubernetes.io/service-account-token"
        found[known.created_in, known.kind, known.name] = keys if keys and not filled else None
    for known, name, made in made_secrets(audited):
        place = known.created_in, "Secret", name
        written = found.get(place, frozenset())
        found[place] = None if made is None or written is None else made | written
    for copy, source in mirror_sources(audited.objects).items():
        of_source = found[source.created_in, source.kind, source.name] if source else None
        found[copy.created_in, copy.kind, copy.name] = of_source
    return found


def made_secrets(audited: Audited) -> Iterator[tuple[ObjectId, str, frozenset[str] | None]]:
    """Yields each object that makes a Secret, with that Secret's name and, if they are known, its keys."""
    for known, data in audited.of("ExternalSecret"):
        template = mapping(at(data, "spec", "target", "template"))
        keys = set(mapping(template.get("data")))
        if not keys or template.get("mergePolicy") == "Merge":
            keys |= {str(entry.get("secretKey")) for _, entry in members(data, (), "spec", "data")}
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
            yield from ((known, str(entry.get("secretName")), None) for _, entry in members(data, (), "spec", "tls"))
    for known, data in audited.of("SecretProviderClass"):
        yield from (
            (known, str(entry.get("secretName")), None) for _, entry in members(data, (), "spec", "secretObjects")
        )


def _required_references(kind: str, source: Data, path: FieldPath, field: str) -> Iterator[Reference]:
    """What ``source[field]`` refers to, unless it is optional."""
    reference, path = mapping(source.get(field)), (*path, field)
    name_key = next((key for key in ("name", "secretName", "claimName") if reference.get(key)), None)
    if name_key is not None and reference.get("optional") is not True:
        name = str(reference[name_key])
        yield Reference(kind, name, (*path, name_key))
        for where, entry in ((path, reference), *members(reference, path, "items")):
            if entry.get("key"):
                yield Reference(kind, name, (*where, "key"), str(entry["key"]))


def required_by(workload: Workload) -> Iterator[Reference]:
    """Yields each object and key that the pod cannot start without."""
    for key, kind in (("serviceAccountName", "ServiceAccount"), ("priorityClassName", "PriorityClass")):
        if workload.spec.get(key):
            yield Reference(kind, str(workload.spec[key]), (*workload.path, key))
    mounts = (mount for container in workload.containers for _, mount in members(container.spec, (), "volumeMounts"))
    mounted = {str(mount.get("name")) for mount in mounts}
    for path, volume in members(workload.spec, workload.path, "volumes"):
        yield from _required_references("PersistentVolumeClaim", volume, path, "persistentVolumeClaim")
        if str(volume.get("name")) not in mounted:
            continue  # the scheduler waits for any PVC, but the kubelet sets up only what a container mounts
        for where, source in ((path, volume), *members(volume, path, "projected", "sources")):
            yield from _required_references("ConfigMap", source, where, "configMap")
            yield from _required_references("Secret", source, where, "secret")
    for container in workload.containers:
        for path, source in members(container.spec, container.path, "envFrom"):
            yield from _required_references("ConfigMap", source, path, "configMapRef")
            yield from _required_references("Secret", source, path, "secretRef")
        for path, variable in members(container.spec, container.path, "env"):
            if source := mapping(variable.get("valueFrom")):
                yield from _required_references("ConfigMap", source, (*path, "valueFrom"), "configMapKeyRef")
                yield from _required_references("Secret", source, (*path, "valueFrom"), "secretKeyRef")
