"""The gateway's circuit breakers in memory: requests to a silent service time out until it opens, then fail fast."""

from __future__ import annotations

from dataclasses import dataclass, field

_FAILURE_THRESHOLD, _COOLDOWN_S = 5, 1.0


@dataclass(slots=True)
class Circuits:
    """Service → its consecutive ``failures`` and the time of the last one."""

    failures: dict[str, int] = field(default_factory=dict)
    failed_at_s: dict[str, float] = field(default_factory=dict)

    def is_open(self, service: str, now_s: float) -> bool:
        """False again after the cooldown: the next failure opens it at once."""
        return self.failures.get(service, 0) >= _FAILURE_THRESHOLD and now_s - self.failed_at_s[service] <= _COOLDOWN_S

    def failed(self, service: str, now_s: float) -> None:
        self.failures[service] = self.failures.get(service, 0) + 1
        self.failed_at_s[service] = now_s

    def succeeded(self, service: str) -> None:
        self.failures.pop(service, None)
