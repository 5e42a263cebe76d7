"""The ways in which manifests can differ from the topology."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Unpack

from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Result, Rule, Severity, Step
from sim.topology.model import Topology

_CRITICAL, _ERROR, _WARNING = Severity


def _rule(name: str, severity: Severity, title: str, promise: str, mend: str) -> Rule:
    return Rule(f"documented-{name}", Step.DOCUMENTED, severity, title, mend, promise)


_EITHER = "Change the manifests, or the topology if they are right."
MISSING = _rule(
    "missing",
    _ERROR,
    "Something that the topology has is not deployed",
    "Every documented server and service is deployed",
    "Add it, or name the path that deploys it as well.",
)
EXTRA = _rule(
    "extra",
    _WARNING,
    "A workload is not in the topology",
    "Nothing else is deployed",
    "Add it to the topology, or remove it.",
)
NAME = _rule("name", _WARNING, "A name differs from the topology", "Names are as documented", _EITHER)
NAMESPACE = _rule(
    "namespace", _WARNING, "A namespace differs from the topology", "Namespaces are as documented", _EITHER
)
IMAGE = _rule("image", _WARNING, "An image differs from the topology", "Images are of the documented line", _EITHER)
REPLICAS = _rule(
    "replicas", _WARNING, "The number of replicas differs from the topology", "Replicas are as documented", _EITHER
)
STORAGE = _rule(
    "storage",
    _CRITICAL,
    "Storage is weaker than the topology promises",
    "Data is kept as documented",
    "Mount a PersistentVolumeClaim of the documented size at the data folder.",
)
LIMITS = _rule("limits", _WARNING, "Limits differ from the topology", "Limits are as documented", _EITHER)
PORTS = _rule("ports", _WARNING, "A port differs from the topology", "Ports are as documented", _EITHER)
DATABASE = _rule(
    "database",
    _WARNING,
    "A schema or its user differs from the topology",
    "Schemas and users are as documented",
    _EITHER,
)
BINARY_LOG = _rule(
    "binary-log",
    _ERROR,
    "The binary log is off where recovery to a point in time is promised",
    "The binary log is on where it is promised",
    "Remove the argument in this environment.",
)
CREDENTIALS = _rule(
    "credentials",
    _ERROR,
    "A server's password does not come from a Secret",
    "Servers take their passwords from Secrets",
    "Take it from a Secret, with valueFrom.secretKeyRef.",
)
PROBES = _rule("probes", _WARNING, "A documented probe is missing", "The documented probes are there", "Add the probe.")
POD_SECURITY = _rule(
    "pod-security",
    _WARNING,
    "Pods are less confined than the topology says",
    "Pods are confined as documented",
    "Set the documented value.",
)
AUTOSCALER = _rule(
    "autoscaler",
    _WARNING,
    "An autoscaler is missing, or differs from the topology",
    "Autoscalers are as documented",
    _EITHER,
)
BUDGET = _rule(
    "budget",
    _WARNING,
    "A disruption budget is missing, or differs from the topology",
    "Disruption budgets are as documented",
    _EITHER,
)
BUCKET = _rule(
    "bucket",
    _CRITICAL,
    "A bucket that the topology calls private is made public",
    "No command makes a private bucket public",
    "Remove that command, and give clients pre-signed URLs.",
)
OPEN = _rule(
    "open",
    _ERROR,
    "Policies allow connections that the topology forbids",
    "Policies allow no connection that the topology forbids",
    "Narrow the policy that allows them; where none isolates the pod, add one that denies all.",
)
BLOCKED = _rule(
    "blocked",
    _ERROR,
    "Policies block connections that the topology needs",
    "Policies allow every documented connection",
    "Allow them in a policy: egress at the client, ingress at the server.",
)
POLICY = _rule(
    "policy",
    _WARNING,
    "A documented network policy is missing",
    "The documented network policies are there",
    "Add it: 'sim render policies DIR' writes the documented ones.",
)
RULES = (
    *(MISSING, EXTRA, NAME, NAMESPACE, IMAGE, REPLICAS, STORAGE, LIMITS, PORTS, DATABASE, BINARY_LOG, CREDENTIALS),
    *(PROBES, POD_SECURITY, AUTOSCALER, BUDGET, BUCKET, OPEN, BLOCKED, POLICY),
)


@dataclass(frozen=True, slots=True)
class Sides:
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
    if documented == found if same is None else same:
        row.pop("mend", None)
        return rule.passed(subject, f"{what}: {found}", **row)
    return rule.failed(subject, f"{what}: {found}; documented: {documented}", *evidence, **row)
