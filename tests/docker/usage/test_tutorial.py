"""The tutorial's own commands find the example's defects, prove their fixes, and end in a PASS."""

from __future__ import annotations

import json
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from sim.verify.sources import Sources
from tests.docker.hosts.laptop import Laptop, laptop
from tests.docker.shared_cluster import skip_without_cluster

pytestmark = pytest.mark.alone  # on a busy machine sim leaves results unchecked

_DOCS = Path(__file__).parents[3] / "docs"
_SHOP = _DOCS / "examples" / "shop"
_DEFECTS = {
    ("writes-lost", "StatefulSet shop/mysql"),
    ("writes-lost", "Deployment shop/rabbitmq"),
    ("liveness-cascades", "Deployment shop/orders"),
    ("cache-outgrows-limit", "Deployment shop/redis"),
}
_OF_THE_WORKER = ("journey-loses-writes", "Deployment shop/shipping")
_ACCEPTED_WARNING = ("single-point-of-failure", "Deployment shop/shipping")
_NOTES = {("client-is-administrator", f"Deployment shop/{name}") for name in ("orders", "shipping")}


@pytest.fixture(autouse=True)
def _needs_a_cluster() -> None:
    skip_without_cluster()


@dataclass
class _Terminal:
    """Keeps its folder between commands, and their output in ``home``."""

    home: Path
    folder: Path
    machine: Laptop
    typed: int = 0

    def run(self, command: str, exit_code: int) -> None:
        self.typed += 1
        log, where = self.home / f"output-{self.typed}.txt", self.machine.home / "folder.txt"
        script = f'{command}\ncode=$?; printf %s "$PWD" > "$0"; exit $code'
        with log.open("w") as output:
            done = subprocess.run(
                [*self.machine.command(self.folder), "bash", "-c", script, where],
                stdout=output,
                stderr=subprocess.STDOUT,
                check=False,
            )
        assert done.returncode == exit_code, f"{command}\n{log.read_text()}"
        self.folder = Path(where.read_text())

    def report(self) -> Any:
        return json.loads((self.folder / "reports/verify/latest/verify.json").read_text())


def _commands(page: str) -> list[str]:
    return "".join(re.findall(r"^```sh\n(.*?)^```$", page, re.DOTALL | re.MULTILINE)).splitlines()


def _objects(overlay: Path) -> Any:
    (unit,) = Sources((overlay,)).read()
    return {known: dict(data) for known, data in unit.inventory.objects.items()}


@pytest.fixture
def terminal(tmp_path):
    with laptop() as machine:
        yield _Terminal(tmp_path, machine.home, machine)


def test_the_readmes_example_loses_an_order_and_saves_it(terminal):
    example = (_DOCS.parent / "README.md").read_text(encoding="utf-8").split("\n## ")[1]
    *_installation, copy, verify, edit, verify_again = _commands(example)
    terminal.run(copy, 0)

    terminal.run(verify, 1)
    found = [(each["rule"], each["subject"]) for each in terminal.report()["results"] if each["cause"]]
    assert found == [_ACCEPTED_WARNING, _OF_THE_WORKER]
    assert len(terminal.report()["causes"]) == 1

    terminal.run(edit, 0)
    terminal.run(verify_again, 0)
    (writes,) = terminal.report()["coverage"]["writes"]
    assert writes["survived"] == writes["counted"] > 0


def test_the_tutorial_ends_in_a_pass(terminal):
    tutorial = (_DOCS / "tutorial.md").read_text(encoding="utf-8")
    copy, verify, apply, edit, verify_again = _commands(tutorial)
    terminal.run(copy, 0)

    terminal.run(verify, 1)
    faulty = terminal.report()
    failed = [each for each in faulty["results"] if each["cause"] and each["severity"] != "warning"]
    lost_with_mysql = ("journey-loses-writes", "StatefulSet shop/mysql")
    expected = {*_DEFECTS, _OF_THE_WORKER, lost_with_mysql, *_NOTES}
    assert {(each["rule"], each["subject"]) for each in failed} == expected
    (lost,) = (each for each in failed if (each["rule"], each["subject"]) == _OF_THE_WORKER)
    assert any("of rabbitmq → shipping → " in line for line in lost["evidence"])
    assert [each["measured"] for each in faulty["causes"]] == [True] * (len(_DEFECTS) + 1)
    assert [each["state"] for each in faulty["fixes"]] == ["proved"] * len(_DEFECTS)
    assert lost_with_mysql in {tuple(key[:2]) for each in faulty["fixes"] for key in each["keys"]}

    terminal.run(apply, 0)
    terminal.run(edit, 0)
    assert _objects(terminal.folder / "overlays/faulty") == _objects(_SHOP / "overlays/corrected")

    terminal.run(verify_again, 0)
    fixed = terminal.report()
    assert (fixed["verdict"], fixed["causes"]) == ("PASS", [])
    passed = {(each["rule"], each["subject"]) for each in fixed["results"] if each["status"] == "PASS"}
    assert passed >= {*_DEFECTS, _OF_THE_WORKER}
    assert [fixed["coverage"][key] for key in ("own_programs", "drilled_servers")] == [5, 3]


def test_the_documented_platform_is_started_and_broken_as_its_guide_says(terminal):
    output = terminal.machine.run("\n".join(_commands((_DOCS / "guides/stack.md").read_text(encoding="utf-8"))))

    assert "stack dev: ready (development" in output
    before_the_kill, after_the_kill = output.split("Heal it: ")
    assert '{"items":[{"sku":' in before_the_kill
    assert '"status":503' in after_the_kill
    assert re.search(r"^PASS", output, re.MULTILINE), output
