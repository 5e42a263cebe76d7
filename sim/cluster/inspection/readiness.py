"""Whether an API server is ready, and whether an object has a condition."""

from __future__ import annotations

from sim.cluster.api import KubernetesApi
from sim.cluster.resources import Object
from sim.errors import Refused, Unreachable


def api_unready(api: KubernetesApi) -> str | None:
    try:
        api.request("GET", "/readyz")
    except Refused as error:
        failed = [line for line in error.evidence.splitlines() if line.startswith("[-]")]
        return f"the API server is not ready: {', '.join(failed) or error.code}"
    except Unreachable as error:
        return error.what
    return None


def has_condition(found: Object, kind: str) -> bool:
    conditions = found.get("status", {}).get("conditions") or ()
    return any(condition["type"] == kind and condition["status"] == "True" for condition in conditions)
