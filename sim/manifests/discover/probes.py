"""The times in a container's probes, with Kubernetes' defaults."""

from __future__ import annotations

from sim.manifests.discover.containers import at
from sim.servers.container import Container

_DEFAULTS = {"initialDelaySeconds": 0, "periodSeconds": 10, "timeoutSeconds": 1, "failureThreshold": 3}


def probe_number(container: Container, probe: str, key: str) -> int:
    value = at(container.spec, probe, key)
    return value if isinstance(value, int) and value > 0 else _DEFAULTS[key]


def tolerated_s(container: Container, probe: str) -> int:
    """The longest time from a fault until the kubelet acts on that probe; 0 without one."""
    if not container.spec.get(probe):
        return 0
    period_s, timeout_s, failures = (
        probe_number(container, probe, key) for key in ("periodSeconds", "timeoutSeconds", "failureThreshold")
    )
    return max(period_s, timeout_s) * failures + timeout_s
