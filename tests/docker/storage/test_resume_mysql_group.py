"""``sim up`` forms a MySQL group again after all its members have stopped."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

from sim.documented.servers.mysql_cluster.configuration import MEMBER
from sim.documented.servers.mysql_cluster.connect import _nodes
from sim.documented.servers.mysql_cluster.node import ONLINE
from sim.engine import labels
from tests.docker.kept import SIM, kept_stack


def test_group_is_formed_again_with_its_transactions(tmp_path: Path) -> None:
    names = "mysql-cluster-0,mysql-cluster-1,mysql-cluster-2,mysql-cluster-replica-0"
    with kept_stack(tmp_path, f"group-{os.getpid()}", "--only", names) as stack:
        members = _nodes(stack.servers.connector, MEMBER)
        committed = members[0].transactions()
        assert committed
        for container in stack.engine.client.containers.list(filters={"label": f"{labels.STACK}={stack.id}"}):
            container.kill()
        subprocess.run([*SIM, "up", "--stack", stack.id], check=True, timeout=600)
        assert [member.state() for member in members] == [ONLINE] * 3
        assert all(member.has(committed) for member in members)
        stack.engine.kill(members[1].spec.name)
        subprocess.run([*SIM, "up", "--stack", stack.id], check=True, timeout=600)
        assert members[1].state() == ONLINE
