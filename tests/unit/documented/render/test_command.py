"""``sim render compose`` keeps the secrets of an existing ``.env`` file, whatever its encoding."""

from __future__ import annotations

from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.cli.render import render
from sim.stacks.saved.env_file import env_values


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_existing_secrets_are_kept_and_missing_ones_generated(tmp_path: Path, encoding: str) -> None:
    """An empty value counts as missing. The file is rewritten as UTF-8, the only encoding that Compose reads."""
    env = tmp_path / ".env"
    env.write_bytes("# café\r\nexport REDIS_PASSWORD='my own'\r\nRABBITMQ_PASSWORD=\r\n".encode(encoding))
    done = CliRunner().invoke(render, ["compose", str(tmp_path)])
    assert done.exit_code == 0, done.output
    text = env.read_text(encoding="utf-8")
    assert text.startswith("# café")
    values = env_values(text)
    assert values["REDIS_PASSWORD"] == "my own"
    assert len(values["RABBITMQ_PASSWORD"]) == 32
    before = env.read_bytes()
    CliRunner().invoke(render, ["compose", str(tmp_path)])
    assert env.read_bytes() == before


def test_env_file_that_is_not_text_is_an_error_and_stays_unchanged(tmp_path: Path) -> None:
    """A running project may use its secrets."""
    env = tmp_path / ".env"
    env.write_bytes(b"REDIS_PASSWORD=caf\xe9\n")
    done = CliRunner().invoke(render, ["compose", str(tmp_path)])
    assert done.exit_code != 0
    assert ".env:1:19: not UTF-8 text" in str(done.exception)
    assert env.read_bytes() == b"REDIS_PASSWORD=caf\xe9\n"
