"""The times in a container's probes, with Kubernetes' defaults, and what a probe can depend on."""

from __future__ import annotations

from sim.manifests.discover.containers import at
from sim.servers.discovered.container import Container

LIVENESS, READINESS = "livenessProbe", "readinessProbe"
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


def may_ask_others(container: Container, probe: str) -> bool:
    """Whether that probe could depend on another workload. A connection to its own port does not."""
    spec = container.spec.get(probe)
    return bool(spec) and (not at(spec, "tcpSocket") or bool(at(spec, "tcpSocket", "host")))
