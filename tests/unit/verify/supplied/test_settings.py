"""The table ``supply`` of ``sim.toml``."""

from __future__ import annotations

import pytest

from sim.errors import BadInput
from sim.support.settings.project import find_project


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (
            '# kind = 1\n[supply.servers.A]\nkind = "mysql"\n[supply.servers.B]\nkind = "mongo"',
            r":5: .*B.kind cannot be 'mongo'",
        ),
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


def test_its_files_are_not_read_for_other_commands(tmp_path):
    (tmp_path / "pyproject.toml").write_text('[tool.sim.supply]\nenv_file = "absent"')
    assert find_project(tmp_path).supply.env_file == tmp_path / "absent"
