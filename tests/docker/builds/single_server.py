"""Starts what runs for an official image in a container of its own."""

from __future__ import annotations

import io
import tarfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from sim.clock import SystemClock
from sim.cluster.documented_images import resolve_documented
from sim.engine.connection import connect
from sim.engine.images.leftovers import task_labels
from sim.support.waiting import poll
from sim.topology.load import load_topology
from tests.docker.deadlines import DEADLINE_S


@contextmanager
def started(reference: str, files: Mapping[str, bytes] | None = None, **options: Any) -> Iterator[Any]:
    client = connect()
    image = resolve_documented(client, load_topology(), reference, print)
    assert image is not None
    # RabbitMQ looks its host name up.
    options = {"network_mode": "none", "hostname": "localhost", "labels": task_labels("test")} | options
    container = client.containers.create(image.reference, **options)
    try:
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w") as tar:
            for name, content in (files or {}).items():
                member = tarfile.TarInfo(name)
                member.size, member.mode = len(content), 0o755 if content.startswith(b"#!") else 0o644
                tar.addfile(member, io.BytesIO(content))
        container.put_archive("/", archive.getvalue())
        container.start()
        yield container
    finally:
        print(container.logs(tail=30).decode())  # noqa: T201 - shown when the test fails
        container.remove(force=True, v=True)


def output_of(container: Any, *command: str, **variables: str) -> str:
    """The command's output, once it succeeds."""
    output = [b""]

    def succeeds() -> bool:
        code, output[0] = container.exec_run(list(command), environment=variables)
        return bool(code == 0)

    poll(succeeds, SystemClock(), deadline_s=DEADLINE_S)
    assert succeeds(), output[0]
    return output[0].decode().strip()


def exit_and_log(reference: str, **options: Any) -> tuple[int, str]:
    with started(reference, **options) as container:
        return container.wait(timeout=DEADLINE_S)["StatusCode"], container.logs().decode()


def user_of_server(container: Any) -> str:
    return output_of(container, "stat", "-c", "%u", "/proc/1")
