"""Helm itself installs, upgrades and rolls back: each harmful release is found, and its harmless twin is not."""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path
from typing import Any

import pytest

from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.docker.programs.releases import deployment, journey_in
from tests.recordings.kept_runs import keep_run

_TOKEN = "opens-nothing-52d9"


def _verify(folder: Path, settings: str, *options: str) -> list[dict[str, Any]]:
    (folder / "sim.toml").write_text(settings)
    environment = {name: value for name, value in os.environ.items() if name != "SIM_PROJECT"}
    # Helm must not even read the user's kubeconfig.
    (folder / "kubeconfig").write_text("not: [a kubeconfig")
    environment["KUBECONFIG"] = str(folder / "kubeconfig")
    command = [*SIM, "verify", "new", "--no-topology", "--no-server", "--json", *options]
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 1, done.stderr
    assert_judged_alike(folder / "reports/verify/latest", 1, _TOKEN)
    return list(json.loads(done.stdout)["results"])


def _found(results: list[dict[str, Any]], status: str, *prefixes: str) -> set[tuple[str, str]]:
    own = (each for each in results if each["status"] == status and each["rule"].startswith(prefixes))
    return {(each["rule"], each["subject"].partition(" ")[2]) for each in own if not each.get("not_checked")}


def test_helm_rejects_what_sim_could_apply_itself(tmp_path: Path) -> None:
    releases = {
        "healthy": {"flags": ["--atomic"]},
        "early": {"hookNeedsSecret": True},
        "repeated": {"repeatsVariable": True},
        "helm3": {"repeatsVariable": True, "helm_version": 3},
    }

    results = _verify(tmp_path, deployment("new", releases), "--steps", "3")

    assert {(rule, subject.partition("/")[0]) for rule, subject in _found(results, "FAIL", "")} == {
        ("helm-install-fails", "early"),
        ("helm-install-fails", "repeated"),
    }
    assert {subject.partition("/")[0] for _, subject in _found(results, "PASS", "helm-")} == {"healthy", "helm3"}
    started = {subject for _, subject in _found(results, "PASS", "does-not-start")}
    assert started == {f"{namespace}/{name}" for namespace in releases for name in ("web", "migrate-1")}


@pytest.mark.gate
@pytest.mark.recorded
def test_upgrade_and_rollback(tmp_path: Path) -> None:
    changes = {
        "drops": {"version": 2, "migration": "ALTER TABLE orders DROP COLUMN note"},
        "adds": {"version": 2, "migration": "ALTER TABLE orders ADD COLUMN gift TEXT", "greeting": "welcome"},
        "stale": {"greeting": "welcome", "checksum": False, "hasAdminService": False},
        "dear": {"busyMs": 15, "hookNeedsSecret": True},
    }
    old = {namespace: {"checksum": values.get("checksum", True)} for namespace, values in changes.items()}
    urls = f"urls = {json.dumps([f'http://web.{namespace}:8080/orders' for namespace in changes])}\n"
    settings = urls + deployment("new", changes) + deployment("old", old) + journey_in("drops") + journey_in("adds")

    results = _verify(tmp_path, settings, "--against", "old", "--steps", "1,5", "--drills", "rollback")
    keep_run("rollback", tmp_path / "reports/verify/latest")

    assert _found(results, "FAIL", "upgrade-", "rollback-") == {
        ("rollback-fails", "drops/web"),
        ("upgrade-leaves-old-settings", "stale/web"),
        ("upgrade-removes-what-served", "stale/admin"),
        ("upgrade-costs-more", "dear/web"),
        ("upgrade-stops-helm", "dear/migrate-2"),
    }
    assert not _found(results, "UNKNOWN", "")
    assert _found(results, "PASS", "") >= {
        (rule, "adds/web")
        for rule in ("rollback-fails", "rollback-loses-data", "upgrade-leaves-old-settings", "upgrade-costs-more")
    }
