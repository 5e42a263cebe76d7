"""The command line client in a MySQL server's own pod, logged in.

The password is passed as an environment variable, because arguments are visible in the process list.
"""

from __future__ import annotations

from collections.abc import Mapping

from sim.topology.plan.model import ServerSpec


def terminal(
    server: ServerSpec, secrets: Mapping[str, str], administrator: bool
) -> tuple[tuple[str, ...], dict[str, str]]:
    facts = server.facts
    user, secret = ("root", "root_password_secret") if administrator else (facts["user"], "password_secret")
    command = ("mysql", "--default-character-set=utf8mb4", f"--user={user}", facts["schema"])
    return command, {"MYSQL_PWD": secrets[facts[secret]]}
