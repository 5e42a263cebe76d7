"""The kubelet stand-in's parts that need no engine: files of volumes, reservations, probes, stopping, power."""

from __future__ import annotations

import os
import socket
import stat
import threading
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import cast

import pytest

from sim.backends.kubernetes.node.actions import Target
from sim.backends.kubernetes.node.engine import Engine
from sim.backends.kubernetes.node.monitor import Monitor
from sim.backends.kubernetes.node.pod_spec import CannotStartError
from sim.backends.kubernetes.node.projection import projected_files, write_files
from sim.backends.kubernetes.node.reservations import Addresses, Attachments
from sim.backends.kubernetes.power import chosen_nodes
from sim.backends.kubernetes.resources import Object
from sim.clock import SystemClock
from sim.errors import BadInput
from sim.support.waiting import poll
from sim.topology.plan.model import LOOPBACK
from tests.unit.kubernetes_node_sample import container, pod, run

_NODES = {"node-1": "a", "node-2": "b", "node-3": "a"}


def _lookup(kind: str, name: str) -> Object | None:
    return {"data": {"a": "1", "b": "2"}} if (kind, name) == ("ConfigMap", "settings") else None


def _monitor(one: Object, signals: list[str], reported: Object | None = None) -> Monitor:
    engine = cast("Engine", SimpleNamespace(signal=lambda _, signal: signals.append(signal)))
    target, running = Target(one, LOOPBACK, threading.Event()), replace(run(), started_s=time.time())
    return Monitor(engine, running, target, reported or {}, changed=lambda: None, warn=lambda _reason, _message: None)


def _eventually(condition: Callable[[], object]) -> bool:
    return bool(poll(condition, SystemClock(), deadline_s=30, poll_s=0.01))


def test_projected_volume_joins_its_sources() -> None:
    sources = [
        {"configMap": {"name": "settings", "items": [{"key": "a", "path": "sub/a", "mode": 0o400}]}},
        {"secret": {"name": "none", "optional": True}},
        {"downwardAPI": {"items": [{"path": "labels", "fieldRef": {"fieldPath": "metadata.labels"}}]}},
        {"serviceAccountToken": {"path": "token"}},
    ]
    files = projected_files(pod(), {"projected": {"sources": sources, "defaultMode": 0o440}}, _lookup, lambda _: "t")
    assert files == {"sub/a": (b"1", 0o400), "labels": (b'app="web"', 0o440), "token": (b"t", 0o440)}
    with pytest.raises(CannotStartError, match='secret "none" not found'):
        projected_files(pod(), {"secret": {"secretName": "none"}}, _lookup, str)


def test_update_replaces_all_files_at_once_and_equal_ones_stay(tmp_path: Path) -> None:
    write_files(tmp_path, {"a": (b"1", 0o644), "sub/b": (b"2", 0o644)}, None)
    first = (tmp_path / "..data").readlink()
    write_files(tmp_path, {"a": (b"1", 0o644), "sub/b": (b"2", 0o644)}, None)
    assert ((tmp_path / "..data").readlink(), (tmp_path / "sub/b").read_text()) == (first, "2")
    write_files(tmp_path, {"a": (b"3", 0o644)}, None)
    assert (tmp_path / "a").read_text() == "3"
    assert {path.name for path in tmp_path.iterdir()} == {"a", "..data", str((tmp_path / "..data").readlink())}


def test_files_of_an_agent_that_is_not_root_can_be_read_by_any_user_of_the_pod(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    write_files(tmp_path, {"sub/key": (b"1", 0o400)}, 999)
    assert [stat.S_IMODE((tmp_path / name).stat().st_mode) for name in ("sub", "sub/key")] == [0o755, 0o444]


def test_adopted_address_is_not_given_out_and_a_released_one_comes_last() -> None:
    addresses = Addresses("10.200.0.0/28")
    addresses.adopt("old", "10.200.0.10")
    assert [addresses.take(uid) for uid in ("a", "old", "a")] == ["10.200.0.11", "10.200.0.10", "10.200.0.11"]
    addresses.release("a")
    assert [addresses.take(uid).rpartition(".")[2] for uid in "bcde"] == ["12", "13", "14", "11"]
    with pytest.raises(CannotStartError, match="no address is free"):
        addresses.take("f")


def test_volume_is_open_on_one_node_at_a_time() -> None:
    attachments, data = Attachments(), {"data": "pvc-1"}
    attachments.adopt("a", "node-1", data)
    attachments.attach("b", "node-1", data)
    for uid in "ab":
        with pytest.raises(CannotStartError, match=r'"pvc-1".* node-1'):
            attachments.attach("c", "node-2", data)
        attachments.release(uid)
    attachments.attach("c", "node-2", data)


def test_probes_follow_a_server_that_comes_and_goes() -> None:
    with socket.socket() as server:
        server.bind((LOOPBACK, 0))
        probe = {"tcpSocket": {"port": server.getsockname()[1]}, "periodSeconds": 0.02, "timeoutSeconds": 30}
        startup = probe | {"failureThreshold": 10**6}
        monitor = _monitor(container(startupProbe=startup, readinessProbe=probe, livenessProbe=probe), [])
        monitor.start()
        assert (monitor.started, monitor.ready) == (False, False)
        server.listen(4096)
        assert _eventually(lambda: monitor.ready)
        assert not monitor.failed
        server.shutdown(socket.SHUT_RDWR)
        assert _eventually(lambda: not monitor.ready and monitor.failed == ("liveness probe", None))
        monitor.target.ended.set()


def test_adopted_container_stays_ready_and_does_not_run_its_hook_again() -> None:
    one = container(startupProbe={}, readinessProbe={}, lifecycle={"postStart": {}})
    new, adopted = _monitor(one, []), _monitor(one, [], {"started": True, "ready": True})
    assert (new.in_hook, new.ready, adopted.in_hook, adopted.ready) == (True, False, False, True)


def test_stop_signal_waits_for_the_hook_and_sigkill_for_the_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = SimpleNamespace(time=lambda: 0.0)
    monkeypatch.setattr("sim.backends.kubernetes.node.monitor.time", clock)
    signals: list[str] = []
    monitor = _monitor(container(lifecycle={"preStop": {"sleep": {"seconds": 3600}}}), signals)
    assert (monitor.stop(3000), signals) == (3000, [])
    clock.time = lambda: 3000.0
    assert (monitor.stop(3000), signals) == (3002, ["SIGTERM"])
    clock.time = lambda: 3002.0
    monitor.stop(3000)
    assert signals == ["SIGTERM", "SIGKILL"]
    monitor.target.ended.set()


def test_power_is_cut_by_node_or_by_zone() -> None:
    assert chosen_nodes(_NODES, (), "a") == ["node-1", "node-3"]
    assert chosen_nodes(_NODES, ("node-2",), None) == ["node-2"]


@pytest.mark.parametrize(
    ("names", "zone", "message"),
    [((), None, "either"), (("node-1",), "a", "either"), (("node1",), None, "did you mean"), ((), "z", "known: a, b")],
)
def test_bad_choice_of_nodes(names: tuple[str, ...], zone: str | None, message: str) -> None:
    with pytest.raises(BadInput, match=message):
        chosen_nodes(_NODES, names, zone)
