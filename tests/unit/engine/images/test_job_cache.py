"""``sim images save-cache`` and ``restore-cache`` on an engine in memory, and the example noxfile that calls them."""

from __future__ import annotations

import io
import json
import os
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from sim.cli.images import images
from sim.engine.images import job_cache
from sim.engine.images.archive import exportable_images
from sim.engine.images.candidate import base_name
from sim.engine.images.lock import load_lock
from sim.support.conda_forge import cache_folder

_EXAMPLES = Path(__file__).parents[4] / "docs" / "examples"
_OWN = ["sim/base:1", "sim/kubernetes:2", "sim/redis:official-3"]
_HELM = "programs/helm-4/helm"


class _Engine:
    base_url = api_version = ""

    def __init__(self, *tags):
        self.tags, self.api = list(tags), self

    def images(self):
        return [{"Id": f"id of {tag}", "RepoTags": [tag]} for tag in self.tags]

    def get(self, _url, params, **_):
        saved = io.BytesIO()
        listing = json.dumps([{"Config": "manifest.json", "Layers": [], "RepoTags": params["names"]}]).encode()
        with tarfile.open(fileobj=saved, mode="w") as archive:
            member = tarfile.TarInfo("manifest.json")
            member.size = len(listing)
            archive.addfile(member, io.BytesIO(listing))
        return SimpleNamespace(raise_for_status=lambda: None, iter_content=lambda _: [saved.getvalue()])

    def load_image(self, saved):
        with tarfile.open(fileobj=saved) as archive:
            self.tags += json.load(archive.extractfile("manifest.json"))[0]["RepoTags"]
        return []


@pytest.fixture
def new_job(tmp_path, monkeypatch):
    """Gives a new engine with these images, and empties the user's cache."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "home"))

    def start(*tags):
        engine = _Engine(*tags)
        monkeypatch.setattr(job_cache, "connect", lambda: engine)
        shutil.rmtree(cache_folder(), ignore_errors=True)
        return engine

    return start


def _sim(command):
    done = CliRunner().invoke(images, [command, "cache"])
    assert done.exit_code == 0, done.output
    return done.output


def _download(*names):
    for name in names:
        (cache_folder() / name).parent.mkdir(parents=True, exist_ok=True)
        (cache_folder() / name).touch(mode=0o755)


def test_the_next_job_gets_sims_images_and_programs_and_nothing_else(new_job):
    new_job(*_OWN, "sim-built/orders:4", "example.org/web:latest")
    assert "no images" in _sim("restore-cache")
    _download(_HELM, "programs/go-1.26/go", "layers/blobs/5")
    _sim("save-cache")
    engine = new_job()
    _sim("restore-cache")
    assert engine.tags == _OWN
    assert [path for path in cache_folder().rglob("*") if path.is_file()] == [cache_folder() / _HELM]
    assert os.access(cache_folder() / _HELM, os.X_OK)


def test_the_cache_is_written_again_only_for_something_new(new_job):
    engine = new_job(*_OWN)
    _sim("save-cache")
    assert "unchanged" in _sim("save-cache")
    engine.tags.append("sim/mysql:6")
    assert "4 images saved" in _sim("save-cache")
    _download(_HELM)
    _sim("save-cache")
    assert "helm-4" in Path("cache", job_cache.CONTENTS_FILE).read_text()


def test_another_versions_images_are_not_loaded_and_are_replaced(new_job, monkeypatch):
    new_job(*_OWN)
    _sim("save-cache")
    (old,) = Path("cache").glob("*.tar")
    monkeypatch.setattr(job_cache, "__version__", "99")
    engine = new_job("sim/base:7")
    _sim("restore-cache")
    _sim("save-cache")
    assert (engine.tags, old.exists(), len(list(Path("cache").glob("*.tar")))) == (["sim/base:7"], False, 1)


def test_a_damaged_cache_fails_no_job_and_is_replaced(new_job):
    new_job(*_OWN)
    _sim("save-cache")
    os.truncate(*Path("cache").glob("*.tar"), 2000)
    assert "truncated" in _sim("restore-cache")
    assert "3 images saved" in _sim("save-cache")


def test_an_export_has_the_official_layouts_and_the_base_image_but_no_other():
    lock = load_lock()
    present = {name: SimpleNamespace(reference=f"sim/{name}:1", digest="1") for name in lock.servers}
    wanted = [base_name(lock), "sim/redis:official-3"]
    listed = exportable_images(_Engine(*wanted, "sim/base:old", "sim/redis:old"), lock, present)
    assert [image.name for image in listed[len(present) :]] == wanted


@pytest.mark.parametrize(
    ("deployment", "ci", "exit_code"), [("corrected", "", 0), ("corrected", "true", 0), ("missing", "true", 1)]
)
def test_the_example_noxfile_verifies_and_in_ci_saves_the_cache_in_any_case(
    new_job, tmp_path, deployment, ci, exit_code
):
    """Without an engine, and with the sim that is installed here."""
    new_job()
    _download(_HELM)
    shop = shutil.copytree(_EXAMPLES / "shop", tmp_path / "shop")
    shutil.copy(_EXAMPLES / "noxfile.py", shop)
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    alone = {"PIP_NO_INDEX": "1", "DOCKER_HOST": "unix:///nowhere/docker.sock"}
    nox = [sys.executable, "-m", "nox", "--no-venv", "--no-install", "-s", "verify"]
    done = subprocess.run(
        [*nox, "--", deployment, "--only", "1,2", "--no-server"],
        cwd=shop,
        env=os.environ | alone | {"PATH": path, "CI": ci, "SIM_SOURCE": "sim"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode, "PASS" in done.stdout) == (exit_code, exit_code == 0), done.stdout + done.stderr
    assert (shop / ".sim-cache" / _HELM).exists() == bool(ci)
