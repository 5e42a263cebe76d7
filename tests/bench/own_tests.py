"""One service's servers for its tests, beside testcontainers-python starting the same MySQL, RabbitMQ and Redis.

Its modules for these servers rely on the official images' entry points, which ours lack. So its generic container is
used, and does less than they would: the database is initialised once, without a temporary server.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

import docker
import pymysql
from testcontainers.core.config import testcontainers_config
from testcontainers.core.container import DockerContainer
from testcontainers.core.wait_strategies import LogMessageWaitStrategy

import sim
from sim.documented.backends.preparing import StackOptions, images_for
from sim.testing.platform import Platform
from sim.topology.load import read_topology_file
from sim.topology.resolved_image import ResolvedImage
from tests.bench.measuring import Figure, keep, timed

_SERVICE = "orders"
_COMMAND_AND_READY_LINE = {
    "mysql": (["sh", "-c", "mysqld --initialize-insecure && exec mysqld"], "mysqld: ready for connections"),
    "rabbitmq": (["rabbitmq-server"], "completed with"),
    "redis": (["redis-server"], "Ready to accept connections"),
}


def measure(_client: docker.DockerClient, pairs: int, reports: Path) -> None:
    testcontainers_config.ryuk_disabled = True  # its image may not be available
    topology, wanted = read_topology_file(None).topology, StackOptions()
    images_for(topology, wanted, print)
    plain = images_for(topology, wanted, print, golden=False)
    measured = []
    for _ in range(pairs):
        figures = {
            **_ours(),
            "in_turn_s": _theirs_s(plain, at_once=1),
            "at_once_s": _theirs_s(plain, at_once=len(_COMMAND_AND_READY_LINE)),
        }
        measured.append(figures)
        print({key: round(value, 2) for key, value in figures.items()}, flush=True)
    keep("Own tests", _figures(measured), {"pairs": measured}, reports)


def _ours() -> dict[str, float]:
    began_s = time.monotonic()
    with sim.platform(only=[_SERVICE]) as platform:
        ready_s = time.monotonic() - began_s
        _leave_a_table(platform)
        return {"ready_s": ready_s, "reset_s": timed(platform.reset).wall_s}


def _leave_a_table(platform: Platform) -> None:
    db = platform.mysql(_SERVICE)
    connection = pymysql.connect(host=db.host, port=db.port, user=db.user, password=db.password, database=db.database)
    with connection, connection.cursor() as cursor:
        cursor.execute("CREATE TABLE orders (id INT PRIMARY KEY)")


def _theirs_s(images: Mapping[str, ResolvedImage], *, at_once: int) -> float:
    with ExitStack() as running, ThreadPoolExecutor(at_once) as pool:
        began_s = time.monotonic()
        list(pool.map(lambda kind: running.enter_context(_container(images[kind])), _COMMAND_AND_READY_LINE))
        return time.monotonic() - began_s


@contextmanager
def _container(image: ResolvedImage) -> Iterator[None]:
    command, ready_line = _COMMAND_AND_READY_LINE[image.component]
    with DockerContainer(image.reference).with_command(command).waiting_for(LogMessageWaitStrategy(ready_line)):
        yield


def _figures(measured: list[dict[str, float]]) -> tuple[Figure, ...]:
    return (
        Figure("ready, seconds", "≤", 8.0, [m["ready_s"] for m in measured]),
        Figure("ready ÷ testcontainers, in turn", "≤", 0.6, [m["ready_s"] / m["in_turn_s"] for m in measured]),
        Figure("ready ÷ testcontainers, in threads", "≤", 0.6, [m["ready_s"] / m["at_once_s"] for m in measured]),
        Figure("reset between two tests, seconds", "≤", 0.5, [m["reset_s"] for m in measured]),
    )
