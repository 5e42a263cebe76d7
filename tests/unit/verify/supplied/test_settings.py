"""The table ``supply`` of ``sim.toml``."""

from __future__ import annotations

import subprocess
import sys

import pytest

from sim.errors import BadInput
from sim.support.settings.project import find_project
from sim.verify.supplied.guessing import MANAGED
from tests.unit.verify.supplied.samples import supplied, web


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('\n[supply.servers."db.example.com"]\nversoin = "8"', r":3: .*versoin is not a setting"),
        ('[supply.servers.db.example.com]\nkind = "mysql"', r":1: supply.servers.db.example is not a setting"),
        ("[supply]\n\nserver = 1", r":3: supply.server is not a setting"),
        ("\nsuply = 1", r":2: sim has no setting 'suply'"),
        ("[supply.servers.A]\nversion = 8", r":2: .*version cannot be 8"),
        ("[supply.servers.A]\nport = true", r":2: .*port cannot be True"),
        ("[supply.servers.A]\npassword = 123456", r":2: supply.servers.A.password is not a string\."),
        ("[supply.values.app]\nPIN = 123456", r":2: supply.values.app.PIN is not a string\."),
        ('supply.env_file = "../.env"', r":1: supply.env_file is outside of"),
        ("supply = 1", r":1: supply is not a table"),
    ],
)
def test_a_mistake_is_named_with_its_line(tmp_path, text, message):
    (tmp_path / "sim.toml").write_text(text)
    with pytest.raises(BadInput, match=message) as raised:
        find_project(tmp_path)
    assert "123456" not in str(raised.value)


@pytest.mark.parametrize("kind", ["'mongo'", "''", "8", "['mysql']", "'cassandra'"])
def test_a_kind_that_is_not_supplied_is_named_with_its_line(tmp_path, monkeypatch, kind):
    settings = f'# kind = 1\n[supply.servers.A]\nkind = "mysql"\n[supply.servers.B]\nkind = {kind}'
    message = f"sim.toml:5: supply.servers.B.kind cannot be {kind}."
    with pytest.raises(BadInput) as raised:
        supplied(tmp_path, web(), settings=settings)
    assert raised.value.what.endswith(message)
    assert raised.value.next_step == ", ".join(sorted(MANAGED))

    monkeypatch.delenv("SIM_PROJECT", raising=False)
    command = (sys.executable, "-m", "sim", "verify", "all.yaml", "--only", "1")
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 2
    assert message in " ".join(done.stderr.split())


def test_its_files_are_not_read_for_other_commands(tmp_path):
    (tmp_path / "pyproject.toml").write_text('[tool.sim.supply]\nenv_file = "absent"')
    assert find_project(tmp_path).supply.env_file == tmp_path / "absent"
