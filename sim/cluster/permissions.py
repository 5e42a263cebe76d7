"""Kubernetes permissions, and those that one kind of disruption needs. Pure."""

from __future__ import annotations

from dataclasses import dataclass

RBAC = "rbac.authorization.k8s.io"


@dataclass(frozen=True, slots=True, order=True)
class Permission:
    group: str
    resource: str
    verb: str
    cluster_wide: bool = False

    def __str__(self) -> str:
        return f"{self.verb} {self.resource}"


def permissions(group: str, resources: str, verbs: str, *, cluster_wide: bool = False) -> tuple[Permission, ...]:
    return tuple(
        Permission(group, resource, verb, cluster_wide) for resource in resources.split() for verb in verbs.split()
    )


# A stream is opened with GET, and newer servers ask for create as well.
IN_PODS = (*permissions("", "pods/ephemeralcontainers", "patch"), *permissions("", "pods/attach", "get create"))


@dataclass(frozen=True, slots=True)
class Disruption:
    """A drill as consent sees it. ``undoing``: what the guard needs for its undo. ``cordons``: it needs a node."""

    what: str
    needs: tuple[Permission, ...]
    undoing: tuple[Permission, ...] = ()
    cordons: bool = False

    def __str__(self) -> str:
        return self.what
