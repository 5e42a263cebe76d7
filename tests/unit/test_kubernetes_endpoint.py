"""The kubelet's port without a cluster: SPDY framing, which container a request means, and usage."""

from __future__ import annotations

import asyncio
import socket
import zlib
from collections.abc import Callable, Coroutine
from typing import Any

import pytest

from sim.backends.control import Usage
from sim.backends.kubernetes.node.endpoint import spdy
from sim.backends.kubernetes.node.endpoint.exchange import HttpError
from sim.backends.kubernetes.node.endpoint.metrics_api import node_metrics, pod_metrics
from sim.backends.kubernetes.node.endpoint.spdy_headers import DICTIONARY, HeaderCodec
from sim.backends.kubernetes.node.endpoint.targets import container_with_log, running_container
from sim.backends.kubernetes.node.endpoint.tasks import beside
from sim.backends.kubernetes.node.endpoint.usage import UsageMeter
from sim.backends.kubernetes.resources import Object
from sim.clock import SteppedClock

_DEADLINE_S = 60


class _Client:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader, self.writer, self._codec = reader, writer, HeaderCodec()

    def open(self, stream_id: int, kind: str) -> None:
        payload = stream_id.to_bytes(4) + bytes(6) + self._codec.encode({"streamtype": kind})
        self.writer.write(spdy.frame(spdy.SYN_STREAM, 0, payload))


def _over_spdy(talk: Callable[[_Client, spdy.Connection], Coroutine[Any, Any, None]]) -> None:
    async def run() -> None:
        near, far = [await asyncio.open_unix_connection(sock=end) for end in socket.socketpair()]
        connection = spdy.Connection(*far)
        try:
            async with asyncio.timeout(_DEADLINE_S), beside(connection.receive()):
                await talk(_Client(*near), connection)
        finally:
            near[1].close()
            far[1].close()

    asyncio.run(run())


def test_dictionary_is_the_protocols() -> None:
    """The checksum is the dictionary's id, which every SPDY/3 peer sends in its first header block."""
    assert (len(DICTIONARY), zlib.adler32(DICTIONARY)) == (1423, 0xE3C6A7C2)


def test_streams_are_acknowledged_and_kept_apart() -> None:
    async def talk(client: _Client, connection: spdy.Connection) -> None:
        client.open(1, "error")
        client.open(3, "stdin")
        client.writer.write(spdy.frame(3, 0, b"a") + spdy.frame(1, spdy.FIN, b"") + spdy.frame(3, spdy.FIN, b"b"))
        streams = [await connection.accept(), await connection.accept()]
        found = {stream.kind: [chunk async for chunk in stream.chunks()] for stream in streams}
        assert found == {"error": [], "stdin": [b"a", b"b"]}
        replies = [await spdy.read_frame(client.reader) for _ in streams]
        assert [(kind, payload[3]) for kind, _, payload in replies] == [(spdy.SYN_REPLY, 1), (spdy.SYN_REPLY, 3)]

    _over_spdy(talk)


def test_input_that_nobody_reads_does_not_block_pings_once_its_stream_is_closed() -> None:
    async def talk(client: _Client, connection: spdy.Connection) -> None:
        client.open(1, "stdin")
        client.writer.write(spdy.frame(1, 0, b"x") * 1000 + spdy.frame(spdy.PING, 0, b"ping"))
        connection.close_stream(await connection.accept())
        frames = [await spdy.read_frame(client.reader) for _ in range(3)]
        assert frames[1:] == [(1, spdy.FIN, b""), (spdy.PING, 0, b"ping")]

    _over_spdy(talk)


def _pod(*statuses: Object, uid: str = "u") -> Object:
    return {
        "metadata": {"name": "web", "uid": uid},
        "spec": {"nodeName": "node-1"},
        "status": {"containerStatuses": list(statuses)},
    }


def _running(name: str, container: str) -> Object:
    return {"name": name, "containerID": f"docker://{container}", "state": {"running": {}}}


_ENDED_BEFORE = {"lastState": {"terminated": {"containerID": "docker://old"}}}


def test_log_is_that_of_the_current_container_unless_it_waits_for_a_restart() -> None:
    restarted = _pod(_running("a", "new") | _ENDED_BEFORE)
    backing_off = _pod({"name": "a", "state": {"waiting": {"reason": "CrashLoopBackOff"}}} | _ENDED_BEFORE)
    assert container_with_log(restarted, "a", previous=False) == "new"
    assert container_with_log(restarted, "a", previous=True) == "old"
    assert container_with_log(backing_off, "a", previous=False) == "old"


def test_container_that_never_ran_is_refused_with_the_reason() -> None:
    pod = _pod({"name": "a", "state": {"waiting": {"reason": "ErrImagePull"}}})
    with pytest.raises(HttpError, match='"a" in pod "web" is waiting to start: ErrImagePull'):
        container_with_log(pod, "a", previous=False)
    with pytest.raises(HttpError, match="is not running"):
        running_container(pod, "a")


def test_cpu_is_the_mean_between_two_rounds_and_a_pod_needs_all_its_containers_measured_twice() -> None:
    clock, cpu_s = SteppedClock(), {"one": 10.0, "two": 0.0, "new": 0.0}
    meter = UsageMeter(lambda container: Usage(0, 2 << 20, 0, cpu_s[container]), clock)
    pod, metadata = _pod(_running("a", "one"), _running("b", "two")), {"name": "web", "uid": "u"}
    meter.measure([pod])
    assert pod_metrics(metadata, meter.latest) is None

    clock.sleep_s(5)
    cpu_s |= {"one": 11.0, "two": 0.25}
    meter.measure([pod])
    found = pod_metrics(metadata, meter.latest) or {}
    assert found["window"] == "5.000s"
    assert found["containers"][0] == {"name": "a", "usage": {"cpu": "200000000n", "memory": "2048Ki"}}
    assert node_metrics({"name": "node-1"}, meter.latest)["usage"] == {"cpu": "250000000n", "memory": "4096Ki"}
    assert node_metrics({"name": "node-2"}, meter.latest)["usage"] == {"cpu": "0n", "memory": "0Ki"}

    clock.sleep_s(5)
    meter.measure([_pod(_running("a", "one"), _running("b", "new"))])
    assert pod_metrics(metadata, meter.latest) is None
