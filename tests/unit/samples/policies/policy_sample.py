"""Manifests of a small cluster: namespaces x, y and z with pods a, b and c, as in the Kubernetes conformance tests."""

from __future__ import annotations

import json
import textwrap
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from sim.manifests.policies.loading import PolicyManifests
from sim.manifests.read.policies import load_manifests

Manifest = dict[str, Any]

PORTS = (("serve-80-tcp", 80, "TCP"), ("serve-81-tcp", 81, "TCP"), ("serve-80-udp", 80, "UDP"), ("sctp", 80, "SCTP"))


def namespace(name: str, labels: Mapping[str, str] | None = None) -> Manifest:
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": {**(labels or {})}}}


def pod(where: str, name: str, address: str | None = None, labels: Mapping[str, str] | None = None) -> Manifest:
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "namespace": where, "labels": {"pod": name} if labels is None else {**labels}},
        "spec": {"containers": [{"name": "c", "ports": [_port(*port) for port in PORTS]}]},
        "status": {"podIP": address} if address else {},
    }


def policy(where: str, name: str, /, **spec: Any) -> Manifest:
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "NetworkPolicy",
        "metadata": {"name": name, "namespace": where},
        "spec": {"podSelector": {}, **spec},
    }


def world() -> list[Manifest]:
    """All namespaces and pods. The addresses go from 10.0.1.1 for x/a to 10.0.3.3 for z/c."""
    return [
        *(namespace(name, {"ns": name}) for name in "xyz"),
        *(pod(ns, name, f"10.0.{n}.{p}") for n, ns in enumerate("xyz", 1) for p, name in enumerate("abc", 1)),
    ]


def folder(root: Path, contents: Mapping[str, str]) -> Path:
    """Write these files, name → text, and return ``root``."""
    for name, text in contents.items():
        path = root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(textwrap.dedent(text), encoding="utf-8")
    return root


def loaded(root: Path, manifests: Iterable[Manifest]) -> PolicyManifests:
    (root / "manifests.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": list(manifests)}))
    return load_manifests(root)


def _port(name: str, number: int, protocol: str) -> Manifest:
    return {"name": name, "containerPort": number, "protocol": protocol}
