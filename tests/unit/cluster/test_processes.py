"""The script that describes processes, on a real one of this machine."""

from __future__ import annotations

import json
import subprocess
import sys
from types import SimpleNamespace

import pytest

from sim.cluster import processes
from sim.cluster.nodes.processes import NodeProcesses
from sim.cluster.processes import PodContainer, ShellProcesses, states_in
from sim.errors import RigError

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")

_SERVER = """
import os, socket, sys
open("/proc/self/comm", "w").write(f"srv-{os.getpid()}")
public, private = socket.socket(), socket.create_server(("127.0.0.1", 0))
public.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"lo")
public.bind(("0.0.0.0", 0))
public.listen()
if os.fork():
    print(public.getsockname()[1], flush=True)
sys.stdin.read()
"""


def _container(name):
    statuses = [{"name": name, "containerID": f"containerd://{name}"}]
    return PodContainer({"spec": {"nodeName": "node-1"}, "status": {"containerStatuses": statuses}}, name)


def _run(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, check=False).stdout


@pytest.fixture
def server(tmp_path):
    command = [sys.executable, "-c", _SERVER, "two words"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, cwd=tmp_path, env={"PASSWORD": "a=b\nc"}, **pipes) as process:
        yield SimpleNamespace(pid=process.pid, name=f"srv-{process.pid}", port=int(process.stdout.readline()))


@pytest.fixture
def by_shell(monkeypatch):
    monkeypatch.setattr(processes, "execute", lambda _api, _pod, _name, argv: (0, _run(*argv).decode()))
    return ShellProcesses(None)


def test_a_node_shows_a_server_without_its_workers_and_its_ports_on_loopback(server, tmp_path):
    (task := tmp_path / "db").mkdir()
    (task / "init.pid").write_text(str(server.pid))
    (task / "config.json").write_text(json.dumps({"process": {"args": ["start.sh"], "env": ["OF_THE_IMAGE=1"]}}))
    running, gone = _container("db"), _container("gone")

    reader = NodeProcesses(lambda _node, *command: _run(*command), str(tmp_path))
    states = reader.read_processes([running, gone], [server.name])

    assert list(states) == [running]
    assert (states[running].words, states[running].variables) == (("start.sh",), {"OF_THE_IMAGE": "1"})
    (process,) = states[running].processes
    assert (process.words[-1], process.variables["PASSWORD"]) == ("two words", "a=b\nc")
    assert (process.working_directory, process.ports) == (str(tmp_path), (server.port,))
    assert "/" in process.mount_points


def test_a_shell_in_the_container_shows_the_same(server, by_shell, tmp_path):
    container = _container("db")
    (tmp_path / "a b.conf").write_text("port 1\n")

    (process,) = by_shell.read_processes([container], [server.name])[container].processes

    assert (process.working_directory, process.ports) == (str(tmp_path), (server.port,))
    assert by_shell.match_files(container, [f"{tmp_path}/*.conf", "/gone"]) == {f"{tmp_path}/a b.conf": "port 1\n"}


def test_an_image_without_a_shell_shows_nothing_and_a_damaged_answer_is_an_error():
    assert states_in('exec: "sh": executable file not found in $PATH') == {}
    with pytest.raises(RigError):
        states_in("container a\nprocess b\nlisteners eA==\n")
