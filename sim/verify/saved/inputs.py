"""What a run's live results depend on, as its report stores it: HMACs, whose key is in no report."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class WorkloadInputs:
    """The digests of a workload's objects, network policies and images, and the names of the workloads it calls."""

    objects: str
    policies: str
    images: str
    needs: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Inputs:
    """The digests that ``--since`` compares between two runs.

    ``run``: the name of the report's folder when it was written. ``sim``: the digest of sim's code.
    ``key``: tells whether two runs had the same key. ``settings``: by what a user calls them.
    ``network``: all that decides which pod reaches which. ``applied``: all objects that step 3 applies.
    """

    run: str
    sim: str
    key: str
    settings: Mapping[str, str]
    workloads: Mapping[str, WorkloadInputs] = field(default_factory=dict)
    network: str = ""
    applied: str = ""
