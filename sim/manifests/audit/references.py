"""Finds references to objects that do not exist."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from sim.manifests.audit.model import Audited, PodTemplate, Remark, Rule, Severity
from sim.manifests.read.objects import ObjectId
from sim.manifests.read.values import entries, labels, mapping, selector
from sim.topology.marked_yaml import Plain

_BUILT_IN_ROLES = frozenset({"cluster-admin", "admin", "edit", "view"})
_BUILT_IN_ROLE = ("kube-system", "extension-apiserver-authentication-reader")  # what aggregated API servers need
_OF_ONE_POD = frozenset({"statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index"})  # set by controllers
_ALWAYS_THERE = frozenset({("ConfigMap", "kube-root-ca.crt"), ("ServiceAccount", "default")})


def _services(audited: Audited) -> Iterator[tuple[ObjectId, Mapping[str, Plain], list[PodTemplate]]]:
    """Each Service that selects pods, with the workloads that it selects."""
    for known, data in audited.of("Service"):
        spec = mapping(data.get("spec"))
        wanted = {(key, value) for key, value in labels(spec.get("selector")).items() if key not in _OF_ONE_POD}
        if wanted and spec.get("type") != "ExternalName":
            namespace = known.created_in
            selected = (each for each in audited.templates if each.namespace == namespace)
            yield known, spec, [each for each in selected if wanted <= each.labels.items()]


def _service_without_pods(audited: Audited) -> Iterator[Remark]:
    for known, spec, selected in _services(audited):
        wanted = selector({"matchLabels": spec.get("selector")})
        if not selected and not audited.made_by_operator(known.created_in, wanted):
            yield Remark(known, f"no workload here has the labels {wanted}", "selector:")


def _service_port(audited: Audited) -> Iterator[Remark]:
    for known, spec, selected in _services(audited):
        declared = {
            mapping(port).get("name")
            for template in selected
            for container in template.containers
            for port in entries(container.get("ports"))
        }
        for port in map(mapping, entries(spec.get("ports"))):
            target = port.get("targetPort")
            if selected and isinstance(target, str) and not target.isdecimal() and target not in declared:
                yield Remark(known, f"targetPort {target}: no container of its pods names a port so", target)


def _ingress_backend(audited: Audited) -> Iterator[Remark]:
    services = audited.names("Service")
    for known, data in audited.of("Ingress"):
        spec = mapping(data.get("spec"))
        paths = [
            mapping(path).get("backend")
            for rule in entries(spec.get("rules"))
            for path in entries(mapping(mapping(rule).get("http")).get("paths"))
        ]
        for backend in map(mapping, (spec.get("defaultBackend"), *paths)):
            name = mapping(backend.get("service")).get("name")
            if isinstance(name, str) and (known.created_in, name) not in services:
                yield Remark(known, f"Service {name} is not in these manifests", name)


def _scale_target(audited: Audited) -> Iterator[Remark]:
    for known, data in audited.of("HorizontalPodAutoscaler"):
        target = mapping(mapping(data.get("spec")).get("scaleTargetRef"))
        kind, name = str(target.get("kind")), str(target.get("name"))
        if (known.created_in, name) not in audited.names(kind):
            yield Remark(known, f"{kind} {name} is not in these manifests", name)


def _role(audited: Audited) -> Iterator[Remark]:
    cluster_roles = {name for _, name in audited.names("ClusterRole")} | _BUILT_IN_ROLES
    for known, data in audited.of("RoleBinding", "ClusterRoleBinding"):
        reference = mapping(data.get("roleRef"))
        kind, name = str(reference.get("kind")), str(reference.get("name"))
        if kind == "Role":
            there = (known.created_in, name) in {*audited.names("Role"), _BUILT_IN_ROLE}
        else:
            there = name in cluster_roles
        if not there and not name.startswith("system:"):
            yield Remark(known, f"{kind} {name} is not in these manifests", name)


def _pod_references(audited: Audited) -> Iterator[Remark]:
    kinds = ("ConfigMap", "ServiceAccount", "PersistentVolumeClaim")
    present = {(kind, *name) for kind in kinds for name in audited.names(kind)}
    present |= {("Secret", *name) for name in _secrets(audited)}
    for template in audited.templates:
        told: set[tuple[str, str]] = set()
        for kind, name in _referred(template.spec):
            if (kind, template.namespace, name) in present or (kind, name) in _ALWAYS_THERE | told:
                continue
            told.add((kind, name))
            yield Remark(template.owner, f"{kind} {name} is not in these manifests: pods wait for it", name)


def _secrets(audited: Audited) -> set[tuple[str, str]]:
    """Secrets in the manifests, and those that other objects create."""
    found = audited.names("Secret", "SealedSecret")
    for known, data in audited.of("ExternalSecret", "Certificate"):
        spec = mapping(data.get("spec"))
        name = mapping(spec.get("target")).get("name") or spec.get("secretName") or known.name
        found.add((known.created_in, str(name)))
    return found


def _referred(spec: Mapping[str, Plain]) -> Iterator[tuple[str, str]]:
    """Kind and name of each object that the pod cannot start without."""
    account = spec.get("serviceAccountName")
    found: list[tuple[str, Plain, str]] = [("ServiceAccount", {"name": account}, "name")]
    for volume in map(mapping, entries(spec.get("volumes"))):
        sources = [volume, *map(mapping, entries(mapping(volume.get("projected")).get("sources")))]
        found += [("ConfigMap", source.get("configMap"), "name") for source in sources]
        found += [("Secret", source.get("secret"), "name") for source in sources[1:]]
        found += [("Secret", volume.get("secret"), "secretName")]
        found += [("PersistentVolumeClaim", volume.get("persistentVolumeClaim"), "claimName")]
    for key in ("initContainers", "containers"):
        for container in map(mapping, entries(spec.get(key))):
            for source in map(mapping, entries(container.get("envFrom"))):
                found += [
                    ("ConfigMap", source.get("configMapRef"), "name"),
                    ("Secret", source.get("secretRef"), "name"),
                ]
            for variable in map(mapping, entries(container.get("env"))):
                value = mapping(variable.get("valueFrom"))
                found += [("ConfigMap", value.get("configMapKeyRef"), "name")]
                found += [("Secret", value.get("secretKeyRef"), "name")]
    for kind, reference, key in found:
        name = mapping(reference).get(key)
        if isinstance(name, str) and mapping(reference).get("optional") is not True:
            yield kind, name


RULES = (
    Rule("service-without-pods", Severity.ERROR, "A Service has no pods", _service_without_pods),
    Rule("service-port-unknown", Severity.ERROR, "A Service names a port that its pods do not have", _service_port),
    Rule("autoscaler-without-target", Severity.ERROR, "An autoscaler has nothing to scale", _scale_target),
    Rule("backend-missing", Severity.WARNING, "An Ingress leads nowhere", _ingress_backend),
    Rule("role-missing", Severity.WARNING, "A role is bound that does not exist", _role),
    Rule("reference-missing", Severity.WARNING, "Pods need something that does not exist", _pod_references),
)
