"""The ways in which manifests can differ from the topology."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Unpack

from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Result, Rule, Severity, Step

if TYPE_CHECKING:
    from sim.topology.model import Topology


_CRITICAL, _ERROR, _WARNING = Severity.CRITICAL, Severity.ERROR, Severity.WARNING
KIND_OF_ASPECT = {"autoscaler": "HorizontalPodAutoscaler", "disruption budget": "PodDisruptionBudget"}
"""Users accept findings by these aspects, and read the kinds."""


def _rule(name: str, severity: Severity, title: str, *, promise: str, finds: str, reason: str, fix: str) -> Rule:
    return Rule(
        f"documented-{name}", Step.DOCUMENTED, severity, title, fix=fix, promise=promise, reason=reason, finds=finds
    )


MISSING = _rule(
    "missing",
    _ERROR,
    "A server or service of the topology is not deployed",
    promise="Every documented server and service is deployed",
    finds="The topology has a server or service that no workload matches. Planned ones are not required, and a "
    "missing ingress or monitoring component is a warning.",
    reason="Whatever depends on it fails, and the topology's scenarios describe a platform that you do not deploy.",
    fix="Add its workload to the manifests, or give sim the path that deploys it as well.",
)
EXTRA = _rule(
    "extra",
    _WARNING,
    "A workload is not in the topology",
    promise="Nothing else is deployed",
    finds="A workload in the manifests matches no server or service of the topology, by image, name or labels.",
    reason="The topology's isolation rules, capacity figures and scenarios do not cover that workload.",
    fix="Add it to the topology's `services`, or remove it from the manifests.",
)
NAME = _rule(
    "name",
    _WARNING,
    "A name differs from the topology",
    promise="Names are as documented",
    finds="A workload was matched with one of the topology by its image, labels or schema, but has another name.",
    reason="Runbooks, alerts and commands that use the documented name do not find the workload.",
    fix="Set metadata.name to the documented name, or rename it in the topology. A renamed StatefulSet gets new, "
    "empty PVCs.",
)
NAMESPACE = _rule(
    "namespace",
    _WARNING,
    "A namespace differs from the topology",
    promise="Namespaces are as documented",
    finds="Workloads are in another namespace than the one that the topology gives for this environment.",
    reason="Documented DNS names and the namespace selectors of NetworkPolicies no longer match the workloads.",
    fix="Set metadata.namespace, or `namespace` in the kustomization, as documented; or update the topology. PVCs "
    "and their data do not move to another namespace.",
)
IMAGE = _rule(
    "image",
    _WARNING,
    "An image differs from the topology",
    promise="Images have the documented version",
    finds="A container runs other software, or another major or minor version, than the topology says. Patch "
    "releases and registries do not matter: `8.0.36` matches `8.0`.",
    reason="The scenarios ran on the documented version. Defaults, failover behaviour and data formats can differ "
    "in another.",
    fix="Set the image's tag to the documented version, or update the image in the topology. Dump a server's data "
    "first: another version may not read it.",
)
REPLICAS = _rule(
    "replicas",
    _WARNING,
    "The number of replicas differs from the topology",
    promise="Replicas are as documented",
    finds="A workload has fewer replicas than documented, or a server has more. Too few replicas of a server, or "
    "none of a service, are an error.",
    reason="With fewer replicas a cluster can lose its quorum when one pod fails, and a service has less capacity "
    "than planned.",
    fix="Set spec.replicas to the documented number, or update the topology.",
)
STORAGE = _rule(
    "storage",
    _CRITICAL,
    "Storage is less durable or smaller than documented",
    promise="Data is kept as documented",
    finds="The topology gives a server a persistent volume in this environment, but its data directory is not on a "
    "PVC. For the broker and the object store, a PVC that is smaller than documented is a warning.",
    reason="Without a PVC all data is lost when the pod is replaced. A smaller volume fills up sooner than planned.",
    fix="Mount a PersistentVolumeClaim of the documented size at the data directory.",
)
LIMITS = _rule(
    "limits",
    _WARNING,
    "Resource limits differ from the topology",
    promise="Limits are as documented",
    finds="A container lacks a CPU or memory limit that the topology gives, or has another value.",
    reason="Capacity figures assume the documented limits. With lower ones the container is throttled or OOMKilled "
    "sooner; with none it can starve its node.",
    fix="Set resources.limits to the documented values, or update the topology.",
)
PORTS = _rule(
    "ports",
    _WARNING,
    "A port differs from the topology",
    promise="Ports are as documented",
    finds="A server or service listens on another port than the topology says.",
    reason="Clients, probes and NetworkPolicies that were written for the documented port do not reach it.",
    fix="Use the documented containerPort and listen on it, or update the port in the topology.",
)
DATABASE = _rule(
    "database",
    _WARNING,
    "A schema or its user differs from the topology",
    promise="Schemas and users are as documented",
    finds="A MySQL server is started with another schema or user than the topology gives for that database.",
    reason='A service, migration or backup that uses the documented names gets "Unknown database" or "Access denied".',
    fix="Set MYSQL_DATABASE and MYSQL_USER as documented, or update the topology's `databases`. A server that "
    "already has data ignores them: create both with SQL.",
)
BINARY_LOG = _rule(
    "binary-log",
    _ERROR,
    "The binary log is off, but point-in-time recovery needs it",
    promise="The binary log is on where point-in-time recovery needs it",
    finds="A MySQL server runs with `--skip-log-bin` or `--disable-log-bin`, although the topology's backups "
    "include point-in-time recovery.",
    reason="A restore can then only return to the last full backup. All transactions since are lost.",
    fix="Remove --skip-log-bin or --disable-log-bin from the server's args in this environment.",
)
CREDENTIALS = _rule(
    "credentials",
    _ERROR,
    "A server's password does not come from a Secret",
    promise="Servers take their passwords from Secrets",
    finds="A server's password is written in its manifest or a ConfigMap, is its image's default, or is not set.",
    reason="Anyone who can read the workload or the repository can log in, and rotating the Secret does not change "
    "the password.",
    fix="Read it from a Secret, with valueFrom.secretKeyRef.",
)
PROBES = _rule(
    "probes",
    _WARNING,
    "A documented probe is missing",
    promise="The documented probes are present",
    finds="A container lacks a liveness or readiness probe that the topology gives it.",
    reason="Without a readiness probe a pod gets requests before it can answer. Without a liveness probe a hung "
    "process is never restarted.",
    fix="Add the livenessProbe or readinessProbe; `sim render kustomize DIR` writes the documented ones.",
)
POD_SECURITY = _rule(
    "pod-security",
    _WARNING,
    "Pods are less restricted than the topology says",
    promise="Pods are restricted as documented",
    finds="A container may run as root or uses the `default` ServiceAccount, or a namespace enforces a lower Pod "
    "Security level than the topology says.",
    reason="A compromised pod can do more than the platform's design assumes, in its container and through a shared "
    "ServiceAccount.",
    fix="Set runAsNonRoot, serviceAccountName or the label pod-security.kubernetes.io/enforce as documented.",
)
AUTOSCALER = _rule(
    "autoscaler",
    _WARNING,
    "An HPA is missing, or differs from the topology",
    promise="HPAs are as documented",
    finds="A workload lacks its documented HorizontalPodAutoscaler, which is an error, or the HPA has other replica "
    "bounds or utilization targets.",
    reason="The workload does not scale as the capacity plan assumes, and is overloaded at peak traffic.",
    fix="Set the HPA's minReplicas, maxReplicas and averageUtilization as documented, or update the topology.",
)
BUDGET = _rule(
    "budget",
    _WARNING,
    "A PDB is missing, or differs from the topology",
    promise="PDBs are as documented",
    finds="A workload lacks its documented PodDisruptionBudget, which is an error, or the PDB has another "
    "`minAvailable` or `maxUnavailable`.",
    reason="A node drain may evict more of its pods at once than the platform's design allows, or all of them.",
    fix="Set the PDB's minAvailable as documented, or update the topology's `disruptionBudgets`.",
)
BUCKET = _rule(
    "bucket",
    _CRITICAL,
    "A bucket that the topology calls private is made public",
    promise="No command makes a private bucket public",
    finds="A command in the manifests, such as `mc anonymous set download`, opens a bucket that the topology marks "
    "as private.",
    reason="Anyone who can reach the object store can read or write that bucket's objects without credentials.",
    fix="Remove that `mc anonymous` command, and give clients presigned URLs.",
)
OPEN = _rule(
    "open",
    _ERROR,
    "NetworkPolicies allow connections that the topology forbids",
    promise="NetworkPolicies allow no connection that the topology forbids",
    finds="The NetworkPolicies let a workload connect to a port that the topology closes to it. What the policies "
    "allow is compared, not their names.",
    reason="One compromised pod can then reach the databases and services that the design isolates from it.",
    fix="Narrow the NetworkPolicy that allows them; if none selects the pod, add a default deny.",
)
BLOCKED = _rule(
    "blocked",
    _ERROR,
    "NetworkPolicies block connections that the topology needs",
    promise="NetworkPolicies allow every documented connection",
    finds="The NetworkPolicies do not let a documented client connect to its server's port.",
    reason="The client's connections time out, although both pods are Ready.",
    fix="Allow them in NetworkPolicies: egress at the client, ingress at the server.",
)
POLICY = _rule(
    "policy",
    _WARNING,
    "A documented NetworkPolicy is missing",
    promise="The documented NetworkPolicies are present",
    finds="A namespace has no default deny, which is an error. If most NetworkPolicies have their documented names, "
    "each absent one is a warning.",
    reason="A pod that no NetworkPolicy selects accepts connections from the whole cluster, and so does every "
    "workload that is added later.",
    fix="Add the NetworkPolicy; `sim render policies DIR` writes the documented ones.",
)
RULES = (
    *(MISSING, EXTRA, NAME, NAMESPACE, IMAGE, REPLICAS, STORAGE, LIMITS, PORTS, DATABASE, BINARY_LOG, CREDENTIALS),
    *(PROBES, POD_SECURITY, AUTOSCALER, BUDGET, BUCKET, OPEN, BLOCKED, POLICY),
)


@dataclass(frozen=True, slots=True)
class Sides:
    """What sim renders from the topology, and what the manifests deploy."""

    documented: Inventory
    found: Inventory
    topology: Topology


def compared(
    rule: Rule,
    subject: object,
    what: str,
    sides: tuple[str, str],
    *evidence: str,
    same: bool | None = None,
    **details: Unpack[Details],
) -> Result:
    """One row of the table. ``sides`` are the documented value and the one found; ``same`` overrules their equality."""
    documented, found = sides
    row: Details = {"aspect": what, "documented": documented, "found": found, **details}
    what = KIND_OF_ASPECT.get(what, what)
    if same is None:
        same = documented == found
    if same:
        row.pop("fix", None)
        return rule.passed(subject, f"{what}: {found}", **row)
    return rule.failed(subject, f"{what}: {found}; documented: {documented}", *evidence, **row)
