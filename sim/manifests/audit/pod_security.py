"""Finds pods that break their namespace's Pod Security Standard, and Secrets with their values in the manifests."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from sim.manifests.audit.model import Audited, PodTemplate, Remark, Rule, Severity
from sim.manifests.read.values import entries, labels, mapping, texts
from sim.topology.marked_yaml import Plain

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
_Found = Iterator[tuple[str, str]]  # message, and the text that locates its line in the manifest


def _violations(audited: Audited) -> Iterator[Remark]:
    levels = {
        namespace.name: labels(mapping(data.get("metadata")).get("labels")).get(_ENFORCED, "")
        for namespace, data in audited.of("Namespace")
    }
    for template in audited.templates:
        level = levels.get(template.namespace, "")
        if level not in _CAPABILITIES:
            continue
        found = [*_baseline(template), *_added_capabilities(template, _CAPABILITIES[level])]
        if level == "restricted":
            found += _restricted(template)
        for message, near in found:
            yield Remark(template.owner, f"namespace {template.namespace} enforces {level}: {message}", near)


def _baseline(template: PodTemplate) -> _Found:
    for key in ("hostNetwork", "hostPID", "hostIPC"):
        if template.spec.get(key) is True:
            yield f"{key} is not allowed", key
    for volume in map(mapping, entries(template.spec.get("volumes"))):
        if volume.get("hostPath") is not None:
            yield f"hostPath volume {volume.get('name')} is not allowed", "hostPath:"
    for container in template.containers:
        name, context = container.get("name"), mapping(container.get("securityContext"))
        if context.get("privileged") is True:
            yield f"container {name} is privileged", "privileged:"
        ports = [
            str(port["hostPort"]) for port in map(mapping, entries(container.get("ports"))) if port.get("hostPort")
        ]
        if ports:
            yield f"container {name} uses hostPort {', '.join(ports)}", "hostPort:"
        if _seccomp_profile(context, template) == "Unconfined":
            yield f"container {name} has seccompProfile Unconfined", "Unconfined"


def _restricted(template: PodTemplate) -> _Found:
    for volume in map(mapping, entries(template.spec.get("volumes"))):
        types = volume.keys() - _RESTRICTED_VOLUMES - {"name", "hostPath"}  # _baseline reports hostPath
        if types:
            yield f"{', '.join(types)} volume {volume.get('name')} is not allowed", f"name: {volume.get('name')}"
    pod = mapping(template.spec.get("securityContext"))
    for container in template.containers:
        name, context = container.get("name"), mapping(container.get("securityContext"))
        required = {
            "allowPrivilegeEscalation: false": context.get("allowPrivilegeEscalation") is False,
            'capabilities.drop: ["ALL"]': "ALL" in texts(mapping(context.get("capabilities")).get("drop")),
            "runAsNonRoot: true": context.get("runAsNonRoot", pod.get("runAsNonRoot")) is True,
            "seccompProfile.type: RuntimeDefault": _seccomp_profile(context, template) in _CONFINED,
        }
        missing = [setting for setting, given in required.items() if not given]
        if missing:
            yield f"container {name} needs {', '.join(missing)}", f"name: {name}"
        if context.get("runAsUser", pod.get("runAsUser")) == 0:
            yield f"container {name} runs as user 0", "runAsUser: 0"


def _added_capabilities(template: PodTemplate, allowed: frozenset[str]) -> _Found:
    for container in template.containers:
        capabilities = mapping(mapping(container.get("securityContext")).get("capabilities"))
        refused = sorted(set(texts(capabilities.get("add"))) - allowed)
        if refused:
            yield f"container {container.get('name')} adds the capabilities {', '.join(refused)}", refused[0]


def _seccomp_profile(context: Mapping[str, Plain], template: PodTemplate) -> Plain:
    """The container's own seccomp profile, or its pod's."""
    pod = mapping(template.spec.get("securityContext"))
    return mapping(context.get("seccompProfile") or pod.get("seccompProfile")).get("type")


def _plain_secret(audited: Audited) -> Iterator[Remark]:
    for secret, data in audited.of("Secret"):
        for key in ("data", "stringData"):
            if mapping(data.get(key)):
                yield Remark(secret, "anyone who can read this manifest can read the secret's values", f"{key}:")


RULES = (
    Rule("pod-refused", Severity.ERROR, "A namespace refuses its pods", _violations),
    Rule("secret-in-manifest", Severity.WARNING, "A secret is in the manifests", _plain_secret),
)
