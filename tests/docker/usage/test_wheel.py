"""The built package is complete: installed from a wheel or a git URL, it does its main job without this repository."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from sim.cli.docs import pages
from sim.engine.connection import find_engine

_REPOSITORY = Path(__file__).parents[3]
PAGES = pages(_REPOSITORY)
_PIP = (sys.executable, "-m", "pip", "--quiet", "--disable-pip-version-check")
_NOBODY = 65534
_TIMEOUT_S = 600


@pytest.fixture(scope="module")
def folder() -> Iterator[Path]:
    """Readable by every user, unlike pytest's own folders."""
    with tempfile.TemporaryDirectory(prefix="sim-wheel-") as name:
        Path(name).chmod(0o755)
        yield Path(name)


@pytest.fixture(scope="module")
def source(folder: Path) -> Path:
    """A git repository with the working tree's files: the tests may run on uncommitted changes, or without git data."""
    copy = folder / "source"
    shutil.copytree(_REPOSITORY, copy, ignore=_not_source)
    git = ("git", "-C", str(copy), "-c", "user.name=test", "-c", "user.email=test@example.com")
    for words in (("init", "-q"), ("add", "."), ("commit", "-q", "--no-gpg-sign", "-m", "All files")):
        subprocess.run([*git, *words], check=True)
    return copy


def _not_source(directory: str, names: list[str]) -> set[str]:
    if Path(directory) == _REPOSITORY / "reports":
        return set(names) - {"README.md"}
    generated = {name for name in names if name.startswith(".") or name in {"build", "tests"} or "egg-info" in name}
    return {"__pycache__", *(generated if Path(directory) == _REPOSITORY else ())}


def _install(environment: Path, what: str | Path) -> Path:
    """A virtual environment with sim alone; its dependencies are found where the tests have theirs."""
    system = Path(f"/usr/bin/python{sysconfig.get_python_version()}")  # every user may run it, unlike one in a home
    subprocess.run(
        [system if system.exists() else sys.executable, "-m", "venv", "--without-pip", environment], check=True
    )
    python = environment / "bin" / "python"
    older = "async-timeout; python_full_version < '3.11.3'"  # redis needs it there, and the tests' Python may be newer
    subprocess.run([*_PIP, "--python", python, "install", "--no-deps", "--no-compile", what, older], check=True)
    (packages,) = environment.glob("lib/*/site-packages")
    (packages / "dependencies.pth").write_text(sysconfig.get_path("purelib"), encoding="utf-8")
    return environment


@pytest.fixture(scope="module")
def from_wheel(folder: Path, source: Path) -> Path:
    subprocess.run([*_PIP, "wheel", "--no-deps", "--wheel-dir", folder, source], check=True)
    (wheel,) = folder.glob("*.whl")
    return _install(folder / "from-wheel", wheel)


@pytest.fixture(scope="module")
def from_git(folder: Path, source: Path) -> Path:
    return _install(folder / "from-git", f"git+{source.as_uri()}")


def _run(installed: Path, program: str, *words: str, home: Path, **user: Any) -> str:
    """Runs a program of the installation away from the repository; returns its output."""
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    done = subprocess.run(
        [installed / "bin" / program, *words],
        cwd=home,
        env={**environment, "XDG_STATE_HOME": str(home), **({"HOME": str(home)} if user else {})},
        capture_output=True,
        text=True,
        check=False,
        timeout=_TIMEOUT_S,
        **user,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def _verifies_a_server(installed: Path, home: Path, **user: Any) -> None:
    """Topology, image recipes, scenarios and the report's templates must all be installed for this."""
    _run(installed, "sim", "run", "conformance/limits-redis", "--only", "redis", home=home, **user)
    report = home / "reports" / "latest"
    record = json.loads((report / "record.json").read_text(encoding="utf-8"))
    assert [s["verdict"] for s in record["scenarios"]] == ["PASS"]
    assert (report / "index.html").stat().st_size > 10_000


@pytest.mark.parametrize("origin", [pytest.param("from_wheel", marks=pytest.mark.gate), "from_git"])
def test_installed_package_verifies_a_server(origin: str, request: pytest.FixtureRequest, tmp_path: Path) -> None:
    installed = request.getfixturevalue(origin)
    code = "import sim.scenarios.requirements as module, sim; print(sim.__file__, module.__file__)"
    files = _run(installed, "python", "-c", code, home=tmp_path).split()
    assert all(Path(file).is_relative_to(installed) for file in files), "otherwise the run proves nothing"
    _verifies_a_server(installed, tmp_path)


@pytest.mark.skipif(os.geteuid() != 0, reason="the test above already runs without root")
def test_member_of_the_engines_group_verifies_a_server(from_wheel: Path, folder: Path) -> None:
    socket = find_engine()[1].socket
    if socket is None:
        pytest.skip("the engine has no local socket")
    user: dict[str, Any] = {"user": _NOBODY, "group": _NOBODY, "extra_groups": [socket.stat().st_gid]}
    try:
        subprocess.run([from_wheel / "bin" / "python", "-c", "import click"], cwd="/", check=True, **user)
    except (PermissionError, subprocess.CalledProcessError):
        pytest.skip("only root may read this Python or its packages")
    home = folder / "home"
    home.mkdir()
    os.chown(home, _NOBODY, _NOBODY)
    _verifies_a_server(from_wheel, home, **user)


def test_manual_and_contract_are_installed(from_wheel: Path, tmp_path: Path) -> None:
    contract = _run(from_wheel, "sim", "docs", "contract", home=tmp_path)
    assert contract == (_REPOSITORY / PAGES["contract"]).read_text(encoding="utf-8")
    assert [path for path in PAGES.values() if not (from_wheel / "share/doc/sim" / path).is_file()] == []


@pytest.mark.parametrize("origin", ["from_wheel", "from_git"])
def test_the_example_is_installed(origin: str, request: pytest.FixtureRequest, tmp_path: Path) -> None:
    installed, shop = request.getfixturevalue(origin), tmp_path / "shop"
    _run(installed, "sim", "init", "--example", "shop", home=tmp_path)
    assert (shop / "app" / "Dockerfile").is_file()
    _run(installed, "sim", "init", "--example", "scenarios", home=tmp_path)
    assert {"test_failover.py", "pytest.ini", "sim.toml"} <= {file.name for file in (tmp_path / "scenarios").iterdir()}
    report = json.loads(_run(installed, "sim", "verify", "--only", "1", "--no-server", "--json", home=shop))
    assert {each["key"] for each in report["causes"]} == {"data-not-persistent/mysql", "cache-outgrows-limit"}
