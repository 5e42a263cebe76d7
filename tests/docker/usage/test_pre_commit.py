"""The real pre-commit runs sim's hook on a repository: a defect stops the commit, and its healthy twin does not."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import yaml

_HOOKS = Path(__file__).parents[3] / ".pre-commit-hooks.yaml"
_WEB = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: LABEL}}
    spec:
      containers: [{name: web, image: "web:1.0"}]
"""


def _git(folder: Path, *words: str) -> str:
    who = ("-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false")
    return subprocess.run(["git", "-C", folder, *who, *words], check=True, capture_output=True, text=True).stdout


def _committed(folder: Path) -> str:
    for words in (("init", "-q"), ("add", "."), ("commit", "-qm", "All files")):
        _git(folder, *words)
    return _git(folder, "rev-parse", "HEAD").strip()


def test_hook_stops_a_defect_and_leaves_the_work_tree_clean(tmp_path: Path) -> None:
    hooks, project = tmp_path / "sim", tmp_path / "my project"
    hooks.mkdir()
    project.mkdir()
    shutil.copy(_HOOKS, hooks)
    # With the sim that is installed here; test_wheel.py installs it from a Git URL, as pre-commit does.
    used = {"repo": str(hooks), "rev": _committed(hooks), "hooks": [{"id": "sim-verify", "language": "system"}]}
    (project / ".pre-commit-config.yaml").write_text(yaml.safe_dump({"repos": [used]}))
    _committed(project)
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"

    def staged(label: str) -> subprocess.CompletedProcess[str]:
        (project / "web.yaml").write_text(_WEB.replace("LABEL", label))
        _git(project, "add", "web.yaml")
        environment = {**os.environ, "PATH": path, "PRE_COMMIT_HOME": str(tmp_path / "cache")}
        command = [sys.executable, "-m", "pre_commit", "run"]
        return subprocess.run(command, cwd=project, env=environment, capture_output=True, text=True, check=False)

    broken = staged("wbe")
    assert broken.returncode == 1, broken.stdout
    assert "web.yaml:" in broken.stdout
    healthy = staged("web")
    assert healthy.returncode == 0, healthy.stdout
    assert "Passed" in healthy.stdout
    assert _git(project, "status", "--porcelain") == "A  web.yaml\n"
