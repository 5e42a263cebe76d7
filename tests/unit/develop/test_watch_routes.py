"""What a changed file means: a copy, a build, or other manifests."""

from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml

from sim.cli.manifests.watch import _watched
from sim.errors import BadInput
from sim.support.settings.project import find_project
from sim.verify.sources import Sources
from tests.unit.samples.repositories import chart, deployment, write

_SETTINGS = """
build = {"example.org/app" = "."}
deployments.dev = {paths = ["k8s"], releases = [{chart = "chart", name = "db", values = ["dev.yaml"]}]}
"""
_SYNC = '[[sync]]\ninto = "INTO"\npath = "src"\ntarget = "/app"\nignore = ["requirements.txt"]\n'
_FILES = chart("chart", deployment("db")) | {
    "k8s/all.yaml": deployment("web", image="example.org/app:1") + deployment("worker", image="example.org/app:1"),
    "dev.yaml": "{}",
    "Dockerfile": "FROM scratch",
    ".dockerignore": "docs\n**/*.log\n",
    ".git/HEAD": "",
    "src/app.py": "",
}


@pytest.fixture(autouse=True)
def _in_a_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("SIM_PROJECT", raising=False)


def _now_watched(files):
    write(_FILES | files)
    project = find_project()
    sources = Sources().with_arguments((), project)
    units = sources.read()
    live = SimpleNamespace(project=project)
    return _watched(SimpleNamespace(sources=sources, units=units, inventory=units[0].inventory, live=live))


def _meaning(watched, file):
    work = watched.work_for([Path(file).resolve()])
    copied = {f"{route.workload.name}:{route.sync.target}" for route in work.copies}
    return copied | {"build" for _ in work.images} | ({"apply"} if work.has_manifests else set())


@pytest.mark.parametrize(
    ("file", "meaning"),
    [
        ("src/app.py", {"web:/app", "worker:/app"}),
        ("src/requirements.txt", {"build"}),
        ("Dockerfile", {"build"}),
        ("setup.py", {"build"}),
        ("k8s/all.yaml", {"apply"}),
        ("chart/templates/_new.tpl", {"apply"}),
        ("dev.yaml", {"apply"}),
        ("sim.toml", {"apply"}),
        ("docs/deep/page.md", set()),
        ("src/run.log", set()),
        ("Docs/page.md", {"build"}),
        ("reports/verify/1/verify.json", set()),
    ],
)
def test_what_a_file_means(file, meaning):
    assert _meaning(_now_watched({"sim.toml": _SETTINGS + _SYNC.replace("INTO", "example.org/app")}), file) == meaning


def test_an_image_is_built_if_one_of_its_containers_gets_no_copy():
    watched = _now_watched({"sim.toml": _SETTINGS + _SYNC.replace("INTO", "web")})
    assert _meaning(watched, "src/app.py") == {"web:/app", "build"}


def test_the_rules_of_compose():
    rules = [
        {"action": "sync+restart", "path": "./src", "target": "/code", "ignore": ["node_modules/"]},
        {"action": "rebuild", "path": "src/package.json"},
        {"action": "sync", "path": "..", "target": "/outside"},
    ]
    service = {"image": "example.org/app", "build": ".", "develop": {"watch": rules}}
    watched = _now_watched({"sim.toml": _SETTINGS, "compose.yaml": yaml.safe_dump({"services": {"app": service}})})
    assert [route.sync.restart for route in watched.routes] == [True, True]
    meanings = [_meaning(watched, f"src/{file}") for file in ("app.js", "package.json", "node_modules/b/c.js")]
    assert meanings == [{"web:/code", "worker:/code"}, {"build"}, {"build"}]
    # Compose anchors a pattern at the rule's path.
    assert _meaning(watched, "src/a/node_modules/b/c.js") == {"web:/code", "worker:/code"}


@pytest.mark.parametrize(
    ("written", "mistake", "said"),
    [
        ('"src"', '"scr"', "does not exist"),
        ("INTO", "wep", "did you mean 'web'"),
        ('"/app"', '"app"', "sim.toml:7"),
        ('path = "src"\n', "", "has no path"),
    ],
)
def test_a_mistake_in_the_settings(written, mistake, said):
    with pytest.raises(BadInput, match=said):
        _now_watched({"sim.toml": _SETTINGS + _SYNC.replace(written, mistake)})


def test_a_dockerfile_with_an_ignore_file_of_its_own():
    watched = _now_watched({"sim.toml": _SETTINGS, "Dockerfile.dockerignore": "local.conf\n"})
    assert _meaning(watched, "local.conf") == set()
    assert _meaning(watched, "docs/page.md") == _meaning(watched, "Dockerfile.dockerignore") == {"build"}


def test_the_files_of_supply_are_applied_and_still_part_of_an_image():
    supply = 'supply = {env_file = "docs/test.env", servers = {DB_HOST = {load = "db/schema.sql"}}}\n'
    watched = _now_watched({"sim.toml": _SETTINGS + supply})
    assert _meaning(watched, "docs/test.env") == {"apply"}
    assert _meaning(watched, "db/schema.sql") == {"apply", "build"}
    assert _meaning(watched, "docs/other.env") == set()


def test_a_file_of_supply_is_watched_without_any_build():
    watched = _now_watched({"sim.toml": 'deployments.dev.paths = ["k8s"]\nsupply.env_file = ".env.test"\n'})
    assert Path(".env.test").resolve() in watched.roots
    assert Path.cwd() not in watched.roots
