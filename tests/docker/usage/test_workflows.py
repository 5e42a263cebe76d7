"""The real actionlint accepts the GitHub workflows of the manual. It is taken from PATH, else from conda-forge."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from sim.support import conda_forge

_DOCS = Path(__file__).parents[3] / "docs"
_PACKAGE = "linux-64/actionlint-1.7.12-h8bc977c_0.conda"
_SHA256 = "1fff5ee0d83045ef90104ca83f52b4c44feb4ab2036fc7903fe9733f50721209"


@pytest.fixture(scope="module")
def actionlint(tmp_path_factory: pytest.TempPathFactory) -> str:
    if found := shutil.which("actionlint"):
        return found
    if not _PACKAGE.startswith(f"{conda_forge.this_platform()}/"):
        pytest.skip("actionlint is not in PATH, and is locked for linux-64 only")
    folder = tmp_path_factory.mktemp("actionlint")
    conda_forge.unpack(conda_forge.download(_PACKAGE, _SHA256, folder), folder / "prefix")
    return str(folder / "prefix" / "bin" / "actionlint")


def _with_shards() -> str:
    return (_DOCS / "examples" / "github-actions-shards.yml").read_text("utf-8")


def _problems(actionlint: str, workflow: str) -> tuple[int, str]:
    done = subprocess.run([actionlint, "-"], input=workflow, capture_output=True, text=True, timeout=60, check=False)
    return done.returncode, done.stdout + done.stderr


def test_the_workflows_of_the_manual_are_accepted(actionlint: str) -> None:
    assert _problems(actionlint, _with_shards()) == (0, "")
    assert _problems(actionlint, (_DOCS / "examples" / "github-actions.yml").read_text("utf-8")) == (0, "")


def test_a_mistake_in_the_workflow_is_rejected(actionlint: str) -> None:
    code, said = _problems(actionlint, _with_shards().replace("matrix.shard", "matrix.part"))
    assert (code, 'property "part" is not defined' in said) == (1, True)
