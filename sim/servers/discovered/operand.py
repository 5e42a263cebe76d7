"""A custom resource whose operator runs on sim's clusters, so that it is a workload like any other."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from sim.support.marked_yaml import Plain


@dataclass(frozen=True, slots=True, kw_only=True)
class Operand:
    """Its image and resources are directly in its ``spec``. The operator's objects have its name and a suffix."""

    kind: str
    ports: Callable[[Plain], Mapping[int, str]]
    """From its spec: those of its Service, with their names."""
    stateful_set_suffix: str
    service_suffixes: Mapping[str, bool]
    """Each with whether that Service is headless."""
    storage_field: str
    """The field of its ``spec`` with the ``storageClassName`` of the operator's PVCs."""
    override_path: tuple[str, ...]
    """Where it has the fields of a StatefulSet that the operator merges into its own."""
    templates: Callable[[str, Plain], tuple[Plain, Plain]]
    """From its name and spec: the StatefulSet's pod template and PVC templates, as far as discovery reads them."""
    adapt: Callable[[dict[str, Any]], str]
    """Changes a copy that would never start, and says how. Empty for any other."""
    settings: Callable[[Plain], str]
    """From its spec: the configuration that the operator writes, as far as discovery reads it."""
