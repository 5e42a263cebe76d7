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
    "django": ("persistentVolumeClaim: {claimName: data}", "emptyDir: {}", "Deployment mistaken/web"),
    "laravel": ('DELETE_FIRST, value: "false"', 'DELETE_FIRST, value: "true"', "Deployment mistaken/worker"),
}
"""What is written in place of what, and the workload at which the writes then vanish."""


_NEVER_WORKING = {
    "wordpress": {
        "database": ("DATABASE, value: blog", "DATABASE, value: site", "server-not-set-up", "StatefulSet database/db"),
        "user": ("MYSQL_USER,", "MYSQL_USERNAME,", "server-not-set-up", "StatefulSet user/db"),
    },
    "celery": {
        "user": ("USER, value: shop", "USER, value: site", "server-not-set-up", "StatefulSet user/broker"),
        "astray": ("REDIS_HOST", "BROKER_URL", "journey-fails", "Deployment astray/worker"),
        "raises": ("REDIS_HOST", "CACHE_HOST", "journey-fails", "Deployment raises/worker"),
    },
}
"""By namespace: what is written in place of what, and the rule and subject of the error."""


def _write_project(folder: Path, application: str, password: str, mistakes: dict[str, tuple]) -> None:
    """The application in the namespace ``sound``, and again with each mistake."""
    image = write_build_context(FOLDER / application, folder / "image")
    manifests = Template((image / "manifests.yaml").read_text()).substitute(password=password)
    mistaken = {namespace: manifests.replace(right, wrong) for namespace, (right, wrong, *_) in mistakes.items()}
    objects, settings = [], ['build = {"example.org/application" = "image"}']
    for namespace, text in {"sound": manifests, **mistaken}.items():
        objects += [
            each | {"metadata": each["metadata"] | {"namespace": namespace}} for each in yaml.safe_load_all(text)
        ]
        settings.append(journey_of(application, namespace, password))
    (folder / "all.yaml").write_text(yaml.safe_dump_all(objects))
    (folder / "sim.toml").write_text("\n".join(settings))


def _run(folder: Path, *options: str) -> subprocess.CompletedProcess[str]:
    environment = {name: value for name, value in os.environ.items() if name != "SIM_PROJECT"}
    command = [*SIM, "verify", "all.yaml", *options]
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)


def _verify(folder: Path, application: str, mistakes: dict[str, tuple], *drills: str) -> list[dict]:
    """Returns the results of a run that fails, and in which the sound application's journey has lost nothing."""
    password = f"pw-{secrets.token_hex(8)}"
    _write_project(folder, application, password, mistakes)
    options = ("--build", "--no-topology", "--no-server", "--only", "3,5", "--drills", ",".join(drills), "--json")

    done = _run(folder, *options)

    assert done.returncode == 1, done.stderr
    assert_judged_alike(folder / "reports/verify/latest", 1, password)
    results = json.loads(done.stdout)["results"]
    sound = [result for result in results if " sound/" in result["subject"]]
    counting = [result for result in sound if result["severity"] != "warning" and not result["beyond_fidelity"]]
    assert [result["message"] for result in counting if result["status"] != "PASS"] == []
    assert {"journey-loses-writes", "journey-repeats-writes"} <= {result["rule"] for result in counting}
    return results


@pytest.mark.parametrize("application", _NEVER_WORKING)
def test_a_journey_that_never_works_is_traced_to_the_mistake(tmp_path: Path, application: str) -> None:
    mistakes = _NEVER_WORKING[application]
    results = _verify(tmp_path, application, mistakes, "rollout")
    failures = {(result["rule"], result["subject"]) for result in results if result["status"] == "FAIL"}
    assert {(rule, subject) for _, _, rule, subject in mistakes.values()} <= failures


@pytest.mark.parametrize("application", _MISTAKES)
def test_one_mistake_loses_writes(tmp_path: Path, application: str) -> None:
    results = _verify(tmp_path, application, {"mistaken": _MISTAKES[application]}, "kill", "delete")
    (lost,) = (result for result in results if (result["rule"], result["status"]) == ("journey-loses-writes", "FAIL"))
    assert lost["subject"] == _MISTAKES[application][-1]
    assert 0 < lost["numbers"]["lost"] <= lost["numbers"]["acknowledged"]


def test_journeys_alone_show_each_answer_and_a_failed_login(tmp_path: Path) -> None:
    password = f"pw-{secrets.token_hex(8)}"
    _write_project(tmp_path, "django", password, {})
    settings = (tmp_path / "sim.toml").read_text().replace("http://web.sound", "https://office.example.org")
    stranger = journey_of("django", "sound", password).replace('"sound"', '"stranger"').replace('"clerk"', '"nobody"')
    without_command = [line for line in stranger.splitlines() if "command" not in line]
    (tmp_path / "sim.toml").write_text("\n".join([settings, *without_command]))

    done = _run(tmp_path, "--build", "--drills", "none")

    assert done.returncode == 3, done.stdout + done.stderr
    said = " ".join(done.stdout.split())
    assert "python3 in sound/web exited with 0" in said
    assert "POST /admin/auth/group/add/ answered 302 and redirected to /admin/auth/group/" in said
    assert "the login in its setup has failed" in said
    assert_judged_alike(tmp_path / "reports/verify/latest", 3, password)
    results = json.loads((tmp_path / "reports/verify/latest/verify.json").read_text())["results"]
    of_journeys = {result["aspect"]: result["status"] for result in results if result["rule"].startswith("journey")}
    assert of_journeys == {"journey sound": "PASS", "journey stranger": "UNKNOWN"}
