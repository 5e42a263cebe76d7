"""Reads a target's file. No message quotes it: it has the environment variables of a whole cluster."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from functools import lru_cache
from pathlib import Path
from typing import Any

from sim.errors import BadInput
from sim.manifests.read.capabilities import Capabilities
from sim.manifests.read.documents import parse_objects
from sim.manifests.read.objects import LAST_APPLIED
from sim.manifests.target.model import ScaledBy, Target
from sim.manifests.target.stripping import Object, in_target, is_needed, stripped
from sim.nesting import parse_json
from sim.support.decoding import UndecodableError, decode_text
from sim.support.object_id import ObjectId
from sim.support.plain import at, entries, mapping
from sim.support.settings.target_settings import MAX_NODES, TargetSettings

KINDS = "no,ns,po,deploy,sts,ds,jobs,hpa,svc,ing,pvc,pv,quota,limits,sc,pc,ingressclasses,runtimeclasses,apiservices"
MAX_PODS = 30_000
MAX_JSON_MB, MAX_YAML_MB = 400, 50
_BYTES_PER_MB = 1_000_000
_SECRET_IN_YAML = re.compile(r"^(?:[ -] )?kind: Secret\r?$", re.MULTILINE)
_VERSION = re.compile(r"v?(\d{1,4})\.(\d{1,4})\.(\d{1,4})(?:-[\w.-]+)?")
"""With a provider's suffix, for which Helm needs a ``kubeVersion`` that ends in ``-0``."""
_SCALED_KINDS = frozenset({"Deployment", "StatefulSet"})
_DEPLOYING_MANAGERS = ("helm", "helm-controller", "argocd-controller", "kubectl-client-side-apply")
_EDITING_MANAGERS = ("kubectl-edit", "kubectl-patch")
_OF_A_HELM_RELEASE, _MANAGED_BY = "meta.helm.sh/release-name", "app.kubernetes.io/managed-by"
_OF_GITOPS = frozenset({"kustomize.toolkit.fluxcd.io/name", "argocd.argoproj.io/tracking-id"})
_CONFIDENTIAL = "has a Secret, which sim does not read; delete the file"


def saving_command(file: Path) -> str:
    return f"kubectl get {KINDS} -A -o json > {shlex.quote(str(file))}"


def read_target(settings: TargetSettings) -> Target:
    """Raises BadInput."""
    file = settings.file
    if file is None:
        return Target(pools=settings.pools)
    saved = saved_cluster(file)
    if not saved.of("Node") and not settings.pools:
        raise _unusable(file, "has no Node")
    return replace(saved, pools=settings.pools)


def saved_cluster(file: Path) -> Target:
    """The target of that file alone. Raises BadInput."""
    if not file.is_file():
        raise _unusable(file, "is no file" if file.exists() else "does not exist")
    return _read(file, file.stat().st_mtime_ns)


@lru_cache(maxsize=1)  # the charts are rendered for it, and then it is judged
def _read(file: Path, _modified_ns: int) -> Target:
    items = dict(_identified(file))
    kinds = [known.kind for known in items]
    if "Secret" in kinds:
        raise _unusable(file, _CONFIDENTIAL)
    if kinds.count("Node") > MAX_NODES or kinds.count("Pod") > MAX_PODS:
        raise _unusable(file, f"has more than the {MAX_NODES:,} nodes or {MAX_PODS:,} pods that sim can place")
    return Target(
        name=file.name,
        objects={known: stripped(known, item) for known, item in items.items() if _counts(known, item)},
        saved_at=_last_heartbeat(items) or datetime.fromtimestamp(file.stat().st_mtime, UTC),
        scaled_by={known: _scaled_by(item, file) for known, item in items.items() if known.kind in _SCALED_KINDS},
        capabilities=_capabilities(items),
    )


def _capabilities(items: dict[ObjectId, Object]) -> Capabilities:
    """No kubelet is newer than its API server. An APIService is named VERSION.GROUP."""
    versions = []
    api_versions = set()
    for known, item in items.items():
        if known.kind == "Node" and (found := _VERSION.match(str(at(item, "status", "nodeInfo", "kubeletVersion")))):
            versions.append((tuple(map(int, found.groups())), found[0]))
        elif known.kind == "APIService":
            version, _, group = known.name.partition(".")
            api_versions.add(f"{group}/{version}" if group else version)
    return Capabilities(max(versions)[1] if versions else "", frozenset(api_versions))


def _unusable(file: Path, why: str) -> BadInput:
    return BadInput(f"The target {file} {why}.", next_step=saving_command(file))


def _identified(file: Path) -> Iterator[tuple[ObjectId, Object]]:
    try:
        items = _items(file)
    except OSError as error:
        raise _unusable(file, f"cannot be read: {error.strerror}") from None
    except (UndecodableError, ValueError):
        raise _unusable(file, "is not valid JSON or YAML") from None
    for item in items:
        match item:
            case {"apiVersion": str(version), "kind": str(kind), "metadata": {"name": str(name)} as metadata}:
                namespace = str(metadata.get("namespace") or "")
                yield in_target(ObjectId(namespace, kind, name, version.rpartition("/")[0])), item
            case _:
                raise _unusable(file, "has an entry that is no Kubernetes object")


def _items(file: Path) -> list[Any]:
    size_mb = file.stat().st_size / _BYTES_PER_MB
    if size_mb > MAX_JSON_MB:
        raise _unusable(file, f"has {size_mb:.0f} MB, and sim reads at most {MAX_JSON_MB} MB")
    text = decode_text(file.read_bytes())
    if re.match(r'\s*\{\s*"', text):
        document = parse_json(text, file)
        return entries(document.get("items", [document]))
    if size_mb > MAX_YAML_MB:
        raise _unusable(file, f"has {size_mb:.0f} MB, and sim reads at most {MAX_YAML_MB} MB of YAML")
    if _SECRET_IN_YAML.search(text):  # parsing takes much longer
        raise _unusable(file, _CONFIDENTIAL)
    parsed = parse_objects(text).within_limit(file)
    if parsed.errors:
        raise _unusable(file, f"cannot be read as YAML at line {parsed.errors[0].line}")
    return [found.data for found in parsed.objects]


def _counts(known: ObjectId, item: Object) -> bool:
    """A pod counts while it holds room on a node. A canary Ingress shares its routes on purpose."""
    if known.kind == "Pod":
        has_ended = at(item, "status", "phase") in ("Succeeded", "Failed") or at(item, "metadata", "deletionTimestamp")
        return bool(at(item, "spec", "nodeName")) and not has_ended
    return is_needed(known) and not (known.kind == "Ingress" and is_canary(item))


def is_canary(ingress: Object) -> bool:
    return any("canary" in key for key in mapping(at(ingress, "metadata", "annotations")))


def _last_heartbeat(items: dict[ObjectId, Object]) -> datetime | None:
    """A kubelet reports at least every five minutes. The file's own time is that of the last checkout."""
    times = []
    for node in (item for known, item in items.items() if known.kind == "Node"):
        for condition in entries(at(node, "status", "conditions")):
            with suppress(ValueError, OverflowError):
                times.append(datetime.fromisoformat(str(at(condition, "lastHeartbeatTime"))).astimezone(UTC))
    return max(times, default=None)


def _scaled_by(workload: Object, file: Path) -> ScaledBy:
    """By the owner of the field, which kubectl prints only on request, or else by the last ``kubectl apply``."""
    metadata = mapping(workload.get("metadata"))
    owners = [
        mapping(entry)
        for entry in entries(metadata.get("managedFields"))
        if "f:replicas" in mapping(at(entry, "fieldsV1", "f:spec"))
    ]
    if any(owner.get("operation") == "Apply" or owner.get("manager") in _DEPLOYING_MANAGERS for owner in owners):
        return ScaledBy.DEPLOYMENT
    if any(owner.get("subresource") == "scale" or owner.get("manager") in _EDITING_MANAGERS for owner in owners):
        return ScaledBy.HAND
    annotations, labels = mapping(metadata.get("annotations")), mapping(metadata.get("labels"))
    with suppress(ValueError):
        applied = at(parse_json(str(annotations.get(LAST_APPLIED)), file), "spec", "replicas")
        if applied == at(workload, "spec", "replicas"):
            return ScaledBy.DEPLOYMENT
    # Where Helm has taken an object over, the annotation of kubectl stays and goes stale.
    has_no_record = _OF_A_HELM_RELEASE in annotations or (
        LAST_APPLIED not in annotations
        and (labels.get(_MANAGED_BY) == "Helm" or not _OF_GITOPS.isdisjoint((*annotations, *labels)))
    )
    return ScaledBy.UNKNOWN if has_no_record else ScaledBy.HAND
