"""The guides' commands, from ``sim up`` to the shop's test, as a plain user with only the engine's socket."""

import re
from pathlib import Path

from tests.docker.hosts.laptop import laptop
from tests.docker.shared_cluster import skip_without_cluster

_GUIDES = Path(__file__).parents[3] / "docs/guides"


def _commands(page: str) -> list[str]:
    return re.findall(r"^```sh\n(.*?)^```$", page, re.DOTALL | re.MULTILINE)


def test_its_commands_work_as_they_are_printed():
    skip_without_cluster()
    develop, testing = ((_GUIDES / f"{name}.md").read_text() for name in ("develop", "testing"))
    commands = [*_commands(develop), "sim down\ncd .. && mkdir tested && cd tested\n", *_commands(testing)]
    with laptop() as machine:
        output = machine.run("".join(commands))
        assert "DB_HOST=127.77." in (machine.home / "shop/shipping.env").read_text()
        (runbook,) = machine.home.glob("shop/reports/verify/*/runbook.md")
        assert "Journey order: of" in runbook.read_text()
    assert "item\nkettle\n" in output
    assert output.index("FAULT ON") < output.index("waiting for shipping to recover")
    assert "1 passed" in output
