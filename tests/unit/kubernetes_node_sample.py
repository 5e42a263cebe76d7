"""Small pods and runs of their containers, for the tests of the kubelet stand-in."""

from __future__ import annotations

from typing import Any

from sim.backends.kubernetes.node.runs import Exit, Run
from sim.backends.kubernetes.resources import Object

PAUSE = "pause-1"


def container(name: str = "app", **fields: Any) -> Object:
    return {"name": name, "image": "shop:1", **fields}


def pod(*containers: Object, **spec: Any) -> Object:
    metadata = {"name": "web", "namespace": "shop", "uid": "0123456789ab", "labels": {"app": "web"}}
    return {
        "metadata": metadata,
        "spec": {"nodeName": "node-1", "containers": list(containers or [container()]), **spec},
        "status": {},
    }


def run(code: int | None = None, *, pause_id: str = PAUSE, lasted_s: float = 1.0, **fields: Any) -> Run:
    """Still running without ``code``."""
    ended = None if code is None else Exit(code, "Error" if code else "Completed", 1000.0 + lasted_s)
    return Run("abc", pause_id, "shop:1", "local/shop:1", "sha256:1", 1000.0, ended, **fields)
