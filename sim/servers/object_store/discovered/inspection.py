"""A running S3 server: its process and its keys."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.servers.discovered.container import Container, Value
from sim.servers.discovered.inspection import Inspection, Process
from sim.servers.discovered.login import Credentials


def _data_directory(process: Process) -> str:
    """Only SeaweedFS names a single one."""
    given = re.search(r"\s--?dir[= ](/[^\s,]+)(?!\S)", process.command_line)
    return given[1].rstrip("/") if given else ""


def _accounts(named: Credentials, _container: Container, passwords: Sequence[Value]) -> Iterator[Credentials]:
    return (replace(named, password=password) for password in passwords)


INSPECTION = Inspection(programs=("minio", "versitygw", "weed"), data_directory=_data_directory, accounts=_accounts)
