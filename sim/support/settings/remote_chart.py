"""A chart of a chart repository or an OCI registry, and its place in the user's cache."""

from __future__ import annotations

import hashlib
import re
from dataclasses import dataclass
from pathlib import Path

from sim.support.conda_forge import cache_folder

OCI = "oci://"
EXACT_VERSION = r"v?\d+\.\d+\.\d+(?:[-+][\w.+-]+)?"


@dataclass(frozen=True, slots=True)
class RemoteChart:
    """``repository`` is a URL, also with ``oci://``, or ``@`` and the name from ``helm repo add``.

    ``version`` may be a range; empty for the latest.
    """

    repository: str
    name: str
    version: str

    @classmethod
    def at_reference(cls, reference: str, version: str) -> RemoteChart:
        """From ``oci://HOST/PATH/NAME``."""
        repository, _, name = reference.rstrip("/").rpartition("/")
        return cls(repository, name, version)

    @property
    def is_exact(self) -> bool:
        return bool(re.fullmatch(EXACT_VERSION, self.version))

    @property
    def folder(self) -> Path:
        """Where it is unpacked, if it ``is_exact``. Its name is the chart's, because messages show that."""
        key = hashlib.sha256(f"{self.repository.rstrip('/')} {self.name} {self.version}".encode()).hexdigest()
        return charts_folder() / key[:16] / re.sub(r"[^\w-]", "-", self.name)


def charts_folder() -> Path:
    return cache_folder().resolve() / "charts"


def is_cached(chart: Path) -> bool:
    return chart.is_relative_to(charts_folder())
