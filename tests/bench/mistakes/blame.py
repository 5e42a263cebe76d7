"""Which subjects an error may have to count as naming the right workload. The manifests alone decide."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from tests.bench.mistakes.applications import Manifest, workloads_in
from tests.bench.mistakes.changes import values_in

_REFERENCES = {"Secret": "secretKeyRef", "ConfigMap": "configMap", "PersistentVolumeClaim": "persistentVolumeClaim"}


def right_subjects(healthy: Sequence[Manifest], changed: Sequence[Manifest], namespace: str) -> set[str]:
    """The changed object and, unless it is a workload, those that it selects or that use it when all is healthy."""
    right = []
    for before, after in zip(healthy, changed, strict=True):
        if before != after:
            right.append(after)
            right += [workload for workload in workloads_in(healthy) if _concerns(before, workload, healthy)]
    return {f"{manifest['kind']} {namespace}/{manifest['metadata']['name']}" for manifest in right}


def _concerns(manifest: Manifest, workload: Manifest, manifests: Sequence[Manifest]) -> bool:
    kind = manifest["kind"]
    name = manifest["metadata"]["name"]
    if kind in _REFERENCES:
        references = _find(workload, _REFERENCES[kind])
        return any(name == reference.get("name", reference.get("claimName")) for reference in references)
    if kind == "Service":
        return _selects(manifest["spec"]["selector"], workload) or _calls(workload, name, manifests)
    if kind == "Ingress":
        backends = {backend["name"] for backend in _find(manifest, "service")}
        services = [service for service in _of_kind(manifests, "Service") if service["metadata"]["name"] in backends]
        return any(_selects(service["spec"]["selector"], workload) for service in services)
    if kind in {"NetworkPolicy", "PodDisruptionBudget"}:
        selectors = [*_find(manifest, "podSelector"), *_find(manifest, "selector")]
        return any(_selects(selector.get("matchLabels", {}), workload) for selector in selectors)
    return False


def _selects(labels: dict[str, str], workload: Manifest) -> bool:
    return labels.items() <= workload["spec"]["template"]["metadata"]["labels"].items()


def _calls(workload: Manifest, host: str, manifests: Sequence[Manifest]) -> bool:
    """Whether a variable has the host, or a Secret that it uses has a URL with it."""
    secrets = [secret for secret in _of_kind(manifests, "Secret") if _concerns(secret, workload, manifests)]
    variables = next(_find(workload, "env"), ())
    hosts = [variable["value"] for variable in variables if variable["name"].endswith("_HOST")]
    return host in hosts or any(f"@{host}:" in value for value in values_in(secrets))


def _of_kind(manifests: Sequence[Manifest], kind: str) -> list[Manifest]:
    return [manifest for manifest in manifests if manifest["kind"] == kind]


def _find(node: Any, key: str) -> Iterator[Any]:
    """What the key holds, at any depth."""
    if isinstance(node, dict):
        if key in node:
            yield node[key]
        yield from _find(list(node.values()), key)
    elif isinstance(node, list):
        for child in node:
            yield from _find(child, key)
