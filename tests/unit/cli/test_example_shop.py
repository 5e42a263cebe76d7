"""The example that the tutorial verifies: its copy, its settings, and what can be told without a cluster."""

from __future__ import annotations

import json
import tomllib
from pathlib import Path

import pytest

from sim.result import Step
from sim.verify import pipeline
from sim.verify.steps import table as steps
from tests.unit.samples.program import Program

_REPOSITORY = Path(__file__).parents[3]
_EXAMPLES = _REPOSITORY / "docs" / "examples"


def _files(folder: Path) -> set[Path]:
    found = (each.relative_to(folder) for each in folder.rglob("*") if each.is_file())
    return {each for each in found if not {"reports", "__pycache__"}.intersection(each.parts)}


def _causes(sim: Program, *arguments: str) -> set[str]:
    done = sim("verify", *arguments, "--only", "1", "--no-server", "--json")
    return {each["key"] for each in json.loads(done.stdout)["causes"]}


def test_step_one_suspects_two_defects_of_the_copy(sim: Program, monkeypatch):
    assert sim("init", "--example", "shop").returncode == 0
    assert _files(Path("shop")) == _files(_EXAMPLES / "shop")
    monkeypatch.chdir("shop")
    assert _causes(sim) == {"data-not-persistent/mysql", "cache-outgrows-limit"}


def test_the_corrected_overlay_has_no_finding_from_any_folder(sim: Program):
    assert _causes(sim, str(_EXAMPLES / "shop/overlays/corrected")) == set()


def test_settings_beside_a_path_describe_it_but_give_no_consent(sim: Program, monkeypatch):
    sim("init", "--example", "shop")
    Path("shop/sim.toml").write_text('pull = true\nurls = ["http://orders/"]\nbuild = {orders = "app"}\n')
    seen = []
    monkeypatch.setattr(steps, "STEPS", {Step.SURVIVES: lambda context: seen.append(context.options) or []})
    monkeypatch.setattr(pipeline, "_tracker", lambda *_: None)
    monkeypatch.setattr("sim.cli.verify.elsewhere.kind_commands", lambda _: "")
    command = ("verify", "shop/base/orders.yaml", "--only", "5", "--build")
    sim(*command)
    (options,) = seen
    assert [each.folder for each in options.obtaining.builds.values()] == [Path("shop/app")]
    assert (options.urls, options.obtaining.pull) == (("http://orders/",), False)

    Path("sim.toml").write_text("compare = false\n")
    assert sim(*command).returncode == 2, "the current folder's settings come first, and build nothing"


@pytest.mark.parametrize(
    ("step", "load", "urls"),
    [("6", "", ("http://orders/",)), ("6", "load = {max_rate_per_s = 0}", ()), ("3", "", ())],
)
def test_urls_are_requested_only_if_a_journeys_setup_is_sent(sim: Program, monkeypatch, step, load, urls):
    sim("init", "--example", "shop")
    journey = '{name = "order", setup = [{url = "http://orders/install"}], write = {url = "http://orders/?n={id}"}}'
    Path("sim.toml").write_text(f'urls = ["http://orders/"]\njourneys = [{journey}]\n{load}')
    seen = []
    note_options = dict.fromkeys((Step.STARTS, Step.FAST), lambda context: seen.append(context.options) or [])
    monkeypatch.setattr(steps, "STEPS", note_options)
    monkeypatch.setattr(pipeline, "_tracker", lambda *_: None)
    monkeypatch.setattr("sim.cli.verify.elsewhere.kind_commands", lambda _: "")

    sim("verify", "shop/base/orders.yaml", "--only", step)

    assert [options.urls for options in seen] == [urls]


def test_a_copy_replaces_nothing(sim: Program):
    Path("shop").mkdir()
    Path("shop/sim.toml").write_text("# mine")
    assert sim("init", "--example", "shop").returncode == 2
    assert sim("init", "--example", "laravel", "--force").returncode == 2
    assert {each: each.read_text() for each in _files(Path())} == {Path("shop/sim.toml"): "# mine"}


def test_the_wheel_has_every_file_of_the_examples():
    listed = tomllib.loads((_REPOSITORY / "pyproject.toml").read_text())["tool"]["setuptools"]["data-files"]
    installed = {
        Path(folder, file.name)
        for folder, patterns in listed.items()
        for pattern in patterns
        for file in _REPOSITORY.glob(pattern)
    }
    for name in ("shop", "laravel"):
        assert {Path("share/doc/sim/docs/examples", name, each) for each in _files(_EXAMPLES / name)} <= installed
