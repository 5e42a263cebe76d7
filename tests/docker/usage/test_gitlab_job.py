"""The manual's GitLab job, line by line, twice: each time on a new engine and in a new home, with only its cache."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import sysconfig
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import yaml

from sim.cluster.control_plane.prerequisites import cluster_images
from sim.engine.connection import connect
from sim.engine.images.candidate import base_name
from sim.engine.images.lock import load_lock
from tests.docker.hosts.remote_engine import RemoteEngine, remote_engine
from tests.docker.hosts.throwaway_engine import needs_a_second_engine

_ROOT = Path(__file__).parents[3]
(_JOB,) = yaml.safe_load((_ROOT / "docs/examples/gitlab-ci.yml").read_text("utf-8")).values()
_BUILDS = re.compile(r": (?:building|laying|bootstrapping|initialising) .*")
# A Job gives the drills nothing to do, yet it needs Helm, a cluster, and an image that is built on demand.
_TEMPLATE = """\
apiVersion: batch/v1
kind: Job
metadata: {name: version}
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: client
          image: redis:7-alpine
          command: [redis-cli, --version]
          resources: {requests: {cpu: 10m, memory: 64Mi}, limits: {memory: 128Mi}}
"""
_FILES = {
    "sim.toml": '[deployments.production]\nreleases = [{chart = "chart", name = "shop"}]\n',
    "chart/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
    "chart/templates/job.yaml": _TEMPLATE,
}


@dataclass(frozen=True)
class _Job:
    exit_code: int
    log: str
    images: set[str]
    programs: dict[str, int]
    """When each was written."""


def _shell_beside(
    remote: RemoteEngine, lines: Sequence[str], folder: Path, variables: Mapping[str, str]
) -> subprocess.CompletedProcess[str]:
    """The job's container. Only the service's name and the folder of its certificates are not the job's own."""
    place = {name: remote.variables[name] for name in ("DOCKER_HOST", "DOCKER_CERT_PATH")}
    with remote.start("\n".join([f"cd {folder}", *lines]), **{**variables, **place}) as job:
        output, _ = job.communicate()
    return subprocess.CompletedProcess(lines, job.returncode, output)


def _git(folder: Path, *arguments: str) -> str:
    identity = ("-c", "user.name=test", "-c", "user.email=test@example.com")
    return subprocess.check_output(["git", *identity, *arguments], cwd=folder, text=True).strip()


def _merge_request(folder: Path) -> Path:
    """A repository whose last commit makes things worse."""
    for name, text in _FILES.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    _git(folder, "init", "-q")
    _git(folder, "add", ".")
    _git(folder, "commit", "-m", "Add a Job")
    (folder / "chart/templates/job.yaml").write_text(_TEMPLATE.partition("          resources")[0])
    _git(folder, "commit", "-am", "Drop its resources")
    return folder


def _source_of_sim(folder: Path) -> Path:
    """A copy, because pip builds in the folder that it installs."""
    for name in _git(_ROOT, "ls-files", "--cached", "--others", "--exclude-standard", ":!tests").splitlines():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(_ROOT / name, folder / name)
    return folder


def _python_image(folder: Path) -> str:
    """The PATH of a Python with pip. It borrows this one's libraries, which saves their installation."""
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder], check=True)
    (packages,) = folder.glob("lib/*/site-packages")
    (packages / "borrowed.pth").write_text(sysconfig.get_path("purelib"))
    (folder / "bin/pip").write_text(f'#!/bin/sh\nexec {folder}/bin/python -m pip "$@"\n')
    (folder / "bin/pip").chmod(0o755)
    return os.pathsep.join([str(folder / "bin"), "/usr/sbin", os.defpath])


def _run_job(folder: Path, repository: Path, source: Path, cache: Path, pulled: Sequence[str] = ()) -> _Job:
    """As the runner does: clone, restore the cache, run the script, save the cache."""
    clone = folder / "clone"
    _git(repository, "clone", "-q", ".", str(clone))
    (cached,) = _JOB["cache"]["paths"]
    if cache.exists():
        cache.rename(clone / cached)
    variables = _JOB["variables"] | {
        "SIM_SOURCE": str(source),
        "CI_MERGE_REQUEST_DIFF_BASE_SHA": _git(clone, "rev-parse", "HEAD~"),
        "PATH": _python_image(folder / "python"),
        "XDG_CACHE_HOME": str(folder / "home"),
    }
    with remote_engine(packages=True) as remote:
        engine = remote.engine
        engine.copy_images(connect(), *pulled)
        script = _shell_beside(remote, _JOB["script"], clone, variables)
        images = {image["Id"] for image in engine.client.api.images() if "sim/" in str(image["RepoTags"])}
    sys.stdout.write(script.stdout)
    assert (clone / _JOB["artifacts"]["reports"]["junit"]).is_file()
    if script.returncode == 0 or _JOB["cache"]["when"] == "always":
        (clone / cached).rename(cache)
    programs = {path.name: path.stat().st_mtime_ns for path in folder.glob("home/sim/programs/*/*") if path.is_file()}
    shutil.rmtree(folder / "home")
    return _Job(script.returncode, script.stdout, images, programs)


@needs_a_second_engine
def test_the_second_job_builds_nothing_although_the_first_has_failed(tmp_path: Path) -> None:
    """The first engine is given the cluster's images, which take long to build. The second is empty."""
    repository, source = _merge_request(tmp_path / "repository"), _source_of_sim(tmp_path / "sim")
    slow = [base_name(load_lock()), *(image.reference for image in cluster_images(connect(), print).values())]
    first = _run_job(tmp_path / "first", repository, source, tmp_path / "cache", slow)
    assert first.exit_code == 1
    assert any("laying" in line for line in _BUILDS.findall(first.log))
    second = _run_job(tmp_path / "second", repository, source, tmp_path / "cache")
    shutil.rmtree(tmp_path / "cache")
    assert (second.exit_code, _BUILDS.findall(second.log)) == (1, [])
    assert (second.images, second.programs) == (first.images, first.programs)
    assert second.log.endswith(".sim-cache: unchanged\n")
