"""A container without a probe is Ready as soon as it runs, also in the moment before it crashes."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

import pytest
import yaml

from tests.docker.kept import SIM
from tests.docker.programs.client_manifests import _served


@pytest.mark.parametrize(("script", "status"), [("sleep 2; echo no broker; exit 1", "FAIL"), ("sleep 600", "PASS")])
def test_a_worker_has_started_only_if_it_stays(script: str, status: str, tmp_path: Path) -> None:
    container = {"name": "main", "image": "busybox", "command": ["sh", "-c", script]}
    worker, _service = _served("Deployment", "worker", 8080, {"containers": [container]})
    (tmp_path / "all.yaml").write_text(yaml.safe_dump(json.loads(json.dumps(worker))))
    options = ("--no-topology", "--no-server", "--no-pull", "--only", "3", "--json", "--report", "reports")

    done = subprocess.run(
        [*SIM, "verify", "all.yaml", *options], cwd=tmp_path, capture_output=True, text=True, check=False
    )

    [start] = (result for result in json.loads(done.stdout)["results"] if result["rule"] == "does-not-start")
    assert start["status"] == status, start
    assert ("log: no broker" in start["evidence"]) == (status == "FAIL")
