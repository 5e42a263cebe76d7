"""A strict server-side dry run of every object, and of one pod of each workload."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from sim.cluster.api import KubernetesApi
from sim.cluster.dry_run.admission import limits_in_force, prepare
from sim.cluster.dry_run.session import DryRunSession, sendable
from sim.cluster.resources import Object
from sim.manifests.audit.answers import Asked, ServerAnswers
from sim.manifests.discover.containers import at
from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.read.objects import Objects
from sim.manifests.read.values import entries, mapping
from sim.manifests.workloads import WORKLOADS
from sim.support.object_id import ObjectId

_CLASSES = {"priorityClassName": "PriorityClass", "runtimeClassName": "RuntimeClass"}
_REVISION = "0123456789"  # as long as a controller's hash usually is
_ADMITTED = frozenset({"Pod", "PersistentVolumeClaim", "Service"})  # kinds that limit ranges or quotas judge alone


def dry_run(api: KubernetesApi, found: ManifestSet, operated_groups: Collection[str] = ()) -> ServerAnswers:
    """Quotas, limit ranges and Pod Security are in force. Raises Unreachable and RigError.

    It leaves on the server: the namespaces that objects are in, also undeclared ones, each with its default
    ServiceAccount; priority and runtime classes; and the definitions of custom kinds that the manifests use, except
    in ``operated_groups``, whose running operators need their own.
    """
    session = DryRunSession(api)
    prepare(session, found.objects, operated_groups)
    check(session, found.objects, found.objects)
    return session.answers()


def check(session: DryRunSession, asked: Objects, whole: Objects) -> None:
    """Dry-run ``asked``, a part of the deployment ``whole``, as new objects."""
    accepted: list[ObjectId] = []

    def check_object(known: ObjectId) -> None:
        wanted = sendable(asked[known])
        if known.kind == "Pod" and isinstance(wanted.get("spec"), dict):
            wanted["spec"] = admissible(wanted["spec"], session.stored)
        if session.dry_run(known, without_addresses(wanted)):
            accepted.append(known)

    def check_pod(known: ObjectId) -> None:
        for made in made_by(known, asked[known], session.stored):
            session.dry_run(known, made, Asked.POD)

    session.for_each([known for known in asked if known.kind not in _ADMITTED], check_object)
    with limits_in_force(session, whole):
        session.for_each([known for known in asked if known.kind in _ADMITTED], check_object)
        workloads = [known for known in accepted if known.kind in WORKLOADS and known.group in {"", "apps", "batch"}]
        session.for_each([known for known in workloads if known.kind != "Pod"], check_pod)


def without_addresses(wanted: Object) -> Object:
    """A Service's fixed address is from the range of the real cluster, not from that of this server."""
    spec = mapping(wanted.get("spec"))
    if wanted["kind"] != "Service" or not str(spec.get("clusterIP"))[:1].isdecimal():
        return wanted
    return wanted | {"spec": {key: value for key, value in spec.items() if key not in {"clusterIP", "clusterIPs"}}}


def admissible(spec: Object, stored: set[tuple[str, str]]) -> Object:
    """Returns the pod's spec without references to what the real cluster may have.

    The audit's own rules report those.
    """
    unknown = {key for key, kind in _CLASSES.items() if (kind, str(spec.get(key))) not in stored}
    unknown |= {"priority", "preemptionPolicy"} if "priorityClassName" in unknown else set()
    unknown |= {"overhead"} if "runtimeClassName" in unknown else set()
    return {key: value for key, value in spec.items() if key not in {*unknown, "serviceAccountName", "serviceAccount"}}


def made_by(known: ObjectId, data: Object, stored: set[tuple[str, str]]) -> Iterator[Object]:
    """The pod and the claims that the controller would create first. The server has accepted ``data``."""
    template = mapping(at(data, *WORKLOADS[known.kind].template))
    spec = admissible(dict(mapping(template.get("spec"))), stored)
    labels = dict(mapping(at(template, "metadata", "labels")))
    metadata: Object = {"namespace": known.created_in, "name": f"{known.name.rstrip('-')[:240]}-0"}
    if known.kind == "StatefulSet":
        labels["controller-revision-hash"] = f"{known.name}-{_REVISION}"
        claims = {
            at(template, "metadata", "name"): template for template in entries(at(data, "spec", "volumeClaimTemplates"))
        }
        volumes = [volume for volume in spec.get("volumes") or () if at(volume, "name") not in claims]
        volumes += ({"name": name, "persistentVolumeClaim": {"claimName": name}} for name in claims)
        spec |= {"volumes": volumes, "hostname": metadata["name"], "subdomain": at(data, "spec", "serviceName")}
        for name, claim in claims.items():
            own = metadata | {"name": f"{name}-{metadata['name']}"}
            yield {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": own, "spec": at(claim, "spec")}
    metadata |= {"labels": labels, "annotations": at(template, "metadata", "annotations")}
    yield {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}
