"""A project's settings are found, checked, and are the defaults of the commands."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from sim.errors import BadInput
from sim.stacks import inventory
from sim.stacks.saved import state
from sim.support.settings.project import Project, default_stack, find_project
from tests.unit.samples.own_programs import EXAMPLE
from tests.unit.samples.program import Program

_ALL = 'topology = "t.yaml"\nstack = "shop"\nservices = ["orders"]\nverify = ["k8s"]\nports = {gateway = 8080}\n'


@pytest.fixture(autouse=True)
def _in_a_repository(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / ".git").mkdir()
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("SIM_STACK", raising=False)
    monkeypatch.delenv("SIM_PROJECT", raising=False)


@pytest.mark.parametrize(("name", "head"), [("sim.toml", "\ufeff"), ("pyproject.toml", "[tool.sim]\n")])
def test_settings_are_found_from_a_folder_below(name: str, head: str, monkeypatch: pytest.MonkeyPatch) -> None:
    file = Path(name).resolve()
    file.write_text(head + _ALL)
    Path("src").mkdir()
    Path("src/pyproject.toml").write_text("[tool.other]\nbroken =")
    monkeypatch.chdir("src")
    assert find_project() == Project(
        file,
        topology=Path("../t.yaml"),
        stack="shop",
        services=("orders",),
        ports={"gateway": 8080},
        verify=(Path("../k8s"),),
    )


def test_urls_are_kept_as_they_are_written() -> None:
    Path("sim.toml").write_text('urls = ["http://web/a?b=1"]')
    assert find_project().urls == ("http://web/a?b=1",)


def test_settings_above_the_repository_or_switched_off_do_not_count(monkeypatch: pytest.MonkeyPatch) -> None:
    Path("sim.toml").write_text(_ALL)
    Path("inner/.git").mkdir(parents=True)
    assert find_project(Path("inner")) == Project()
    monkeypatch.setenv("SIM_PROJECT", "")
    assert find_project() == Project()


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("servces = []", "no setting 'servces'.\nTry: services"),
        ('services = "orders"', 'Try: services = ["gateway", "products"]'),
        ('ports = {gateway = "80"}', "Try: ports = {gateway = 8080}"),
        ('urls = ["/products"]', 'Try: urls = ["http://web.shop/products?page=2"]'),
        ("stack = ", "not valid TOML"),
    ],
)
def test_wrong_settings_are_refused_with_the_file(text: str, said: str) -> None:
    Path("sim.toml").write_text(text)
    with pytest.raises(BadInput) as refusal:
        find_project()
    assert re.search(r"sim\.toml(:1)?: ", str(refusal.value))
    assert said in str(refusal.value)


def test_the_option_comes_before_the_variable_and_that_before_the_project(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(Path.cwd()))
    monkeypatch.setattr(state, "remembered", lambda: ("shop", "ci", "other"))
    Path("sim.toml").write_text(_ALL)
    assert inventory.resolve_stack_id(None) == "shop"
    monkeypatch.setenv("SIM_STACK", "ci")
    assert (default_stack(), inventory.resolve_stack_id(None), inventory.resolve_stack_id("other")) == (
        "ci",
        "ci",
        "other",
    )


def test_commands_use_the_projects_topology(sim: Program, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(EXAMPLE)
    assert "failover/service-products" in sim("list", "failover/service-*").stdout
    assert sim("drill").stdout.startswith("Your services")


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ('services = ["ordrs"]', "did you mean orders"),
        ('services = ["redis"]\nports = {gateway = 8080}', "No server is called 'gateway'"),
        ('stack = "My Shop"', "not a valid stack name"),
    ],
)
def test_a_bare_up_takes_the_settings(sim: Program, text: str, said: str) -> None:
    Path("sim.toml").write_text(text)
    done = sim("up")
    assert (done.returncode, said in done.stderr) == (2, True)


def test_verify_takes_its_paths_from_the_project(sim: Program) -> None:
    assert "Name what you deploy" in sim("verify").stderr
    Path("sim.toml").write_text('verify = ["absent-overlay"]')
    assert "absent-overlay: no such file" in sim("verify", "--only", "1", "--no-server").stderr
