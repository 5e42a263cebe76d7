"""``sim verify`` as a client of real programs: each defect is found by its drill, and its healthy twin passes."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

import pytest

from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.docker.programs.client_manifests import LIVE, PAUSE, READY, REDIS, Object, job, redis, web, write_manifests
from tests.recordings.kept_runs import keep_run

_RULES = {
    "requests-dropped",
    "traffic-before-ready",
    "sigterm-ignored",
    "does-not-reconnect",
    "liveness-cascades",
    "job-gives-up",
    "start-up-deadlock",
    "does-not-recover",
}


def _verify(folder: Path, drills: str, objects: list[Object]) -> dict[tuple[str, str], str]:
    """By rule and name: a failure's severity, or else the status."""
    manifests = write_manifests(folder, objects)
    options = (
        "--no-topology",
        "--no-server",
        "--only",
        "1,3,5",
        "--drills",
        drills,
        "--json",
        "--report",
        str(folder / "reports"),
    )
    done = subprocess.run([*SIM, "verify", str(manifests), *options], capture_output=True, text=True, check=False)
    assert done.returncode == 1, done.stderr
    assert_judged_alike(folder / "reports" / "latest", 1, "def wait_for_redis")  # nor is a ConfigMap stored
    return {
        (each["rule"], each["subject"].rpartition("/")[2]): each["severity"]
        if each["status"] == "FAIL"
        else each["status"]
        for each in sorted(json.loads(done.stdout)["results"], key=lambda each: each["status"] == "FAIL")
    }


def _failures(found: dict[tuple[str, str], str]) -> dict[tuple[str, str], str]:
    return {key: each for key, each in found.items() if each == "error" or (each == "warning" and key[0] in _RULES)}


@pytest.mark.gate
@pytest.mark.recorded
def test_a_rollout_under_requests(tmp_path: Path) -> None:
    objects = [
        *web("abrupt", "exits-at-once", READY, 2),
        *web("early", "starts-slowly", PAUSE, 2),
        *web("deaf", "ignores-sigterm", READY | PAUSE, grace_s=8),
        *web("healthy", "starts-slowly", READY | PAUSE, 2),
    ]

    found = _verify(tmp_path, "rollout", objects)
    keep_run("rollout", tmp_path / "reports" / "latest")

    assert _failures(found) == {
        ("requests-dropped", "abrupt"): "error",
        ("traffic-before-ready", "early"): "error",
        ("sigterm-ignored", "deaf"): "warning",
    }
    assert {found[rule, "healthy"] for rule in ("requests-dropped", "traffic-before-ready", "sigterm-ignored")} == {
        "PASS"
    }


@pytest.mark.gate
@pytest.mark.recorded
def test_a_server_goes_away_hangs_and_starts_last(tmp_path: Path) -> None:
    objects = [
        *redis(),
        *web("stuck", "connects-once", READY, uses=REDIS),
        *web("probing", "deep-liveness", READY | LIVE, uses=REDIS),
        *web("healthy", "", READY | LIVE, uses=REDIS),
        *(job(name, name) for name in ("impatient", "patient", "runs-once")),
    ]

    found = _verify(tmp_path, "outage,hang,cold-start", objects)
    keep_run("outages", tmp_path / "reports" / "latest")

    assert _failures(found) == {
        ("does-not-reconnect", "stuck"): "error",
        ("liveness-cascades", "probing"): "error",
        ("job-gives-up", "impatient"): "error",
    }
    assert {found[rule, "healthy"] for rule in ("does-not-reconnect", "liveness-cascades", "start-up-deadlock")} == {
        "PASS"
    }
    assert found["job-gives-up", "patient"] == found["blast-radius", "cache"] == "PASS"


def test_a_cache_that_loses_its_keys_with_its_pod_is_still_taken_away(tmp_path: Path) -> None:
    cache = redis()
    del cache[0]["spec"]["volumeClaimTemplates"]
    cache[0]["spec"]["template"]["spec"]["volumes"] = [{"name": "data", "emptyDir": {}}]
    programs = [
        *web("probing", "deep-liveness", READY | LIVE, uses=REDIS),
        *web("healthy", "", READY | LIVE, uses=REDIS),
    ]

    found = _verify(tmp_path, "delete,outage", [*cache, *programs])

    assert found["writes-lost", "cache"] != "PASS"
    assert (found["liveness-cascades", "probing"], found["liveness-cascades", "healthy"]) == ("error", "PASS")


def test_one_dead_connection_among_good_ones_is_found(tmp_path: Path) -> None:
    programs = [
        *web("pooled", "connects-once pool-of-three", READY, uses=REDIS),
        *web("healthy", "", READY, uses=REDIS),
    ]

    found = _verify(tmp_path, "outage,delete", [*redis(), *programs])

    assert (found["does-not-reconnect", "pooled"], found["does-not-reconnect", "healthy"]) == ("error", "PASS")
