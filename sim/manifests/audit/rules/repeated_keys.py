"""Finds lists with a key twice, which client-side apply accepts and server-side apply rejects."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, Data, members
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.read.kinds import is_custom
from sim.manifests.read.manifest_set import FieldPath, Manifest
from sim.manifests.read.placeholders import MADE_UP
from sim.manifests.read.updates import is_helm_hook
from sim.support.object_id import ObjectId

_Keys = Mapping[str, tuple[str, ...]]
"""Lists, each with the fields that identify an entry: its ``x-kubernetes-list-map-keys``."""
_OF_A_CONTAINER: _Keys = {
    "env": ("name",),
    "ports": ("containerPort", "protocol"),
    "volumeMounts": ("mountPath",),
    "volumeDevices": ("devicePath",),
}
_OF_A_POD: _Keys = {"volumes": ("name",), "imagePullSecrets": ("name",), "hostAliases": ("ip",)}
_OF_A_SERVICE: _Keys = {"ports": ("port", "protocol")}
_DEFAULTS = {"protocol": "TCP"}
_NEVER_VALID = frozenset({"volumeMounts", "volumeDevices", "volumes"})
"""Like the ports of a Service, these fail the API server's validation however they are applied."""
_ONLY_REMOVE = "Remove the repetition. helm_version = 3 would not help: the API server rejects this one in any case."


@dataclass(frozen=True, slots=True)
class _Holder:
    """A container, or the spec of a pod or a Service. ``called`` is its name in a message."""

    subject: ObjectId
    called: str
    spec: Data
    path: FieldPath
    keys: _Keys


def _is_applied_on_server(manifest: Manifest) -> bool:
    installation = manifest.release.installation if manifest.release else None
    if installation is None or is_custom(manifest.id):
        return False
    is_skipped = not installation.use.runs_hooks and is_helm_hook(manifest.data)
    return installation.use.applies_on_server and not is_skipped


def _holders(audited: Audited) -> Iterator[_Holder]:
    for workload in audited.templates:
        yield _Holder(workload.id, "its pod", workload.spec, workload.path, _OF_A_POD)
        for container in workload.containers:
            yield _Holder(workload.id, f"container {container.name}", container.spec, container.path, _OF_A_CONTAINER)
    for known, data in audited.of("Service"):
        if isinstance(spec := data.get("spec"), dict):
            yield _Holder(known, "it", spec, ("spec",), _OF_A_SERVICE)


def _repetitions(holder: _Holder, field: str) -> Iterator[tuple[str, FieldPath]]:
    """Each key that the list has more than once, with its last entry."""
    seen: set[str] = set()
    repeated: dict[str, FieldPath] = {}
    for path, entry in members(holder.spec, holder.path, field):
        parts = [entry.get(name) or _DEFAULTS.get(name) for name in holder.keys[field]]
        key = "/".join(map(str, parts))
        if key in seen and None not in parts and not MADE_UP.search(key):
            repeated[key] = path
        seen.add(key)
    yield from repeated.items()


def _repeated_keys(audited: Audited) -> Iterator[Remark]:
    applied = {known for known, manifest in audited.found.manifests.items() if _is_applied_on_server(manifest)}
    if not applied:
        return
    for holder in _holders(audited):
        for field in holder.keys if holder.subject in applied else ():
            for key, path in _repetitions(holder, field):
                message = f"{holder.called} has {key} more than once in {field}, so Helm 4 cannot install it"
                fix = _ONLY_REMOVE if field in _NEVER_VALID or holder.subject.kind == "Service" else ""
                yield Remark(holder.subject, message, path, facts=Facts.about(holder.called, field, key), fix=fix)


RULES = (
    AuditRule(
        "list-key-repeated",
        Severity.ERROR,
        "Helm 4 cannot install an object with a repeated list entry",
        finds="In an object of a Helm release, a container has the same variable, port, `mountPath` or `devicePath` "
        "twice, a pod the same volume, pull secret or host alias, or a Service the same port and protocol. It does "
        "not apply with `helm_version = 3`, `--server-side=false` or `--force-replace`, nor under Argo CD or Flux.",
        reason="Helm 4 installs with server-side apply, which rejects the object with `duplicate entries for key`. "
        "Helm 3 and `kubectl apply` accept a repeated variable, so the chart may work until Helm is upgraded.",
        fix="Remove the repetition, which server-side apply rejects. If your pipeline has Helm 3, give the release "
        "helm_version = 3 in sim.toml.",
        check=_repeated_keys,
    ),
)
