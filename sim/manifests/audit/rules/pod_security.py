"""Finds pods that their namespace refuses, by its Pod Security Standard or its LimitRange, and privileged ones."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, members
from sim.manifests.audit.limit_ranges import LimitRanges
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.values import entries, mapping, texts
from sim.servers.discovered.container import Container
from sim.support.marked_yaml import Plain

_ENFORCED = "pod-security.kubernetes.io/enforce"
_BASELINE_CAPABILITIES = frozenset(
    {
        "AUDIT_WRITE",
        "CHOWN",
        "DAC_OVERRIDE",
        "FOWNER",
        "FSETID",
        "KILL",
        "MKNOD",
        "NET_BIND_SERVICE",
        "SETFCAP",
        "SETGID",
        "SETPCAP",
        "SETUID",
        "SYS_CHROOT",
    }
)
_CAPABILITIES = {"baseline": _BASELINE_CAPABILITIES, "restricted": frozenset({"NET_BIND_SERVICE"})}
_RESTRICTED_VOLUMES = frozenset(
    {
        "configMap",
        "csi",
        "downwardAPI",
        "emptyDir",
        "ephemeral",
        "persistentVolumeClaim",
        "projected",
        "secret",
    }
)
_CONFINED = frozenset({"RuntimeDefault", "Localhost"})
_Found = Iterator[tuple[str, FieldPath, Facts]]
"""Violations of a Pod Security Standard, each with its message and its field."""


def _violations(audited: Audited) -> Iterator[Remark]:
    ranges = LimitRanges(audited)
    for workload in audited.templates:
        yield from ranges.refusals(workload)
        namespace = audited.namespaces.get(workload.namespace)
        level = namespace.labels.get(_ENFORCED, "") if namespace else ""
        if level not in _CAPABILITIES:
            continue
        found = [*_baseline(workload), *_added_capabilities(workload, _CAPABILITIES[level])]
        if level == "restricted":
            found += _restricted_violations(workload)
        for message, path, violation in found:
            facts = replace(violation, values=(level, *violation.values))
            # Distributions such as Talos and RKE2 exempt it in the API server's own settings.
            is_exempt = workload.namespace == "kube-system"
            said = f"namespace {workload.namespace} enforces {level}: {message}"
            yield Remark(workload.id, said, path, doubtful=is_exempt, facts=facts)


def _baseline(workload: Workload) -> _Found:
    for key in ("hostNetwork", "hostPID", "hostIPC"):
        if workload.spec.get(key) is True:
            yield f"{key} is not allowed", (*workload.path, key), Facts.about(key)
    for path, volume in members(workload.spec, workload.path, "volumes"):
        if volume.get("hostPath") is not None:
            yield (
                f"hostPath volume {volume.get('name')} is not allowed",
                (*path, "hostPath"),
                Facts.about("hostPath", volume.get("name")),
            )
    for container in workload.containers:
        context = (*container.path, "securityContext")
        if at(container.spec, "securityContext", "privileged") is True:
            yield (
                f"container {container.name} is privileged",
                (*context, "privileged"),
                Facts.about(container.name, "privileged"),
            )
        ports = [str(at(port, "hostPort")) for port in entries(container.spec.get("ports")) if at(port, "hostPort")]
        if ports:
            facts = Facts.about(container.name, "hostPort", *ports)
            yield f"container {container.name} uses hostPort {', '.join(ports)}", (*container.path, "ports"), facts
        if _setting(workload, container, "seccompProfile", "type") == "Unconfined":
            facts = Facts.about(container.name, "seccompProfile")
            yield f"container {container.name} has seccompProfile Unconfined", (*context, "seccompProfile"), facts


def _restricted_violations(workload: Workload) -> _Found:
    for path, volume in members(workload.spec, workload.path, "volumes"):
        types = volume.keys() - _RESTRICTED_VOLUMES - {"name", "hostPath"}  # _baseline reports hostPath
        if types:
            facts = Facts.about(*sorted(types), volume.get("name"))
            yield f"{', '.join(sorted(types))} volume {volume.get('name')} is not allowed", path, facts
    for container in workload.containers:
        context = mapping(container.spec.get("securityContext"))
        path = (*container.path, "securityContext")
        profile = _setting(workload, container, "seccompProfile", "type")
        required = {
            "allowPrivilegeEscalation: false": context.get("allowPrivilegeEscalation") is False,
            'capabilities.drop: ["ALL"]': "ALL" in texts(at(context, "capabilities", "drop")),
            "runAsNonRoot: true": _setting(workload, container, "runAsNonRoot") is True,
            "seccompProfile.type: RuntimeDefault": str(profile) in _CONFINED,
        }
        missing = [setting for setting, given in required.items() if not given]
        if missing:
            yield f"container {container.name} needs {', '.join(missing)}", path, Facts.about(container.name, *missing)
        if _setting(workload, container, "runAsUser") == 0:
            facts = Facts.about(container.name, "runAsUser")
            yield f"container {container.name} runs as user 0", (*path, "runAsUser"), facts


def _added_capabilities(workload: Workload, allowed: frozenset[str]) -> _Found:
    for container in workload.containers:
        path = ("securityContext", "capabilities", "add")
        refused = sorted(set(texts(at(container.spec, *path))) - allowed)
        if refused:
            message = f"container {container.name} adds the capabilities {', '.join(refused)}"
            yield message, (*container.path, *path), Facts.about(container.name, "capabilities", *refused)


def _setting(workload: Workload, container: Container, *keys: str) -> Plain:
    """Reads a setting from the container's own security context, or its pod's."""
    own = at(container.spec, "securityContext", *keys)
    return at(workload.spec, "securityContext", *keys) if own is None else own


def _privileged_containers(audited: Audited) -> Iterator[Remark]:
    for workload, container in audited.containers():
        if workload.id.kind == "DaemonSet" or container.init:  # these prepare nodes and volumes
            continue
        if at(container.spec, "securityContext", "privileged") is True:
            facts = Facts.about("privileged")
            yield Remark(
                workload.id, "privileged: true", (*container.path, "securityContext", "privileged"), facts=facts
            )
        if _setting(workload, container, "runAsUser") == 0:
            facts = Facts.about("runAsUser")
            yield Remark(workload.id, "runAsUser: 0", (*container.path, "securityContext", "runAsUser"), facts=facts)


def _root_refused(audited: Audited) -> Iterator[Remark]:
    for workload, container in audited.containers():
        if _setting(workload, container, "runAsNonRoot") is True and _setting(workload, container, "runAsUser") == 0:
            message = f"container {container.name} has both runAsNonRoot: true and runAsUser: 0"
            facts = Facts(container=container.name)
            yield Remark(workload.id, message, (*container.path, "securityContext", "runAsUser"), facts=facts)


POD_REFUSED = AuditRule(
    "pod-refused",
    Severity.ERROR,
    "Admission rejects a workload's pods",
    finds="A workload's pods violate the Pod Security level of their namespace or a LimitRange, or are invalid "
    "themselves. A LimitRange's default limit below a container's request is enough.",
    reason="The API server accepts the workload, so the deployment looks successful, but no pod is ever created. "
    "Only a FailedCreate event shows it.",
    fix="Set the reported securityContext or resources fields, or relax the namespace's Pod Security label or "
    "LimitRange.",
    check=_violations,
)
RULES = (
    POD_REFUSED,
    AuditRule(
        "root-refused",
        Severity.ERROR,
        "A container has runAsNonRoot, but runs as root",
        finds="A container's effective securityContext has both `runAsNonRoot: true` and `runAsUser: 0`.",
        reason="The API server accepts the pod, but the kubelet does not start the container: "
        "CreateContainerConfigError.",
        fix="Set runAsUser to a UID other than 0, with fsGroup if it writes to a PVC. Or set runAsNonRoot: false for "
        "this container.",
        check=_root_refused,
    ),
    AuditRule(
        "container-privileged",
        Severity.WARNING,
        "An application runs privileged or as root",
        finds="A container has `privileged: true` or `runAsUser: 0`. DaemonSets and init containers are not reported.",
        reason="An attacker who takes over a privileged container controls its node, and the Secrets of every pod "
        "there. Running as root makes a container escape easier.",
        fix="Remove the setting, and list only what the application needs in securityContext.capabilities.add.",
        check=_privileged_containers,
    ),
)
