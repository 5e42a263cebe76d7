"""The ConfigMaps and Secrets from which a pod takes its settings, as the cluster has them."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from sim.cluster.api import FORBIDDEN, KubernetesApi
from sim.cluster.resources import CONFIG_MAPS, SECRETS, Object
from sim.errors import Refused
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId

_KINDS = {
    **dict.fromkeys(("secret", "secretRef", "secretKeyRef"), "Secret"),
    **dict.fromkeys(("configMap", "configMapRef", "configMapKeyRef"), "ConfigMap"),
}
_INJECTED_CERTIFICATES = frozenset({"kube-root-ca.crt", "openshift-service-ca.crt", "istio-ca-root-cert"})


@dataclass(frozen=True, slots=True)
class SourceReference:
    source: ObjectId
    is_optional: bool


def source_references(namespace: str, spec: object) -> list[SourceReference]:
    """Those anywhere in a pod's spec, or in a part of it."""
    if isinstance(spec, list):
        return [reference for entry in spec for reference in source_references(namespace, entry)]
    found = []
    for key, inner in spec.items() if isinstance(spec, dict) else ():
        if key in _KINDS and isinstance(inner, dict):
            source = ObjectId(namespace, _KINDS[key], str(inner.get("name") or inner.get("secretName")))
            if source.kind == "Secret" or source.name not in _INJECTED_CERTIFICATES:
                found.append(SourceReference(source, bool(inner.get("optional"))))
        found += source_references(namespace, inner)
    return found


def read_source(api: KubernetesApi, source: ObjectId) -> Object | None:
    """A ConfigMap or a Secret. Empty if it does not exist, and None if the account may not read it."""
    try:
        return api.get(SECRETS if source.kind == "Secret" else CONFIG_MAPS, source.namespace, source.name) or {}
    except Refused as error:
        if error.code != FORBIDDEN:
            raise
        return None


def config_maps_of(api: KubernetesApi, workloads: Iterable[Workload]) -> list[Object]:
    """Reads those of the workloads' ConfigMaps that the account may."""
    sources: set[ObjectId] = set()
    for workload in workloads:
        sources.update(reference.source for reference in source_references(workload.namespace, workload.spec))
    return [body for source in sources if source.kind == "ConfigMap" and (body := read_source(api, source))]
