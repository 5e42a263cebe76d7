"""Applications from Debian and conda-forge, each with its image, healthy manifests and a journey."""

from __future__ import annotations

import base64
import shutil
from pathlib import Path
from string import Template

from sim.support.conda_forge import download_unpacked

FOLDER = Path(__file__).parent
_GITEA = "linux-64/gitea-1.25.5-h6950dcc_0.conda", "cc3c56f4561c7ca362adb860708c3b686ff3ecaa31d70242cd59a77dd6c820ec"


def write_build_context(source: Path, destination: Path) -> Path:
    """Copies an application's folder, and downloads what its Dockerfile expects there."""
    shutil.copytree(source, destination)
    if source.name == "gitea":
        download_unpacked(*_GITEA, destination / "program")
    return destination


def journey_of(application: str, namespace: str, password: str) -> str:
    """Its entry for sim.toml, which has the namespace's name."""
    basic = base64.b64encode(f"author:{password}".encode()).decode()
    return Template((FOLDER / application / "journey.toml").read_text()).substitute(namespace=namespace, basic=basic)
