"""A custom resource from which an operator makes servers."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from sim.support.marked_yaml import Plain


@dataclass(frozen=True, slots=True)
class SecretAccount:
    """An account whose Secret has the keys ``username`` and ``password``. ``is_generated``: by the operator."""

    secret: str
    user: str
    database: str = ""
    is_generated: bool = False


@dataclass(frozen=True, slots=True)
class Operator:
    """Its paths are dotted, and begin below ``spec``.

    Its data is on PVCs, unless it lacks ``persistent``, or has one of the fields in ``ephemeral``: ``path`` or
    ``path=value``, separated by spaces.
    The later fields are for when the operator runs. Without them, sim goes by the pods and Services that it sees.
    """

    group: str
    kind: str
    replicas: str = "replicas"
    ephemeral: str = ""
    persistent: str = ""

    write_service_suffix: str = ""
    """After the resource's name: the Service that follows the primary."""
    accounts: Callable[[str, Plain], Iterable[SecretAccount]] = lambda _name, _spec: ()
    """From its name and spec. The application's comes first."""
    adapt: Callable[[dict[str, Any]], Iterable[str]] = lambda _spec: ()
    """Removes from its spec what leads outside a test cluster, and says what it has changed."""
    replication_fix: str = ""
    """For writes that a failover has lost."""
    single_pod_fix: str = ""
    fixes: Mapping[str, str] = field(default_factory=dict)
    """By rule, where the rule's own advice is about something that the operator writes."""
