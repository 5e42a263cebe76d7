"""Journeys through applications from Debian and conda-forge: each loses writes after one mistake, and none without."""

from __future__ import annotations

import json
import os
import secrets
import subprocess
from pathlib import Path
from string import Template

import pytest
import yaml

from tests.docker.applications import FOLDER, journey_of, write_build_context
from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM

pytestmark = pytest.mark.alone  # on a busy machine sim leaves results unchecked

_MISTAKES = {
    "wordpress": ("mountPath: /var/lib/mysql}", "mountPath: /var/lib/mysql-data}", "StatefulSet mistaken/db"),
    "gitea": ("persistentVolumeClaim: {claimName: data}", "emptyDir: {}", "Deployment mistaken/gitea"),
    "celery": ('ACKS_LATE, value: "true"', 'ACKS_LATE, value: "false"', "Deployment mistaken/worker"),
}
"""What is written in place of what, and the workload at which the writes then vanish."""


def _write_project(folder: Path, application: str, password: str) -> None:
    """The application twice: in the namespace ``sound``, and with its mistake in ``mistaken``."""
    image = write_build_context(FOLDER / application, folder / "image")
    right, wrong, _ = _MISTAKES[application]
    manifests = Template((image / "manifests.yaml").read_text()).substitute(password=password)
    objects, settings = [], ['build = {"example.org/application" = "image"}']
    for namespace, text in {"sound": manifests, "mistaken": manifests.replace(right, wrong)}.items():
        objects += [
            each | {"metadata": each["metadata"] | {"namespace": namespace}} for each in yaml.safe_load_all(text)
        ]
        settings.append(journey_of(application, namespace, password))
    (folder / "all.yaml").write_text(yaml.safe_dump_all(objects))
    (folder / "sim.toml").write_text("\n".join(settings))


@pytest.mark.parametrize("application", _MISTAKES)
def test_one_mistake_loses_writes(tmp_path: Path, application: str) -> None:
    password = f"pw-{secrets.token_hex(8)}"
    _write_project(tmp_path, application, password)
    options = ("--build", "--no-topology", "--no-server", "--only", "3,5", "--drills", "kill,delete", "--json")
    environment = {name: value for name, value in os.environ.items() if name != "SIM_PROJECT"}

    done = subprocess.run(
        [*SIM, "verify", "all.yaml", *options],
        cwd=tmp_path,
        env=environment,
        capture_output=True,
        text=True,
        check=False,
    )

    assert done.returncode == 1, done.stderr
    assert_judged_alike(tmp_path / "reports/verify/latest", 1, password)
    results = json.loads(done.stdout)["results"]
    sound = [result for result in results if " sound/" in result["subject"]]
    counting = [result for result in sound if result["severity"] != "warning" and not result["beyond_fidelity"]]
    assert [result["message"] for result in counting if result["status"] != "PASS"] == []
    assert {"journey-loses-writes", "journey-repeats-writes"} <= {result["rule"] for result in counting}
    (lost,) = (result for result in results if (result["rule"], result["status"]) == ("journey-loses-writes", "FAIL"))
    assert lost["subject"] == _MISTAKES[application][-1]
    assert 0 < lost["numbers"]["lost"] <= lost["numbers"]["acknowledged"]
