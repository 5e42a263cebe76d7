"""One request that a load generator sends."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

_OK = (200,)


@dataclass(frozen=True, slots=True)
class JourneyRequest:
    """One request. ``think_s`` is the mean pause before it; ``good`` are the statuses that count as success.

    ``keeps`` maps names to places in the response (``attachment.attachment_id``). ``uploads`` goes to the object store
    by the signed URL in ``path``, not to the gateway.
    """

    name: str
    method: str
    path: str
    think_s: float = 0.0
    good: tuple[int, ...] = _OK
    body: Mapping[str, Any] | None = None
    keeps: Mapping[str, str] = field(default_factory=dict)
    headers: Mapping[str, str] = field(default_factory=dict)
    uploads: bytes = b""
    text: str = ""
    """The body as it is sent, where that is no ``body`` of JSON."""

    @property
    def service(self) -> str:
        """The service behind the gateway: ``/api/<service>/…``; empty for requests that do not go to the gateway."""
        parts = self.path.split("/", 3)
        return parts[2].partition("?")[0] if len(parts) > 2 and not self.uploads else ""
