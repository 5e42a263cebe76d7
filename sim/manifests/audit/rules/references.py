"""Finds references to objects and keys that do not exist."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

from sim.facts import Facts
from sim.manifests.audit.absent import AbsentObject, absent_objects
from sim.manifests.audit.audited import Audited, members
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.audit.pod_references import Contents, contents, required_by
from sim.manifests.discover.connections.spelling import misspelling_of
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.read.kinds import is_cluster_wide, is_custom
from sim.support.object_id import ObjectId
from sim.support.problems import near

# A GitOps controller is there before what it deploys.
_BUILT_IN_NAMESPACES = frozenset(
    {"", "default", "kube-system", "kube-public", "kube-node-lease", "flux-system", "argocd"}
)
_MOST_SUGGESTED = 200  # keys among which a similar one is looked for


def _absent_from_pods(audited: Audited) -> Iterator[Remark]:
    """One remark for each workload and object."""
    for absent in absent_objects(audited):
        namespace, kind, name, meant = absent.id.namespace, absent.id.kind, absent.id.name, absent.meant
        is_made_elsewhere = namespace != "kube-system" and audited.pods.named_by_operator(namespace, name, kind)
        if kind != "PriorityClass" and is_made_elsewhere:
            continue
        if _is_applied_apart(absent, audited):
            continue
        message = f"{audited.absence(kind, name)}: pods wait for it"
        if meant and meant.namespace == namespace:
            message += f"; did you mean {meant.name if meant.kind == kind else f'the {meant.kind}'}?"
        is_expected = meant is None and not _may_be_forgotten(absent.id, audited)
        paths = {workload.id: reference.path for workload, reference in reversed(absent.uses)}
        for workload_id, path in reversed(paths.items()):
            yield Remark(workload_id, message, path, facts=audited.absence_facts(kind, name), expected=is_expected)


def _is_applied_apart(absent: AbsentObject, audited: Audited) -> bool:
    """Whether sim has added one of that name from another folder, which goes into the namespace that it is given."""
    other = audited.named(absent.id.kind, absent.id.name).get("default")
    if other is None or other.namespace or not audited.found.assembled:
        return False
    manifests = audited.found.manifests
    return all(manifests[workload.id].part != manifests[other].part for workload, _ in absent.uses)


def _may_be_forgotten(absent: ObjectId, audited: Audited) -> bool:
    """Whether it usually belongs to the manifests. Step 3 supplies it, so nothing else would tell the user."""
    if absent.kind != "ServiceAccount":
        return absent.kind == "PersistentVolumeClaim"
    bindings = (binding for _, binding in audited.of("RoleBinding", "ClusterRoleBinding"))
    bound = (subject.get("name") for binding in bindings for _, subject in members(binding, (), "subjects"))
    if absent.name in bound:
        return True
    # Most teams make the one that has a cloud role together with that role, and name it after the workload.
    keeps_others = any(account.created_in == absent.namespace for account, _ in audited.of("ServiceAccount"))
    return keeps_others and any(workload.name == absent.name for workload in audited.templates)


def _pod_references(audited: Audited) -> Iterator[Remark]:
    yield from _absent_from_pods(audited)
    known = contents(audited)
    for ingress, routes in audited.of("Ingress"):
        for path, tls in members(routes, (), "spec", "tls"):
            name = tls.get("secretName")
            if name and (ingress.created_in, "Secret", str(name)) not in known:
                message = f"{audited.absence('Secret', name)}: clients get the controller's default certificate"
                beside = (other for namespace, _, other in known if namespace == ingress.created_in)
                is_mistake = bool(audited.named("Secret", name) or misspelling_of(str(name), beside))
                facts = audited.absence_facts("Secret", name)
                yield Remark(ingress, message, (*path, "secretName"), facts=facts, expected=not is_mistake)


def _keys(audited: Audited) -> Iterator[Remark]:
    known = contents(audited)
    for workload in audited.templates:
        for required in required_by(workload):
            keys = known.get((workload.namespace, required.kind, required.name))
            if required.key and keys is not None and required.key not in keys:
                similar = near(required.key, sorted(keys)) if len(keys) <= _MOST_SUGGESTED else None
                hint = f"; did you mean {similar}?" if similar else ""
                facts = Facts(referenced=f"{required.kind} {required.name}", key=required.key)
                yield Remark(
                    workload.id, f"{facts.referenced} has no key {required.key}{hint}", required.path, facts=facts
                )
        yield from _sub_paths(workload, known)


def _sub_paths(workload: Workload, known: Contents) -> Iterator[Remark]:
    volumes = {str(volume.get("name")): volume for _, volume in members(workload.spec, (), "volumes")}
    for container in workload.containers:
        for path, mount in members(container.spec, container.path, "volumeMounts"):
            volume = volumes.get(str(mount.get("name")), {})
            file = str(mount.get("subPath") or "")
            for kind, source in (("ConfigMap", volume.get("configMap")), ("Secret", volume.get("secret"))):
                name = at(source, "name") or at(source, "secretName")
                keys = known.get((workload.namespace, kind, str(name)))
                if file and keys is not None and not at(source, "items") and file not in keys:
                    message = f"{kind} {name} has no key {file}: subPath mounts an empty folder in place of the file"
                    facts = Facts(referenced=f"{kind} {name}", key=file, field="subPath")
                    yield Remark(workload.id, message, (*path, "subPath"), doubtful=True, facts=facts)


def _namespace_missing(audited: Audited) -> Iterator[Remark]:
    reported = {*_BUILT_IN_NAMESPACES, *audited.namespaces}
    is_any_empty = not {known.namespace for known in audited.objects}.issuperset(audited.namespaces)
    for known in audited.objects if audited.namespaces else ():
        if known.namespace not in reported and not is_cluster_wide(known.kind):
            reported.add(known.namespace)
            message = f"namespace {known.namespace} is not among those that these manifests create"
            is_mistake = is_any_empty or bool(misspelling_of(known.namespace, audited.namespaces))
            facts = Facts.about(known.namespace)
            yield Remark(known, message, ("metadata", "namespace"), facts=facts, expected=not is_mistake)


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
    AuditRule(
        "key-missing",
        Severity.ERROR,
        "A Secret or ConfigMap lacks a key that pods need",
        finds="A `secretKeyRef`, `configMapKeyRef` or volume item refers to a key that its Secret or ConfigMap does "
        "not have. The keys that an ExternalSecret or a SealedSecret lists count. A `subPath` that is not a key is "
        "a warning.",
        reason="The container never starts (CreateContainerConfigError or FailedMount). With a wrong `subPath` it "
        "starts with an empty directory in place of the file.",
        fix="Correct the key or add it to the object, or set optional: true on the reference.",
        check=_keys,
    ),
    AuditRule(
        "reference-missing",
        Severity.WARNING,
        "Pods refer to an object that does not exist",
        finds="A pod uses a ConfigMap, Secret, PVC, ServiceAccount or PriorityClass that is not in the manifests, or "
        "an Ingress uses such a TLS Secret. It is a note, unless the manifests have an object that is probably meant: "
        "of nearly that name, in another namespace, or unused and with those keys. A PVC is a warning too, and so is "
        "a ServiceAccount that is bound to a role, or named like a workload beside other ServiceAccounts, unless "
        "Terraform, eksctl or a script of the repository creates it.",
        reason="Unless the cluster already has the object, the pods are not created or never start. An Ingress "
        "serves the controller's default certificate.",
        fix="Add the object to the same namespace, or give sim the path that has it as well.",
        check=_pod_references,
    ),
    AuditRule(
        "namespace-missing",
        Severity.WARNING,
        "Objects are in a namespace that is not created",
        finds="The manifests create some Namespaces, but not the one that these objects are in. Only the first such "
        "object is reported. It is a note, unless one that they create has nearly that name or stays empty.",
        reason="On a new cluster the API server rejects every object in that namespace. Often the name is misspelt.",
        fix="Correct metadata.namespace, or add a Namespace object of that name.",
        check=_namespace_missing,
    ),
    AuditRule(
        "namespace-omitted",
        Severity.WARNING,
        "One object lacks the namespace that the others have",
        finds="An object has no `metadata.namespace`, although the objects beside it have one.",
        reason="It is created in the namespace of the current kubectl context, usually `default`, where the pods "
        "cannot use it.",
        fix="Set metadata.namespace, or `namespace` in the kustomization or its generator.",
        check=_namespace_omitted,
    ),
)
