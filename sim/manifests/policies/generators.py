"""Recognises the objects from which a controller generates NetworkPolicies that no manifest shows."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.plain import at, entries

# By API group and kind: the fields of the spec that say what is generated, as objects, templates or CEL.
_TEMPLATES = {
    ("policies.kyverno.io", "GeneratingPolicy"): ("generate", "variables"),
    ("policies.kyverno.io", "NamespacedGeneratingPolicy"): ("generate", "variables"),
    ("capsule.clastix.io", "GlobalTenantResource"): ("resources",),
    ("capsule.clastix.io", "TenantResource"): ("resources",),
    ("redhatcop.redhat.io", "NamespaceConfig"): ("templates",),
    ("fluxcd.controlplane.io", "ResourceSet"): ("resources", "resourcesTemplate"),
    ("kubernetes.crossplane.io", "Object"): ("forProvider",),
}
_A_POLICY = re.compile(r"kind\W+(?:dyn\W+)?\w*NetworkPolicy|networking\.k8s\.io/v1\W+networkpolicies")
_FOR_OWN_NAMESPACE = frozenset({"Policy", "NamespacedGeneratingPolicy"})
_ANYWHERE = ""


class PolicyGenerators:
    def __init__(self, objects: Mapping[ObjectId, Mapping[str, Plain]]) -> None:
        self._by_namespace = {
            object_id.namespace if object_id.kind in _FOR_OWN_NAMESPACE else namespace: object_id
            for object_id, data in objects.items()
            for namespace in _generated_into(object_id, data.get("spec"))
        }

    def around(self, subject: ObjectId) -> str:
        """Names one that may add policies to the subject's namespace; else empty. Without one, it may be in any."""
        reaching = (
            str(generator)
            for namespace, generator in self._by_namespace.items()
            if namespace in {_ANYWHERE, subject.namespace} or not subject.namespace
        )
        return next(reaching, "")


def _generated_into(object_id: ObjectId, spec: Plain) -> Iterator[str]:
    match object_id.group, object_id.kind:
        case "kyverno.io", "ClusterPolicy" | "Policy":
            for generate in (at(rule, "generate") for rule in entries(at(spec, "rules"))):
                for target in (generate, *entries(at(generate, "foreach"))):
                    kinds = (at(target, "kind"), *entries(at(target, "cloneList", "kinds")))
                    if any(str(kind).endswith("NetworkPolicy") for kind in kinds):
                        namespace = str(at(target, "namespace") or _ANYWHERE)
                        yield _ANYWHERE if "{{" in namespace else namespace
        case "capsule.clastix.io", "Tenant" if at(spec, "networkPolicies", "items"):
            yield _ANYWHERE
        case "hnc.x-k8s.io", "HNCConfiguration":
            copied = (
                entry for entry in entries(at(spec, "resources")) if at(entry, "mode") not in ("Ignore", "Remove")
            )
            yield from (_ANYWHERE for entry in copied if at(entry, "resource") == "networkpolicies")
        case key if any(_A_POLICY.search(str(at(spec, field))) for field in _TEMPLATES.get(key, ())):
            yield _ANYWHERE
