"""A running RabbitMQ: its Erlang VM, its node's directory and its accounts."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.servers.discovered.container import Container, Value
from sim.servers.discovered.inspection import Inspection, Process
from sim.servers.discovered.login import Credentials

_IN_NODE_DIRECTORY = re.compile(r"(/[^@]*)/[^/@]+@[^/]+/(?:quorum|coordination|msg_stores)/")


def _data_directory(process: Process) -> str:
    """The directory that has the node's own, in which it keeps its logs of writes open."""
    return next((match[1] for path in process.open_files if (match := _IN_NODE_DIRECTORY.match(path))), "")


def _accounts(named: Credentials, _container: Container, passwords: Sequence[Value]) -> Iterator[Credentials]:
    return (replace(named, password=password) for password in passwords)


INSPECTION = Inspection(
    programs=("beam.smp",),
    is_server=lambda process: "-s rabbit boot" in process.command_line,
    data_directory=_data_directory,
    files=("{,/opt/bitnami/rabbitmq}/etc/rabbitmq/{rabbitmq.conf,conf.d/*.conf,definitions.json}",),
    accounts=_accounts,
)
