"""What identifies a Kubernetes object."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True, order=True)
class ObjectId:
    """What identifies an object. The version of its API does not."""

    namespace: str
    kind: str
    name: str
    group: str = ""

    @property
    def created_in(self) -> str:
        """The namespace that an API server puts it into, if its kind has one."""
        return self.namespace or "default"

    def __str__(self) -> str:
        return f"{self.kind} {self.namespace}/{self.name}" if self.namespace else f"{self.kind} {self.name}"
